// What the next worker of a mount has to know, in memory that outlives this one
// (docs/decisions/0040-keeper-and-worker.md). It is a table of packed notes. To change one takes no system call, and a
// process that is killed at any instruction leaves the old note or the new one.
//
// The next release reads it. So the layout stays, and a new field of a note has a level. One process at a time uses
// it, on its loop thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "protocol/common/fields.h"

namespace mendfs::client {

/// Only workers before 2.0.0 wrote notes of the kind Directory. Nobody reads them, and the kind keeps its number.
enum class NoteKind : std::uint16_t { Mount, File, Handle, Locks, Directory, FrontEnd, Retry };

class Ledger {
 public:
  /// `memory` is all zeros, or as another ledger has left it. It outlives this one.
  explicit Ledger(std::span<std::uint64_t> memory);
  Ledger(const Ledger&) = delete;
  Ledger& operator=(const Ledger&) = delete;

  template <class Note>
  void put(std::uint64_t key, const Note& note) {
    level_ = std::max(level_, level_in_use());
    put(Note::kKind, key, pack(note, level_));
  }
  void erase(NoteKind kind, std::uint64_t key);
  bool has(NoteKind kind, std::uint64_t key) const { return places_[static_cast<std::size_t>(kind)].contains(key); }

  /// All notes of one kind, by their keys.
  template <class Note>
  Result<std::map<std::uint64_t, Note>> read() const {
    if (has_overflowed()) return Error{ErrorCode::NoSpace, "the mount has had too many files in use to remember them"};
    std::map<std::uint64_t, Note> notes;
    for (const auto& [key, place] : places_[static_cast<std::size_t>(Note::kKind)]) {
      MENDFS_TRY(notes[key], unpack<Note>(bytes_at(place)));
    }
    return notes;
  }
  /// A note has found no room. Nobody can go on from this ledger any more.
  bool has_overflowed() const { return memory_[kOverflowed] != 0; }

 private:
  using Place = std::size_t;  // of a cell, in words
  static constexpr Place kOverflowed = 0;
  static constexpr std::size_t kKindsMax = 16;

  void put(NoteKind kind, std::uint64_t key, std::string_view bytes);
  std::string_view bytes_at(Place place) const;
  void list(Place place);
  void release(Place place);
  void publish(Place word, std::uint64_t value);

  std::span<std::uint64_t> memory_;
  Place end_ = kOverflowed + 1;  // of the last cell
  std::uint64_t version_ = 0;
  /// The highest level of any note. A new worker rewrites notes before a metaserver has told it the filesystem's level,
  /// and a lower level would drop fields from them.
  Level level_ = kPromisedLevel;
  std::array<std::unordered_map<std::uint64_t, Place>, kKindsMax> places_;
  std::map<std::size_t, std::vector<Place>> free_;  // by their sizes
};

}  // namespace mendfs::client

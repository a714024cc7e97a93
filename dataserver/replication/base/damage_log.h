// What this dataserver found wrong with its copies, and what became of it: the newest events. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "block/types.h"
#include "env/loop.h"

namespace mendfs::replication {

/// Who noticed that something is wrong.
struct Finder {
  /// "read": a client, by a read or its check; "scrub"; "write": to a part of the block; "tool".
  std::string how = "write";
  SessionId session = {};  // of the client
  template <class V>
  void fields(V& v) {
    v("how", how);
    v("session", session);
  }
};

struct DamageEvent {
  std::uint64_t number = 0;  // rises, also over restarts
  WallTime found = 0;
  std::int64_t duration = 0;  // nanoseconds until it was mended, or given up for now
  Finder finder;
  InodeNumber inode = 0;
  BlockIndex first = 0;     // of the blocks
  std::uint64_t count = 0;  // of blocks
  std::string what;         // "damaged", "missing" or "old"; "emptied": the whole store, and no blocks are named
  /// The dataserver that had the good copy; nothing: none could be had, so it is not mended.
  std::optional<Slot> source;
  std::uint64_t found_again = 0;  // a number as of events, from when it was last found unmended again; not stored
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("found", found);
    v("duration", duration);
    v("finder", finder);
    v("inode", inode);
    v("first", first);
    v("count", count);
    v("what", what);
    v("source", source);
  }
};

class DamageLog {
 public:
  static constexpr std::size_t kCountMax = 1000;

  /// Gives the event its number. Damage that is known, and still not mended, is no new event. Events of what was mended
  /// make room first, down to half of all: the others are all that is known of files that cannot be read.
  void add(DamageEvent event);
  /// The events as bytes, for the next start, which goes on from them. Bytes of another version are nothing.
  std::string save() const;
  void load(const std::string& saved);
  /// The newest of those with a higher number, in their order.
  std::vector<DamageEvent> after(std::uint64_t number, std::size_t count_max) const;

  /// Those of blocks that were not mended, and were found or found again after this number. The same place can be
  /// damaged anew after a write, of which there is no event.
  std::vector<DamageEvent> unmended_after(std::uint64_t number) const;

  /// The highest that was given; 0: there is none.
  std::uint64_t last_number() const { return last_; }

  // Blocks since the start.
  std::uint64_t found() const { return found_; }
  std::uint64_t given_up() const { return given_up_; }

 private:
  DamageEvent* find_unmended(const DamageEvent& event);
  void make_room();

  std::deque<DamageEvent> events_;
  std::uint64_t last_ = 0;
  std::uint64_t found_ = 0;
  std::uint64_t given_up_ = 0;
};

}  // namespace mendfs::replication

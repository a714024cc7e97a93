// What the driver of a Raft has to do. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "metaserver/raft/message.h"
#include "metaserver/raft/types.h"

namespace mendfs::raft {

/// A change of what is on the device. Stores are done one after the other, each in the order of these fields; several
/// may share a sync. A store is done once it survives a power cut, and Raft::stored() then tells so.
struct Store {
  std::uint64_t number = 0;  // 1, 2, 3, ...
  std::optional<HardState> state = {};
  /// The next bytes of a snapshot that another member sends; with offset 0 a new one begins, and an earlier one that is
  /// not whole may go. Needs no sync.
  struct Piece {
    std::uint64_t offset = 0;
    std::string bytes = {};
  };
  std::optional<Piece> piece = {};
  /// The snapshot is whole: in one atomic step its state takes the place of the state machine's, and the log is empty
  /// and goes on after `last`.
  std::optional<SnapshotMark> install = {};
  /// These take the place of all entries from `first` on. `first` 0: the log stays as it is.
  Index first = 0;
  std::vector<Entry> entries = {};
};

/// Committed entries for the state machine, in order, each once. Those that are no commands only move its index.
struct Apply {
  Index first = 0;
  std::vector<Entry> entries = {};
};

/// Whom this member knows to lead.
struct Standing {
  Term term = 0;
  MemberId leader = {};  // zero: nobody
  /// This member leads, and all that earlier leaders left is in `Output::apply`: clients may be served.
  bool leads = false;
  bool operator==(const Standing&) const = default;
};

/// Entries that are wanted for a member, and are no longer in memory: for Raft::entries_read().
struct EntriesWanted {
  MemberId member = {};
  Index first = 0;
  Index last = 0;  // fewer do
};

/// A piece of a snapshot that is wanted for a member: for Raft::piece_read(). With offset 0 any snapshot does, the
/// newer the better; else it is the one that covers the entries up to `index`, or if that is gone, another from 0 on.
struct PieceWanted {
  MemberId member = {};
  Index index = 0;
  std::uint64_t offset = 0;
};

struct Output {
  std::vector<Store> stores = {};
  std::vector<Message> messages = {};  // at once, whatever becomes of the stores
  Apply apply = {};
  std::optional<Standing> standing = {};  // when it has changed. Reads asked for under an earlier one are void.
  std::vector<std::uint64_t> reads = {};  // may be answered from the state, once it has all of `apply`
  std::vector<EntriesWanted> entries_wanted = {};
  std::vector<PieceWanted> pieces_wanted = {};
};

}  // namespace mendfs::raft

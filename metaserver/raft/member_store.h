// Keeps what a Raft wants to have stored: its entries in the command log, all else in one small file, "member".
//
// A directory without a group becomes a group of one with what it has, unless a configuration file names others. A
// group of one can be started anywhere, as a backup must (protocol/control/leader.h says which of two is obeyed).
//
// The directory of a larger group that starts in a new place may be a copy, and must not vote beside the original. So
// it runs under a new id, which no configuration names. Only when a leader has added that id and sends entries is it
// stored. Until then the directory is the old member again whenever it is back in its old place.
// Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/disk.h"
#include "env/random.h"
#include "env/task.h"
#include "metaserver/log/log.h"
#include "metaserver/raft/member_file.h"
#include "metaserver/raft/raft.h"

namespace mendfs::raft {

class MemberStore {
 public:
  /// These outlive it.
  struct World {
    Disk& disk;
    Random& random;
    metaserver::CommandLog& log;
  };
  /// Reads or makes the member file. `place` names this machine and directory. Corruption: the file cannot be read.
  static Task<Result<std::unique_ptr<MemberStore>>> open(World world, std::string place);

  /// Final once restore() has ended.
  const MemberId& id() const { return new_id_ ? *new_id_ : file_.id; }
  /// Who and where it was, while it waits in a new place for a leader to admit it.
  struct Former {
    MemberId id;
    std::string place;
  };
  std::optional<Former> former() const { return new_id_ ? std::optional(Former{file_.id, file_.place}) : std::nullopt; }
  /// Zero: none.
  const Uuid& group() const { return file_.state.group; }
  /// Belongs to no group and has no entries: it can be founded, or waits to be added.
  bool is_blank() const { return file_.state.group.is_zero() && world_.log.accepted() == 0; }
  /// Begins a group of one with what the directory has. Requires: it belongs to no group.
  Task<Result<void>> found_alone(std::string address);
  /// Leaves its group for a new one, of which it is the only member. All entries of its log count there. Comes before
  /// restore(), and has to be done again after a crash.
  Task<Result<void>> go_on_alone(std::string address);

  /// For a new Raft, when the state machine has all entries up to `applied`. Corruption: the log and the state machine
  /// do not fit together.
  Task<Result<Raft::Restored>> restore(Index applied);

  /// Does the stores. An error is final, but for NoSpace: then the same ones can be tried again. One call at a time.
  ///
  /// Pieces of snapshots are the caller's. Before the last one's store comes here, the snapshot is whole and synced.
  /// After it, its state takes the place of the state machine's. A start at which base() is beyond the state machine
  /// finds that undone, and does it.
  Task<Result<void>> perform(std::vector<Store>& stores);
  /// See CommandLog::make_room(). Of commands.
  Task<Result<void>> make_room(std::vector<std::size_t> sizes);
  Index base() const { return file_.base.last.index; }
  /// Entries that Output::entries_wanted asks for. Blocks the loop for about a megabyte.
  Result<std::vector<Entry>> read(Index first, Index last);
  /// The state machine's device has all up to `base`, so the log can begin there. Then comes Raft::trimmed().
  Task<Result<void>> trim(SnapshotMark base);

 private:
  MemberStore(World world, std::string place) : world_(world), place_(std::move(place)) {}
  Task<Result<void>> save();
  Task<Result<void>> finish_install();
  Task<Result<void>> keep_new_id();
  bool is_only_member(const Configuration& configuration) const;
  Uuid random_id() { return {world_.random.next(), world_.random.next()}; }
  Result<EntryLog> read_log(Index applied);
  Task<Result<void>> perform_one(Store& store);

  World world_;
  std::string place_;
  MemberFile file_;
  std::optional<MemberId> new_id_;  // in a new place; not stored yet
};

}  // namespace mendfs::raft

// The namespace: inodes, directories, sessions, the ring and what is still to be done, as a deterministic state machine
// over an ordered key-value store. Pure: no clock, no randomness, no I/O but the store's.
//
//   log.append(commands);  for each: outcome = apply(index, command);  commit();  answer;
//
// apply() works on changes that are held back in memory; later commands and reads see them at once. commit() hands all
// of them, with the last applied index, to the store as one batch. So the store is always the state at some index, and
// whoever restarts replays the log from applied_index() + 1.
//
// Errors of the Result that apply() and commit() return mean a damaged or failing store: stop the server. Refusals are
// outcomes. Reads return refusals as errors; Corruption and Io among them mean the store.
//
// A new read is declared here and written in the *reads.cpp of its topic. records/state_keys.h lists what is stored.
// Loop thread only. A read may wait for the disk: see without_blocking().
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "answers/client_kind.h"
#include "base/error.h"
#include "block/holders.h"
#include "block/types.h"
#include "env/kv.h"
#include "metaserver/namespace/commands/replies.h"
#include "metaserver/namespace/records/command.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/records/snapshot_records.h"
#include "metaserver/namespace/records/state.h"
#include "metaserver/namespace/records/work_queues.h"
#include "metaserver/namespace/tables/directory_paths.h"
#include "metaserver/namespace/tables/parents.h"
#include "metaserver/namespace/tables/snapshot_view.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"
#include "protocol/control/control.h"
#include "protocol/meta/file_locks.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

/// What a command came to.
struct Outcome {
  ErrorCode code = ErrorCode::Ok;
  std::string message;
  std::string body;         // the packed reply struct when code is Ok
  std::uint64_t index = 0;  // the log entry that made the change; of a repeated request: the first one's. 0 if refused
  std::uint64_t as_of = 0;  // of what was read: the last log entry that it knows of
  bool repeated = false;    // it was made before: what it touched is not known any more
  protocol::Touched touched;
};

/// What every dataserver must record of an inode.
struct PendingCuts {
  InodeNumber inode = 0;
  protocol::CutRecord record;
  Layout layout;
  std::vector<protocol::CutRecord> before = {};  // these first
  std::uint64_t truncated_at = 0;                // of the truncate in `record`, or in the last of those
};

/// A file that waits for the recovery of its size: the fence `fence` must be enforced everywhere before data is asked.
struct PendingRecovery {
  InodeNumber inode = 0;
  protocol::FileRef file;
  std::uint64_t fence = 0;
};

struct OpenSessionInfo {
  SessionId session;
  std::string client_name;
  Release release = {};
  answers::ClientKind client_kind = answers::ClientKind::Tool;  // It is never Unstated.
};

struct LeftOpenInfo {
  SessionId session;
  WallTime since = 0;
  std::vector<InodeNumber> inodes;
};

/// Where a name is among all that the trash has. It gives nothing of the name away.
struct TrashPlace {
  InodeNumber parent = 0;
  std::uint64_t hash = 0;
  InodeNumber directory = 0;  // 0 for the files of that name
  bool operator==(const TrashPlace&) const = default;
};
struct TrashEnd {
  WallTime until = 0;
  std::uint64_t id = 0;
};
struct TrashedList {
  TrashPlace place;
  std::string name;
  std::vector<std::uint64_t> ids;  // the oldest first
};

/// Inodes in their order. A page may have none, and yet not be the last one.
struct InodePage {
  std::vector<protocol::Attributes> inodes;
  InodeNumber last = 0;  // the next page begins behind it. 0: there are no more
  auto begin() const { return inodes.begin(); }
  auto end() const { return inodes.end(); }
};

class Namespace {
 public:
  /// `kv` is the state's alone. Requires: load() before anything else.
  explicit Namespace(Kv& kv) : state_(kv) {}

  /// Corruption, with a sentence, for a store of another format. An empty store is an empty namespace at index 0.
  Result<void> load();
  /// See State. Whoever finds that the answers of two reads contradict each other calls damaged().
  void on_failure(State::FailureListener listener) { state_.on_failure(std::move(listener)); }
  Error damaged(std::string sentence) const { return state_.damaged(std::move(sentence)); }
  /// Of the last command applied, committed or not.
  std::uint64_t applied_index() const { return applied_index_; }
  /// The filesystem's, as of that command. The next one is applied at this level, however new the program is.
  Level level() const { return level_; }

  /// Requires: index == applied_index() + 1.
  /// With `cold` it reads only what is in memory. Busy: nothing has happened. Call it again after ColdReads::load().
  Result<Outcome> apply(std::uint64_t index, const Command& command, ColdReads* cold = nullptr);
  /// Brings into memory what the command would read if it were applied now. It changes nothing.
  Task<void> load_for(Command command);
  /// Entry `index` of the log is no command. `is_start`: the commands after it are those of another start of a
  /// metaserver.
  void skip(std::uint64_t index, bool is_start);
  /// Puts everything applied since the last call into the store as one batch.
  Result<void> commit();
  /// The same, once enough has come together.
  Result<void> commit_if_due();

  /// The outcome of a change that was applied before, so that a retry need not be logged; nothing if it was not.
  /// Refused: the session is unknown or fenced, or this reply was forgotten. Malformed: no valid sequence.
  Result<std::optional<Outcome>> remembered(const protocol::CallHeader& call);

  /// For the reads below, if they may find their records on the disk. See State.
  template <class Read>
  auto without_blocking(Read read) {
    return state_.without_blocking(std::move(read));
  }
  /// The same for a page. With the answer, what `read_more` needs for each of its items is in memory too.
  template <class Read, class ReadMore>
  auto without_blocking(Read read_page, ReadMore read_more) {
    return without_blocking([read_page, read_more] {
      auto page = read_page();
      if (page.ok())
        for (const auto& item : *page) (void)read_more(item);
      return page;
    });
  }
  /// Brings into memory what `read` needs for each of the items. All that is missing is loaded together.
  template <class Item, class Read>
  Task<void> load_each(std::vector<Item> items, Read read) {
    const auto read_all = [&] {
      for (const Item& item : items) (void)read(item);
      return true;
    };
    (void)co_await without_blocking(read_all);
  }

  // Reads. StaleHandle: the inode is gone. Those up to resolve() also take numbers in snapshots, and find ".snap".
  Result<protocol::Attributes> lookup(InodeNumber parent, const std::string& name);
  Result<protocol::Attributes> attributes(InodeNumber inode);
  /// What an open that does not write finds: StaleHandle also when the name it came by leads elsewhere.
  Result<protocol::OpenRequest::Answer> open(const protocol::OpenRequest& request);
  /// Entries above `cookie` in the order of their cookies; a few more than asked if they share the last one's.
  Result<NamesRead> read_directory(InodeNumber inode, std::uint64_t cookie, std::uint32_t count_max);
  Result<std::string> read_link(InodeNumber inode);
  Result<std::string> xattr(InodeNumber inode, const std::string& name);
  Result<std::vector<std::string>> xattr_names(InodeNumber inode);
  /// The inode of an absolute path; symlinks are not followed. For tools.
  Result<protocol::Attributes> resolve(std::string_view path);
  /// Of a directory, without a slash at its end.
  Result<std::string> path_of(InodeNumber directory) { return paths_.path_of(state_, directory); }
  Result<std::uint64_t> inode_count();  // Folders count too. The number of files is in the sums of the root.
  /// Looks at up to `count_max` inodes above `after`, with layers and files without a name. It leaves out deleted ones.
  Result<InodePage> inodes(InodeNumber after, std::size_t count_max);
  /// The greatest inode ever made.
  Result<InodeNumber> inode_high();
  Result<std::uint64_t> epoch();
  /// The start of the metaserver that began this epoch, if this metadata knows it.
  Result<std::optional<Uuid>> start_of(std::uint64_t epoch);
  /// As far as it is logged.
  Result<RunningTime> running_time();
  /// Of all that is made by now.
  Result<TimeMark> time_mark(Duration ran);
  /// Of the last AcceptLoss; zeros if there was none.
  Result<AcceptedLoss> accepted_loss();
  /// Zeros if there was none, or if it is accepted.
  Result<RestoreRecord> last_restore();
  /// Whether the entry that was logged under this number in this epoch is, or will be, part of the state: if not, it
  /// was lost, as by a restore, and another one may have its number.
  Result<bool> has_kept(std::uint64_t index, std::uint64_t epoch);

  // The dataservers, their terms and who holds what. Nothing before MakeCluster.
  Result<std::optional<ClusterRecord>> cluster();
  Result<std::vector<RingRecord>> rings();
  /// How a file with this layout is kept, or how a directory with it is set.
  Result<Redundancy> setting_of(const Layout& layout);
  Result<std::vector<PoolRecord>> pools();
  /// Returns true once CountInodes has passed all inodes. A leader does not serve before that.
  Result<bool> are_inodes_counted();
  /// Requires: are_inodes_counted().
  Result<RingUse> ring_use(RingNumber ring);
  Result<std::shared_ptr<const HolderTable>> lists();
  /// Dataservers that are being emptied.
  Result<std::map<Slot, LeavingRecord>> leaving();
  Result<FormerAddresses> former_addresses(Slot slot);
  Result<SlotRecord> slot(Slot slot);

  // Sessions.
  Result<std::vector<OpenSessionInfo>> open_sessions();
  Result<bool> is_open(const SessionId& session);
  /// Refused: the session is not open.
  Result<Release> release_of(const SessionId& session);
  /// Of lapsed sessions: files without a name that are kept for them.
  Result<std::vector<LeftOpenInfo>> left_open();
  /// Fences above `number`, in order.
  Result<std::vector<protocol::Fence>> fences_above(std::uint64_t number);
  /// Whether this change of attributes is to cut bytes off, as things are.
  Result<bool> needs_cut(const protocol::SetAttributesRequest& request);
  /// Sessions that have the file open for writing.
  Result<std::vector<SessionId>> writers(InodeNumber inode);
  /// Not all dataservers know that the file's bytes were moved: they may still read the old ones, which this inode is
  /// deleted with. 0: all know.
  Result<InodeNumber> untold_move(InodeNumber inode);
  /// Folders above `after` that were set anew, and in which not everything has followed yet: EndFollowing ends it.
  Result<std::map<InodeNumber, FollowingRecord>> following(InodeNumber after, std::size_t count_max);
  Result<std::optional<FollowingRecord>> following_of(InodeNumber folder);
  /// Whether another session has made the file and is still to report its size, or has died before that.
  Result<bool> is_size_owed(InodeNumber inode, const SessionId& asking);

  // Sums, quotas and the trash (folder_reads.cpp).
  Result<InodeRecord> record(InodeNumber inode);
  /// Returns true once CountNames has passed all names, so that the sums are complete. A leader does not serve before
  /// that.
  Result<bool> are_names_counted();
  /// Also of kTrashedFiles and the two like it.
  Result<FolderRecord> folder(InodeNumber directory);
  /// Returns up to `count_max` directories above `after`, in order. Deleted ones may be among them, and the root may be
  /// missing. Requires: are_names_counted().
  Result<std::vector<InodeNumber>> directories(InodeNumber after, std::size_t count_max);
  /// Returns the directories in which a file has a name. It is empty for a deleted file.
  Result<std::set<InodeNumber>> parents(InodeNumber file);
  /// As ancestors_of().
  Result<std::vector<Ancestor>> ancestors(InodeNumber inode);
  /// The directories whose quotas limit a file, or what is in a directory. The nearest first.
  Result<std::vector<Ancestor>> quotas(InodeNumber inode);
  /// The same, of the quotas of bytes.
  Result<std::vector<protocol::Room>> rooms(InodeNumber inode);
  /// For how long the trash keeps names that go in it.
  Result<Duration> retention(InodeNumber directory);
  Result<TrashTotals> trash_totals();
  Result<EarlyExpiries> early_expiries();
  Result<std::optional<TrashRecord>> trash_entry(std::uint64_t id);
  /// The oldest first.
  Result<std::vector<TrashRecord>> trash_after(std::uint64_t id, std::size_t count_max,
                                               std::uint64_t last = UINT64_MAX);
  /// Entries whose time is over by the wall clock, by their ends. A directory comes after those in it.
  Result<std::vector<std::uint64_t>> trash_due(WallTime now, std::size_t count_max, const TrashEnd& after = {});
  /// For as long as `watcher` lives, the ids of the entries that come or go are appended to it.
  void watch_trash(const std::shared_ptr<std::vector<std::uint64_t>>& watcher) { trash_watcher_ = watcher; }
  /// In the order of their places.
  Result<std::vector<TrashedList>> trashed_from(const TrashPlace& from, std::size_t count_max);
  /// What has had this name, the oldest first.
  Result<TrashedName> trashed_files(InodeNumber parent, const std::string& name);
  Result<std::vector<InodeNumber>> trashed_directories(InodeNumber parent, const std::string& name);

  // Layers (layer_reads.cpp).
  /// For each layer below the file, the nearest first: how many inodes lie right on it.
  Result<std::vector<std::uint64_t>> layer_references(InodeNumber inode);
  /// Whether the size and the bytes of a frozen copy are final (commands/frozen_copies.h).
  Result<bool> is_settled(InodeNumber copy);
  /// A restore may have taken write marks. Returns whether all sessions have set theirs again since the last one.
  Result<bool> are_marks_back();
  Result<bool> has_write_marks();
  /// Returns true if the session has any file open for writing.
  Result<bool> has_write_marks_of(const SessionId& session);
  /// Above `after`, in their order. SettleCopy ends it.
  Result<std::vector<InodeRecord>> unsettled_copies(InodeNumber after, std::size_t count_max);
  /// Layers above `after` that nobody shares, each with the step that is due.
  Result<std::vector<TidyLayer>> untidy_layers(InodeNumber after, std::size_t count_max, WallTime now);
  /// Returns the merge of the layer below this one, if that is due but missing from untidy_layers(). A restore below
  /// level 18 leaves such layers.
  Result<std::optional<TidyLayer>> unqueued_merge_below(InodeNumber layer, WallTime now);
  /// As stack_over() in commands/layers.h.
  Result<std::optional<LayerStack>> stack_over(InodeNumber layer);

  // Snapshots (snapshot_reads.cpp).
  Result<SnapshotTotals> snapshot_totals();
  Result<std::optional<SnapshotRecord>> snapshot(SnapshotId id);
  /// In any state.
  Result<std::map<SnapshotId, SnapshotRecord>> snapshots(SnapshotId after, std::size_t count_max);
  /// Those behind the key `after`. Empty: from the first.
  Result<std::vector<SavedFile>> saved_files(const std::string& after, std::size_t count_max);
  /// Those that are not shown: AdvanceSnapshot ends it.
  Result<std::vector<SnapshotId>> unfinished_snapshots(SnapshotId after, std::size_t count_max);
  /// The folder's own, but for deleted ones. The oldest first.
  Result<std::vector<SnapshotRecord>> snapshots_of(InodeNumber folder);
  /// All that have the directory, those of the nearest folder first. Of two with one name, only the first is listed.
  Result<std::vector<SnapshotRecord>> snapshots_with(InodeNumber directory);
  /// As its ".snap" shows it. NotFound: the snapshot is pending.
  Result<protocol::Attributes> directory_in(const SnapshotRecord& snapshot, InodeNumber directory);
  /// In a snapshot, or as it is now.
  Result<SeenInode> see(InodeNumber number);
  /// Whether all below a directory is certain to be as it was in the snapshot. `directory`: its live number.
  Result<bool> is_unchanged_since(const SnapshotRecord& snapshot, InodeNumber directory);
  /// True only if both numbers are of one inode, and nothing has changed of it or below it since the snapshot. Each is
  /// a number of that snapshot, of a later one, or of the present.
  Result<bool> is_untouched_since(const SnapshotRecord& snapshot, InodeNumber one, InodeNumber other);
  /// The snapshots that read the bytes of this file as they are now. Those that were saved: saved_files().
  Result<std::vector<SnapshotId>> snapshots_sharing(InodeNumber inode);
  Result<protocol::Schedule> schedule(InodeNumber folder);
  Result<std::map<InodeNumber, protocol::Schedule>> schedules(InodeNumber after, std::size_t count_max);
  /// A snapshot has the present bytes of the file: ThawFile comes before a write.
  Result<bool> shares_bytes(InodeNumber inode);
  /// The file is deleted, and a snapshot that is not released has the bytes with which it ended.
  Result<bool> is_left_in_snapshot(const InodeRecord& file);
  /// Whether people can get at its bytes by a name, if only in a snapshot.
  Result<bool> has_a_path(const protocol::Attributes& inode);
  /// Where a listing has the name.
  Result<std::uint64_t> cookie_of(const std::string& name);
  /// Does now what the first snapshot would have to wait for.
  Result<void> prepare_for_snapshots();

  // The census (number_walk.cpp).
  Result<CensusRecord> census();
  /// Rises by about one for each number that is no longer in use.
  Result<std::int64_t> numbers_given_up();
  /// The last number that this metadata has given out in each epoch.
  Result<std::set<InodeNumber>> last_given();
  /// Commits, and answers the store as it is then.
  Result<std::unique_ptr<KvView>> view();

  // Locks (lock_reads.cpp). Append rights and delegations count, but not what a mount grants under a delegation.
  Result<protocol::FileLocks> locks(InodeNumber inode);
  /// Files on which somebody has a lock, above `after`, in their order.
  Result<std::vector<InodeNumber>> locked_files(InodeNumber after, std::size_t count_max);
  /// For people; empty if the file has another name than when it was locked.
  Result<std::string> path_of_locked(InodeNumber inode);
  /// Fenced ones too, until EndLocks.
  Result<std::vector<SessionId>> sessions_with_locks();
  /// Those that have not claimed their locks in this epoch. Fenced ones too, until EndLocks.
  Result<std::vector<SessionId>> sessions_to_claim();
  /// Whether the size of a file that the session has locked is still to be recovered.
  Result<bool> has_unsure_locked_file(const SessionId& session);

  /// Those of the gateways, by name, unless `known_edition` is the present one (users.cpp).
  Result<protocol::UserTable> users(const std::string& known_edition);

  // The map of clients of another kind (version_map.cpp).
  Result<std::optional<VersionRecord>> version_of(const std::string& name);
  Result<std::map<std::string, VersionRecord>> versions();
  Result<std::optional<std::string>> kept_bytes(const std::string& hash);

  // Work for the server, in the order of inodes: up to `count_max` of those above `after`.
  /// Inodes without a name that may still be open somewhere: DeleteInode ends it.
  Result<std::vector<InodeNumber>> orphans(InodeNumber after, std::size_t count_max);
  /// Deleted files whose holders must be told: ForgetInode ends it.
  Result<std::vector<PendingCuts>> deletions(InodeNumber after, std::size_t count_max);
  /// Files whose newest cut some holder may not have: AcknowledgeCuts ends it.
  Result<std::vector<PendingCuts>> unacknowledged_cuts(InodeNumber after, std::size_t count_max);
  /// Files whose writer died: RecoverSize ends it.
  Result<std::vector<PendingRecovery>> recoveries(InodeNumber after, std::size_t count_max);

 private:
  Result<Outcome> apply_once(std::uint64_t index, const Command& command);
  Result<std::string> apply_new(std::uint64_t index, const Command& command);
  Result<void> rehearse(const Command& command);
  Result<InodeRecord> find(InodeNumber parent, const std::string& name);
  Result<protocol::Attributes> find_snapshots_directory(InodeNumber directory);
  Result<protocol::Attributes> look_up_in_snapshot(InodeNumber parent, const std::string& name);
  Result<NamesRead> list_in_snapshot(InodeNumber number, std::uint64_t cookie, std::uint32_t count_max);
  /// Of an inode or a number in a snapshot.
  Result<InodeRecord> shown_record(InodeNumber number);
  Result<std::vector<PendingCuts>> queued_files(char queue, InodeNumber after, std::size_t count_max);

  State state_;
  DirectoryPaths paths_;
  WorkQueues queues_;
  KeptSequences kept_sequences_;
  std::weak_ptr<std::vector<std::uint64_t>> trash_watcher_;
  // Read when they are asked for, and dropped when they change.
  std::shared_ptr<const HolderTable> lists_;
  std::optional<std::map<Slot, LeavingRecord>> leaving_;
  std::uint64_t applied_index_ = 0;
  Level level_ = kFirstLevel;
};

}  // namespace mendfs::metaserver

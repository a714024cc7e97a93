// A file that this mount has open, or has still something to do for.
//
// Its state has four parts. Each has one owner, which alone changes it:
//
//   writes     what is queued and on its way       Writer
//   unsynced   what must be made durable           Syncer
//   report     what the metaserver has yet to hear Reporter
//   use        who has it open                     Handles
//
// What the metaserver says of it comes in through learn(), from whoever has asked. No I/O. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>

#include "client/state/file_report.h"
#include "client/state/file_writes.h"
#include "client/state/notes.h"
#include "client/state/read_order.h"
#include "client/state/unsynced.h"
#include "env/future.h"
#include "env/mutex.h"
#include "protocol/block/data.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

/// How many have the file open, and what they have to hear.
struct FileUse {
  std::uint32_t handle_count = 0;
  std::uint32_t writer_count = 0;
  Time last_used{};  // when its last handle was closed
  /// This mount has made it: FirstVersions::count() before that.
  std::optional<std::uint64_t> made_after;
  /// Why bytes were lost last, another object each time.
  std::shared_ptr<const Error> last_loss;
  /// The handles have been told of the losses up to this Unsynced::loss_count().
  std::uint64_t unsynced_losses_told = 0;
  /// Bytes died with a worker, and no close or fsync has said so.
  bool has_untold_loss = false;
};

class OpenFile {
 public:
  OpenFile(Loop& loop, protocol::Attributes known, std::uint64_t epoch, const SessionId& session);

  /// As another worker has left it, without what was queued.
  OpenFile(Loop& loop, const FileNote& note);

  const InodeNumber inode;

  /// Brings its note in the ledger up to date, if it has one.
  void save();

  /// What the metaserver said last, and in which of its starts.
  const protocol::Attributes& attributes() const { return attributes_; }
  std::uint64_t epoch() const { return epoch_; }
  /// They are from the note of another worker, which may have known newer ones.
  bool is_only_noted() const { return is_only_noted_; }
  /// Older attributes, overtaken on their way, are ignored.
  void learn(const protocol::Attributes& newer, std::uint64_t epoch);
  /// The metaserver was told of a read. That is no change, so nobody may ask it for a long time.
  void learn_atime(std::int64_t atime) { attributes_.atime = std::max(attributes_.atime, atime); }
  /// The metaserver knows it no more.
  bool is_gone() const { return is_gone_; }
  void learn_that_it_is_gone() { is_gone_ = true; }
  /// How its bytes are spread. They may be moved whenever this mount has no write mark on the file.
  const Layout& layout() const { return attributes_.layout; }
  /// For a request. Servers::call() adds which lists of holders are known.
  protocol::FileRef ref() const { return ref_in(epoch_); }
  /// For a write. After a restore, a snapshot or the way back may share the top layer until the file is marked again.
  protocol::FileRef ref_to_write() const { return ref_in(mark_epoch()); }
  std::uint64_t mark_epoch() const { return report_.mark_epoch; }

  /// As this mount sees it.
  std::uint64_t size() const { return std::max(attributes_.size, writes_.end()); }
  protocol::Attributes view() const;

  const FileWrites& writes() const { return writes_; }
  /// Under which its writes are sent.
  const SessionId& session() const { return session_; }
  /// This mount is cutting it, or has done so at `cut_at`: its kernel may not know the new size yet.
  bool is_being_cut() const { return gathering_.is_paused; }
  Time cut_at() const { return cut_at_; }
  /// Whether a truncate since the cut with this number may have taken bytes that are still queued. This mount's own
  /// truncate cuts the queue, too. Requires: none is under way.
  bool is_truncated_elsewhere_since(std::uint64_t cut) const;
  const Unsynced& unsynced() const { return unsynced_; }
  /// Rises whenever another mount is heard to have changed the file, or may have.
  std::uint64_t changes_heard() const { return changes_heard_; }
  /// What changes_heard() was when an fsync last covered the writes of other mounts. Nothing: none has.
  std::optional<std::uint64_t> changes_synced() const { return changes_synced_; }
  /// The ctime from before this mount's own writes. Nothing: the file was inherited from another worker.
  std::optional<WallTime> first_ctime() const { return first_ctime_; }
  const FileUse& use() const { return use_; }
  /// Bytes were committed that the metaserver's size does not cover.
  bool is_longer_than_reported() const { return writes_.committed_end() > attributes_.size; }
  /// The metaserver has to be told of a size or of the time of a write.
  bool is_to_report() const {
    return !is_gone_ && (is_longer_than_reported() || report_.unreported.mtime || report_.unreported.atime);
  }

  /// Held by whoever changes its size or times at the metaserver.
  Mutex metadata;
  ReadOrder reads;
  /// Something was committed or given up, or may be sent again.
  Signal changed;

 private:
  friend class Writer;
  friend class Syncer;
  friend class Reporter;
  friend class Handles;
  friend class Inodes;

  protocol::FileRef ref_in(std::uint64_t epoch) const;

  protocol::Attributes attributes_;
  std::uint64_t epoch_ = 0;
  bool is_gone_ = false;
  bool is_only_noted_ = false;
  /// How often another mount was heard to have changed it, and of which of these `attributes_` tell. Of Inodes.
  std::uint64_t changes_heard_ = 0;
  std::uint64_t changes_known_ = 0;
  std::optional<WallTime> first_ctime_;  // of Inodes
  std::uint64_t freeze_known_ = 0;       // `attributes_` know of this MetaClient::newest_freeze(). Of Inodes

  FileWrites writes_;
  std::size_t counted_cost_ = 0;  // of `writes_`, in what Writer::queued_size() says
  WriteGathering gathering_;
  Time cut_at_{};
  Cut own_cut_;  // the last one
  SessionId session_;
  Unsynced unsynced_;
  std::optional<std::uint64_t> changes_synced_;  // of Syncer
  FileReport report_;
  FileUse use_;

  Ledger* ledger_ = nullptr;  // from its first handle on, until it is forgotten
  bool is_saved_as_queued_ = false;
};

using File = std::shared_ptr<OpenFile>;

}  // namespace mendfs::client

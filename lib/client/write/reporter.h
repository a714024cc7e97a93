// Tells the metaserver what this mount does to files: that it writes them, how long they are, and their times. Loop
// thread only.
//
// A write needs a write mark at the metaserver, so that the size is recovered from the data if this mount dies. What
// was written is reported later: every second, with an fsync, and when the file is closed, which also removes the mark.
// Of a file that this mount has made, close(2) need not wait for that (docs/decisions/0023-sizes-on-demand.md).
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "client/cache/meta_cache.h"
#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "client/state/open_file.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class Reporter {
 public:
  Reporter(Loop& loop, Background& background, MetaClient& meta, MetaCache& cache, Inodes& inodes, Writer& writer)
      : loop_(loop),
        background_(background),
        meta_(meta),
        cache_(cache),
        inodes_(inodes),
        writer_(writer),
        unmarked_(loop) {}

  // What has happened to a file.
  void record_write(const File& file);
  void record_hole_at_end(const File& file);  // as a write
  /// It was opened under `session`; if that still stands and the open was for writing, the metaserver has a write mark.
  void record_open(const File& file, bool for_writing, const SessionId& session, const Change& change);
  /// While it lives, a file is being made or opened: the metaserver may ask about it before this mount knows it.
  class Making {
   public:
    explicit Making(Reporter& reporter) : reporter_(reporter) { ++reporter_.makes_; }
    Making(const Making&) = delete;
    Making& operator=(const Making&) = delete;
    ~Making();

   private:
    Reporter& reporter_;
  };
  /// It was made, and record_open() called.
  void record_made(const File& file);
  /// It has become a clone. The metaserver has told others its size, so nothing is owed any more.
  static void record_clone(const File& file);
  /// A chown has changed nothing but the ctime. Requires: may_owe().
  void record_same_owner(const File& file);
  /// Somebody else has reported all that there was, and this is the answer.
  void record_report(const File& file, const protocol::Attributes& known, std::uint64_t epoch);
  /// The metaserver may have lost the write mark.
  void forget_mark(const File& file) { file->report_.has_mark = false; }

  /// Before a write: sets the write mark if there is none.
  Task<Result<void>> ensure_mark(File file);
  /// Reports what is committed.
  Task<Result<void>> report(File file);
  /// The same of all files that were written, and the marks of those that may be: a restore may have taken both.
  /// Waits until `deadline` at most.
  Task<void> report_again(Time deadline);
  /// The same, for others to see how far the file has come. If it fails, it is due again.
  Task<void> report_progress(File file);
  /// The same for a file that an fsync has just left with something to report.
  void report_soon(const File& file);
  /// Beside a file's first fdatasync that needs no report, its times are reported all the same. A journal is closed a
  /// moment later, and its close then has nothing to wait for.
  void report_early(const File& file);
  /// close(2): what was written is reported. The write mark goes with the last handle.
  Task<Result<void>> report_for_close(File file);
  /// After the last handle is gone: brings home what is queued, and removes the write mark.
  Task<void> close(File file);
  /// Reports the closed files that were to be reported together a moment later, and removes their write marks.
  Task<void> report_closed();
  /// Others wait for reports of these files.
  void report_wanted(const std::vector<InodeNumber>& wanted);
  /// Whether the size is delegated: the metaserver asks for a report before it tells anybody else of the file, and if
  /// this mount dies before, nothing is lost that is not found again in the data.
  bool may_owe(const OpenFile& file) const;
  /// Whether report_closed() is about to report it.
  static bool is_told_soon(const OpenFile& file) { return file.report_.is_told_soon; }
  /// Whether it has something to do for the file.
  static bool is_busy(const OpenFile& file);

  /// For fsync: size and times survive a power cut afterwards.
  Task<Result<void>> sync(File file);
  /// Whether that needs any message. `data_only`: times may lag.
  bool needs_sync(const OpenFile& file, bool data_only) const;

  // For who holds the lock of the file's metadata.
  /// Whether a write has been made under the write mark, and is still to be reported.
  static bool has_write_to_report(const OpenFile& file) {
    return file.report_.has_mark && file.report_.unreported.mtime.has_value();
  }
  /// The mode, owner and times of the request go with that report. Requires: there is one to be made.
  void add_attributes(const File& file, const protocol::SetAttributesRequest& request);
  /// The metaserver has taken the request by itself: no report undoes it.
  static void remove_attributes(const File& file, const protocol::SetAttributesRequest& request);
  /// A new epoch may have begun with a restore, which loses what the metaserver was told. Asks what it knows.
  Task<Result<void>> confirm(File file);
  enum class Asked { ByNobody, ByTheKernel };
  /// Reports now. With `closes` the write mark is removed, too.
  Task<Result<void>> send_report(File file, bool closes, Asked asked, const MetaClient::Condition* condition = nullptr);

 private:
  static WallTime time_of_change(const OpenFile& file, WallTime now);
  Task<Result<void>> report(File file, bool may_close);
  Task<Result<void>> report_and_mark(File file);
  static bool has_unannounced_bytes(const OpenFile& file);
  Task<Result<void>> report_and_announce(File file);
  Task<void> report_all(std::vector<File> files, Promise<Unit> done);
  protocol::ReportRequest make_report(const File& file, bool closes);
  void take_in(const File& file, const protocol::Attributes& known, std::uint64_t epoch, const Unreported& reported,
               Asked asked);
  Task<void> report_later(File file);
  bool needs_times_sync(const OpenFile& file) const;

  void report_with_others(const File& file);
  Task<void> report_closed_later();
  Task<void> report_together(std::vector<File> files);
  Task<void> report_anyway(File file);
  Task<void> unmark(protocol::UnmarkRequest request);

  Loop& loop_;
  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  Inodes& inodes_;
  Writer& writer_;
  std::vector<File> closed_;              // to be reported together
  std::size_t makes_ = 0;                 // under way
  std::set<InodeNumber> unmarked_early_;  // while they were being made or opened
  std::size_t unmarks_ = 0;               // under way, for such files
  Signal unmarked_;
};

}  // namespace mendfs::client

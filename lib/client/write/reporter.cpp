#include "client/write/reporter.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "client/base/retry.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/times.h"

namespace mendfs::client {

using protocol::Attributes;

namespace {

/// Adds to `condition` that the size of a report is not taken back. Else the next session would repeat it.
MetaClient::Condition while_size_stands(const File& file, const MetaClient::Condition* condition) {
  return [file, undos = file->writes().undo_count(),
          check = condition != nullptr ? *condition : MetaClient::Condition()]() -> Result<void> {
    if (check) MENDFS_TRY_VOID(check());
    if (file->writes().undo_count() != undos) return Error{ErrorCode::Stale, "the size was taken back"};
    return {};
  };
}

}  // namespace

/// When something happens to the file: not before what this mount knows of.
WallTime Reporter::time_of_change(const OpenFile& file, WallTime now) {
  const std::int64_t known = file.attributes().ctime;
  return protocol::time_of_change(std::max(known, file.report_.unreported.ctime.value_or(known)), now);
}

void Reporter::record_write(const File& file) {
  file->report_.unreported.change_content(time_of_change(*file, meta_.wall_now()));
  file->report_.is_written = true;
}

void Reporter::record_hole_at_end(const File& file) {
  record_write(file);
  file->report_.ends_in_hole = true;
  file->report_.hole_end = file->size();
}

void Reporter::record_same_owner(const File& file) {
  MENDFS_ASSERT(may_owe(*file));
  Unreported& unreported = file->report_.unreported;
  unreported.ctime = time_of_change(*file, meta_.wall_now());
  if (!unreported.mtime) unreported.mtime = file->attributes().mtime;
}

void Reporter::record_open(const File& file, bool for_writing, const SessionId& session, const Change& change) {
  FileReport& report = file->report_;
  // A session that lapsed meanwhile has taken the mark along: the first write sets it again.
  if (for_writing) report.has_mark = session == meta_.session() && !unmarked_early_.contains(file->inode);
  if (for_writing) report.mark_epoch = std::max(report.mark_epoch, change.epoch);
}

void Reporter::record_clone(const File& file) {
  file->report_.may_owe = false;
  file->save();
}

void Reporter::add_attributes(const File& file, const protocol::SetAttributesRequest& request) {
  MENDFS_ASSERT(file->metadata.is_locked());
  MENDFS_ASSERT(has_write_to_report(*file) && !request.size);
  file->report_.unreported.set(request, time_of_change(*file, meta_.wall_now()));
  file->save();
}

void Reporter::remove_attributes(const File& file, const protocol::SetAttributesRequest& request) {
  MENDFS_ASSERT(file->metadata.is_locked());
  file->report_.unreported.remove(request, file->attributes().ctime);
  file->save();
}

Task<Result<void>> Reporter::ensure_mark(File file) {
  if (file->report_.has_mark) co_return Result<void>{};
  const Mutex::Lock lock = co_await file->metadata.lock();
  // Calls are not ordered: that one would take the new mark away.
  while (unmarks_ > 0 && unmarked_early_.contains(file->inode)) (void)co_await unmarked_.next();
  while (!file->report_.has_mark) {
    const SessionId session = meta_.session();
    protocol::OpenRequest request;
    request.inode = file->inode;
    request.write = true;
    MENDFS_CO_TRY(const auto answer, co_await meta_.call(std::move(request), file->inode));
    file->learn(answer.reply.attributes, answer.change.epoch);
    // A session that lapsed meanwhile has taken the mark along.
    file->report_.has_mark = session == meta_.session();
    file->report_.mark_epoch = std::max(file->report_.mark_epoch, answer.change.epoch);
  }
  co_return Result<void>{};
}

Task<Result<void>> Reporter::report(File file) { return report(std::move(file), false); }

Task<void> Reporter::report_progress(File file) { (void)co_await report(std::move(file)); }

Task<void> Reporter::report_again(Time deadline) {
  std::vector<File> files;
  for (const auto& [inode, file] : inodes_.open_files())
    if (file->writes().end() > 0 || file->use().writer_count > 0) files.push_back(file);
  auto [promise, future] = make_promise<Unit>(loop_);
  // A truncate that waits for a dataserver keeps its file's report waiting.
  background_.spawn(report_all(std::move(files), promise));
  (void)co_await future.until(deadline);
}

Task<Result<void>> Reporter::report_and_mark(File file) {
  MENDFS_CO_TRY_VOID(co_await report(file));
  if (file->use().writer_count == 0 && !file->writes().has_queued()) co_return Result<void>{};
  forget_mark(file);
  co_return co_await ensure_mark(std::move(file));
}

Task<void> Reporter::report_all(std::vector<File> files, Promise<Unit> done) {
  std::vector<Task<Result<void>>> reports;
  for (const File& file : files) reports.push_back(report_and_mark(file));
  (void)co_await all_of(loop_, std::move(reports));
  done.set(Unit{});
}

void Reporter::report_early(const File& file) {
  if (file->is_to_report() && !std::exchange(file->report_.was_reported_early, true))
    background_.spawn(report_progress(file));
}

void Reporter::report_soon(const File& file) {
  if (!std::exchange(file->report_.is_report_due, true)) background_.spawn(report_later(file));
}

Task<void> Reporter::report_later(File file) {
  co_await sleep_for(loop_, timing::kTimesReport);
  file->report_.is_report_due = false;
  if (file->is_to_report()) co_await report_progress(file);
}

/// Reports times and the size. With `may_close` also that nobody writes any more.
Task<Result<void>> Reporter::report(File file, bool may_close) {
  const Mutex::Lock lock = co_await file->metadata.lock();
  MENDFS_CO_TRY_VOID(co_await confirm(file));
  if (file->is_gone()) co_return Error{ErrorCode::StaleHandle, "the file is gone"};
  const bool closes = may_close && file->report_.has_mark && !file->writes().has_queued();
  if (!file->is_to_report() && !closes) co_return Result<void>{};
  const Result<void> reported = co_await send_report(file, closes, Asked::ByNobody);
  co_return reported;
}

Task<Result<void>> Reporter::confirm(File file) {
  while (file->epoch() != meta_.epoch() && !file->is_gone()) {
    const Result<void> refreshed = co_await inodes_.refresh(file);
    if (refreshed.code() == ErrorCode::StaleHandle) writer_.drop(file, refreshed.error());
    if (!refreshed) co_return refreshed;
  }
  co_return Result<void>{};
}

protocol::ReportRequest Reporter::make_report(const File& file, bool closes) {
  MENDFS_ASSERT(file->metadata.is_locked());
  FileReport& report = file->report_;
  protocol::ReportRequest request;
  request.inode = file->inode;
  request.cut = file->attributes().cuts.number();
  const std::uint64_t size = file->writes().committed_end();
  if (size > file->attributes().size) request.size = size;
  report.unreported.write_to(&request);
  request.has_holes = file->writes().has_holes();
  request.ends_in_hole = std::exchange(report.ends_in_hole, false) || request.size == report.hole_end;
  request.close_write = closes;
  report.is_ahead_of_bytes = file->writes().has_queued();
  report.may_owe = false;
  if (closes) report.has_mark = false;
  return request;
}

/// The metaserver has taken a report of `reported`, and says what the file is now.
void Reporter::take_in(const File& file, const Attributes& known, std::uint64_t epoch, const Unreported& reported,
                       Asked asked) {
  FileReport& report = file->report_;
  // If nobody asked for this, the kernel does not know.
  const bool is_news = asked == Asked::ByNobody && known.change != file->attributes().change;
  if (is_news) cache_.forget_given_unless_dropped(file->inode);
  file->learn(known, epoch);
  report.unreported.remove(reported);
  file->save();
}

Task<Result<void>> Reporter::send_report(File file, bool closes, Asked asked, const MetaClient::Condition* condition) {
  FileReport& report = file->report_;
  Retry retry(loop_);
  for (;;) {
    const Unreported reported = report.unreported;
    const std::uint64_t size = file->writes().committed_end();
    protocol::ReportRequest request = make_report(file, closes);
    const MetaClient::Condition is_current = while_size_stands(file, condition);
    auto answer = co_await meta_.call(std::move(request), file->inode, &is_current);
    if (answer) {
      if (closes) report.is_written = false;
      take_in(file, answer->reply, answer->change.epoch, reported, asked);
      inodes_.rooms.learn(file, answer->rooms, answer->change.epoch);
      // What was reported before is lost: once more, with this.
      if (size > file->attributes().size) continue;
      co_return Result<void>{};
    }
    if (answer.code() == ErrorCode::NotFound || answer.code() == ErrorCode::StaleHandle) {
      const Error gone{ErrorCode::StaleHandle, "the file is gone"};
      writer_.drop(file, gone);
      co_return gone;
    }
    if (answer.code() != ErrorCode::Stale) co_return answer.error();
    co_await retry.pause();
    MENDFS_CO_TRY_VOID(co_await inodes_.refresh(file));
  }
}

Task<Result<void>> Reporter::report_for_close(File file) {
  if ((!file->is_to_report() && !has_unannounced_bytes(*file)) || may_owe(*file)) co_return Result<void>{};
  Task<Result<void>> work = report_and_announce(file);
  co_return co_await background_.run(std::move(work));
}

/// Bytes that are not durable have arrived after the last report. Without another report, an fsync on another mount
/// would find no news of the file, and would not cover them.
bool Reporter::has_unannounced_bytes(const OpenFile& file) {
  return file.report_.is_ahead_of_bytes && !file.unsynced().empty() && !file.is_gone();
}

Task<Result<void>> Reporter::report_and_announce(File file) {
  MENDFS_CO_TRY_VOID(co_await report(file, file->use().writer_count <= 1));
  if (has_unannounced_bytes(*file)) co_await report_anyway(file);
  co_return Result<void>{};
}

void Reporter::record_report(const File& file, const Attributes& known, std::uint64_t epoch) {
  const Unreported reported = file->report_.unreported;
  take_in(file, known, epoch, reported, Asked::ByNobody);
}

bool Reporter::is_busy(const OpenFile& file) {
  return file.is_to_report() || file.writes().has_given_up() || file.report_.is_told_soon || file.metadata.is_locked();
}

Task<Result<void>> Reporter::sync(File file) {
  for (;;) {
    const std::optional<std::int64_t> mtime = file->report_.unreported.mtime;
    MENDFS_CO_TRY_VOID(co_await report(file));
    // A restore may have taken the report, so it is checked again in each new epoch.
    if (file->epoch() != meta_.epoch()) continue;
    if (mtime && file->attributes().mtime == *mtime) file->report_.durable_mtime = mtime;
    co_return Result<void>{};
  }
}

bool Reporter::needs_sync(const OpenFile& file, bool data_only) const {
  return file.is_longer_than_reported() || (!data_only && (file.epoch() != meta_.epoch() || needs_times_sync(file)));
}

/// Not where nothing is new but the time of a write, by less than a tick.
bool Reporter::needs_times_sync(const OpenFile& file) const {
  const Unreported& unreported = file.report_.unreported;
  if (!unreported.mtime || unreported.are_times_set || unreported.atime) return file.is_to_report();
  const std::int64_t known = file.attributes().mtime;
  const std::int64_t later = *unreported.mtime - known;
  return file.report_.durable_mtime != known || later < 0 ||
         later >= std::chrono::nanoseconds(timing::kTimesTick).count();
}

Task<void> Reporter::close(File file) {
  // The file was deleted and cut to nothing: nobody will miss what is still on its way.
  const bool is_empty = file->attributes().link_count == 0 && file->size() == 0;
  if (is_empty && file->use().handle_count == 0 && file->writes().has_queued())
    writer_.drop(file, Error{ErrorCode::StaleHandle, "the file was deleted"});
  while (file->use().writer_count == 0 && (file->writes().has_queued() || file->writes().has_given_up())) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
  if (file->use().writer_count > 0 || file->is_gone()) co_return;
  const FileReport& report = file->report_;
  const bool has_only_mark = report.has_mark && !report.is_written && !file->is_to_report();
  if ((has_only_mark || may_owe(*file)) && !file->metadata.is_locked())
    report_with_others(file);
  else
    (void)co_await this->report(file, true);
}

Reporter::Making::~Making() {
  MENDFS_ASSERT(reporter_.makes_ > 0);
  if (--reporter_.makes_ == 0) reporter_.unmarked_early_.clear();
}

void Reporter::record_made(const File& file) {
  FileReport& report = file->report_;
  report.may_owe = report.has_mark && (file->attributes().mode & protocol::kSizeIsOwed) != 0;
}

bool Reporter::may_owe(const OpenFile& file) const {
  const FileReport& report = file.report_;
  const bool is_set = report.unreported.are_times_set || report.unreported.atime;
  return report.may_owe && report.has_mark && !is_set && !file.writes().has_left_gap() && file.epoch() == meta_.epoch();
}

/// Who makes thousands of files asks once for many.
void Reporter::report_with_others(const File& file) {
  if (std::exchange(file->report_.is_told_soon, true)) return;
  closed_.push_back(file);
  if (closed_.size() == 1) background_.spawn(report_closed_later());
}

Task<void> Reporter::report_closed_later() {
  co_await sleep_for(loop_, timing::kUnmarkAfter);
  co_await report_closed();
}

Task<void> Reporter::report_closed() {
  std::vector<File> files = std::exchange(closed_, {});
  while (!files.empty()) {
    std::vector<File> told;
    std::vector<Mutex::Lock> locks;
    for (; !files.empty() && told.size() < page_size(protocol::kUnmarkCountMax); files.pop_back()) {
      File file = std::move(files.back());
      const FileReport& report = file->report_;
      // Unless it is in use again.
      const bool has_news = report.is_written || file->is_to_report();
      const bool has_more = file->metadata.is_locked() || file->writes().has_queued() ||
                            file->writes().has_given_up() || (has_news && !may_owe(*file));
      if (has_more || file->use().writer_count > 0 || !report.has_mark || file->is_gone()) {
        file->report_.is_told_soon = false;
        if (has_more) background_.spawn(close(std::move(file)));
        continue;
      }
      // An open for writing waits for this, and sets the mark again.
      locks.push_back(co_await file->metadata.lock());
      told.push_back(std::move(file));
    }
    co_await report_together(std::move(told));
  }
}

/// Requires: the locks of their metadata are held.
Task<void> Reporter::report_together(std::vector<File> files) {
  protocol::ReportManyRequest reports;
  protocol::UnmarkRequest unwritten;
  std::vector<std::pair<File, Unreported>> reported;
  for (const File& file : files) {
    MENDFS_ASSERT(file->metadata.is_locked());
    if (file->report_.is_written || file->is_to_report()) {
      reported.emplace_back(file, file->report_.unreported);
      reports.reports.push_back(make_report(file, true));
    } else {
      file->report_.has_mark = file->report_.may_owe = false;
      unwritten.inodes.push_back(file->inode);
    }
  }
  if (!unwritten.inodes.empty()) (void)co_await meta_.call(std::move(unwritten));
  if (!reported.empty()) {
    const auto answer = co_await meta_.call(std::move(reports));
    const std::vector<Attributes> taken = answer ? answer->touched.inodes : std::vector<Attributes>();
    for (const auto& [file, news] : reported) {
      const auto is_of_file = [&inode = file->inode](const Attributes& known) { return known.inode == inode; };
      const auto known = std::find_if(taken.begin(), taken.end(), is_of_file);
      if (known != taken.end()) {
        file->report_.is_written = false;
        take_in(file, *known, answer->change.epoch, news, Asked::ByNobody);
        continue;
      }
      // It was refused, or is not heard of any more: once more, alone.
      file->report_.has_mark = true;
      background_.spawn(close(file));
    }
  }
  for (const File& file : files) file->report_.is_told_soon = false;
}

void Reporter::report_wanted(const std::vector<InodeNumber>& wanted) {
  if (wanted.empty()) return;
  protocol::UnmarkRequest unknown;
  for (const InodeNumber inode : wanted) {
    const File file = inodes_.find(inode);
    if (file == nullptr && unknown.inodes.size() < protocol::kUnmarkCountMax) {
      // There is nothing to report. The answer that it was made may still be on its way.
      unknown.inodes.push_back(inode);
    }
    if (file != nullptr && !file->report_.is_told_soon && !file->metadata.is_locked())
      background_.spawn(report_anyway(file));
  }
  background_.spawn(report_closed());
  if (!unknown.inodes.empty()) background_.spawn(unmark(std::move(unknown)));
}

Task<void> Reporter::report_anyway(File file) {
  const Mutex::Lock lock = co_await file->metadata.lock();
  const Result<void> confirmed = co_await confirm(file);
  if (!confirmed || file->is_gone()) co_return;
  (void)co_await send_report(file, false, Asked::ByNobody);
}

Task<void> Reporter::unmark(protocol::UnmarkRequest request) {
  const Making making(*this);
  unmarked_early_.insert(request.inodes.begin(), request.inodes.end());
  ++unmarks_;
  (void)co_await meta_.call(std::move(request));
  --unmarks_;
  unmarked_.notify_all();
}

}  // namespace mendfs::client

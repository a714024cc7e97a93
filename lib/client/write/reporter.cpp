#include "client/write/reporter.h"

#include <algorithm>
#include <utility>

#include "client/base/retry.h"
#include "protocol/common/timing.h"
#include "protocol/meta/times.h"

namespace mendfs::client {

using protocol::Attributes;
using protocol::SetAttributesRequest;

namespace {

/// Requires: the last change is one that set something. What was set under an earlier start of the metaserver may be
/// lost; then an fsync has to say so, and asks for that one first.
void remember_set(FileReport& report, const MetaClient& meta) {
  if (report.last_set.epoch == report.last_change.epoch || meta.is_durable(report.last_set))
    report.last_set = report.last_change;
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

void Reporter::record_open(const File& file, bool for_writing, const SessionId& session, const Change& change) {
  FileReport& report = file->report_;
  // A session that lapsed meanwhile has taken the mark along: the first write sets it again.
  if (for_writing) report.has_mark = session == meta_.session();
  report.last_change = std::max(report.last_change, change);
}

void Reporter::record_set(const File& file, const Change& change) {
  FileReport& report = file->report_;
  report.last_change = std::max(report.last_change, change);
  remember_set(report, meta_);
}

Task<Result<void>> Reporter::ensure_mark(File file) {
  if (file->report_.has_mark) co_return Result<void>{};
  const Mutex::Lock lock = co_await file->metadata.lock();
  while (!file->report_.has_mark) {
    const SessionId session = meta_.session();
    protocol::OpenRequest request;
    request.inode = file->inode;
    request.write = true;
    auto answer = co_await meta_.call(std::move(request), file->inode);
    if (!answer) co_return answer.error();
    file->learn(answer->reply.attributes, answer->change.epoch);
    // A session that lapsed meanwhile has taken the mark along.
    file->report_.has_mark = session == meta_.session();
  }
  co_return Result<void>{};
}

Task<Result<void>> Reporter::report(File file) { return report(std::move(file), false); }

Task<void> Reporter::report_progress(File file) { (void)co_await report(std::move(file)); }

Task<void> Reporter::report_again(Time deadline) {
  std::vector<File> files;
  for (const auto& [inode, file] : mount_.inodes.open_files())
    if (file->writes().end() > 0) files.push_back(file);
  auto [promise, future] = make_promise<Unit>(loop_);
  // A truncate that waits for a dataserver keeps its file's report waiting.
  mount_.background.spawn(report_all(std::move(files), promise));
  (void)co_await future.until(deadline);
}

Task<void> Reporter::report_all(std::vector<File> files, Promise<Unit> done) {
  std::vector<Task<Result<void>>> reports;
  for (const File& file : files) reports.push_back(report(file));
  (void)co_await all_of(loop_, std::move(reports));
  done.set(Unit{});
}

void Reporter::report_soon(const File& file) {
  if (!std::exchange(file->report_.is_report_due, true)) mount_.background.spawn(report_later(file));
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

/// A metaserver that has restarted may have lost what it was told: asks what it knows.
Task<Result<void>> Reporter::confirm(File file) {
  while (file->epoch() != meta_.epoch() && !file->is_gone()) {
    const Result<void> refreshed = co_await mount_.inodes.refresh(file);
    if (refreshed.code() == ErrorCode::StaleHandle) writer_.drop(file, refreshed.error());
    if (!refreshed) co_return refreshed;
  }
  co_return Result<void>{};
}

/// Requires: the lock of the file's metadata is held, here and below.
protocol::ReportRequest Reporter::make_report(const File& file, bool closes) {
  FileReport& report = file->report_;
  protocol::ReportRequest request;
  request.inode = file->inode;
  request.cut = file->attributes().cuts.number();
  const std::uint64_t size = file->writes().committed_end();
  if (size > file->attributes().size) request.size = size;
  report.unreported.write_to(&request);
  request.has_holes = file->writes().has_holes();
  request.close_write = closes;
  report.may_owe = false;
  if (closes) report.has_mark = report.is_written = false;
  return request;
}

/// The metaserver has taken a report of `reported`, and says what the file is now.
void Reporter::take_in(const File& file, const Attributes& known, const Change& change, const Unreported& reported,
                       Asked asked) {
  FileReport& report = file->report_;
  // If nobody asked for this, the kernel does not know.
  const bool is_news = asked == Asked::ByNobody && known.change != file->attributes().change;
  if (is_news) cache_.forget_given_unless_dropped(file->inode);
  file->learn(known, change.epoch);
  report.last_change = std::max(report.last_change, change);
  report.unreported.remove(reported);
}

Task<Result<void>> Reporter::send_report(File file, bool closes, Asked asked) {
  FileReport& report = file->report_;
  Retry retry(loop_);
  for (;;) {
    const Unreported reported = report.unreported;
    const std::uint64_t size = file->writes().committed_end();
    protocol::ReportRequest request = make_report(file, closes);
    const bool is_set = reported.changes_mode_or_owner(file->attributes());
    auto answer = co_await meta_.call(std::move(request), file->inode);
    if (answer) {
      take_in(file, answer->reply, answer->change, reported, asked);
      if (is_set) remember_set(report, meta_);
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
    MENDFS_CO_TRY_VOID(co_await mount_.inodes.refresh(file));
  }
}

Task<Result<void>> Reporter::report_for_close(File file) {
  // A power cut of the metaserver may have taken what it was told last.
  const bool may_be_lost =
      !meta_.is_durable(file->report_.last_change) && (meta_.is_silent() || file->epoch() != meta_.epoch());
  if (!file->is_to_report() && may_be_lost) MENDFS_CO_TRY_VOID(co_await mount_.inodes.refresh(file));
  if (!file->is_to_report() || may_owe(*file)) co_return Result<void>{};
  Task<Result<void>> work = report(file, file->use().writer_count <= 1);
  co_return co_await mount_.run_detached(std::move(work));
}

bool Reporter::is_busy(const OpenFile& file) {
  return file.is_to_report() || file.writes().has_given_up() || file.report_.is_told_soon || file.metadata.is_locked();
}

Task<Result<void>> Reporter::sync(File file) {
  FileReport& report = file->report_;
  const Change set = report.last_set;
  const Result<void> kept = co_await meta_.make_durable(set);
  const bool is_lost = kept.code() == ErrorCode::Stale;
  if ((kept || is_lost) && report.last_set == set) report.last_set = {};
  if (is_lost) co_return lost_in_a_power_cut();
  if (!kept) co_return kept;
  for (;;) {
    const std::optional<std::int64_t> mtime = report.unreported.mtime;
    MENDFS_CO_TRY_VOID(co_await this->report(file));
    const bool is_reported = mtime && file->attributes().mtime == *mtime;
    const Change change = report.last_change;
    const Result<void> durable = co_await meta_.make_durable(change);
    // The metaserver lost the end of its log in a power cut, and perhaps our last report with it: once more.
    if (durable.code() == ErrorCode::Stale || file->epoch() != meta_.epoch()) continue;
    if (durable && is_reported) report.durable_mtime = mtime;
    if (durable && report.last_change == change) report.last_change = {};
    co_return durable;
  }
}

bool Reporter::needs_sync(const OpenFile& file, bool data_only) const {
  if (!meta_.is_durable(file.report_.last_change) || !meta_.is_durable(file.report_.last_set)) return true;
  return file.is_longer_than_reported() || (!data_only && (file.epoch() != meta_.epoch() || needs_times_sync(file)));
}

/// Not where nothing is new but the time of a write, by less than a tick.
bool Reporter::needs_times_sync(const OpenFile& file) const {
  const Unreported& unreported = file.report_.unreported;
  if (!unreported.mtime || unreported.are_times_set) return file.is_to_report();
  const std::int64_t known = file.attributes().mtime;
  const std::int64_t later = *unreported.mtime - known;
  return file.report_.durable_mtime != known || later < 0 ||
         later >= std::chrono::nanoseconds(timing::kTimesTick).count();
}

Task<Result<Attributes>> Reporter::set_attributes(SetAttributesRequest request) {
  MENDFS_CO_TRY_VOID(mount_.check_writable());
  if (request.size && *request.size > kFileSizeMax) co_return Error{ErrorCode::FileTooBig, "beyond the largest file"};
  Task<Result<Attributes>> work = set(std::move(request));
  co_return co_await mount_.run_detached(std::move(work));
}

Task<Result<Attributes>> Reporter::set(SetAttributesRequest request) {
  const InodeNumber inode = request.inode;
  if (request.atime) co_await mount_.read_times.forget(inode);
  if (const File file = mount_.inodes.find(inode)) {
    Task<Result<Attributes>> work = set_on_open_file(file, std::move(request));
    co_return co_await std::move(work);
  }
  auto answer = co_await meta_.call(std::move(request), inode);
  if (!answer) co_return answer.error();
  co_return mount_.inodes.view(answer->reply, answer->change.epoch);
}

Task<Result<Attributes>> Reporter::set_on_open_file(File file, SetAttributesRequest request) {
  // Who sets times, owner or mode has mostly written what there was to write.
  writer_.send_now(file);
  // A longer file would show what is to be cut off.
  if (request.size) co_await writer_.until_cut_off(file);
  const Mutex::Lock lock = co_await file->metadata.lock();
  MENDFS_CO_TRY(const bool is_added, co_await add_to_report(file, &request));
  if (is_added) co_return file->view();
  for (;;) {
    const std::uint64_t epoch = file->epoch();
    MENDFS_CO_TRY_VOID(co_await set_by_itself(file, request));
    // A power cut may have taken the size that was reported. Then the metaserver has seen nothing to cut off.
    if (!request.size || file->writes().end() <= *request.size || file->epoch() == epoch) co_return file->view();
  }
}

/// Has the request go with the report of a write, if there is one to be made. False: it has to be made by itself.
Task<Result<bool>> Reporter::add_to_report(File file, const SetAttributesRequest* request) {
  FileReport& report = file->report_;
  const auto has_report = [&report] { return report.has_mark && report.unreported.mtime; };
  if (request->size || request->clear_suid || !has_report()) co_return false;
  Unreported wanted;
  wanted.set(*request, time_of_change(*file, meta_.wall_now()));
  // After close(2), too, nobody may be left to tell it.
  if (!wanted.changes_mode_or_owner(file->attributes()) && file->use().writer_count > 0) {
    report.unreported.set(*request, time_of_change(*file, meta_.wall_now()));
    co_return true;
  }
  // Others must see this now, or it must not be lost. The report then tells all that close would tell, if this was the
  // end of the writing.
  const auto can_close = [&] {
    return has_report() && file->use().writer_count <= 1 && !file->writes().has_given_up();
  };
  if (!can_close()) co_return false;
  const Time deadline = loop_.now() + timing::kReportWait;
  while (file->writes().has_queued()) {
    auto changed = file->changed.next();
    const std::optional<Unit> news = co_await changed.until(deadline);
    if (!news) co_return false;
  }
  MENDFS_CO_TRY_VOID(co_await confirm(file));
  if (file->writes().has_queued() || !can_close()) co_return false;
  report.unreported.set(*request, time_of_change(*file, meta_.wall_now()));
  MENDFS_CO_TRY_VOID(co_await send_report(file, true, Asked::ByTheKernel));
  co_return true;
}

Task<Result<void>> Reporter::set_by_itself(File file, SetAttributesRequest request) {
  const std::optional<std::uint64_t> size = request.size;
  if (size && *size < file->size() && file->attributes().size < file->size()) {
    writer_.expect_cut(file);
    MENDFS_CO_TRY_VOID(co_await send_report(file, false, Asked::ByNobody));
  }
  std::optional<Writer::Pause> pause;
  if (size) pause.emplace(file);
  const std::uint64_t cut_before = file->attributes().cuts.number();
  SetAttributesRequest message = request;
  auto answer = co_await meta_.call(std::move(message), file->inode);
  pause.reset();
  if (!answer) {
    writer_.send_now(file);
    co_return answer.error();
  }
  file->learn(answer->reply, answer->change.epoch);
  record_set(file, answer->change);
  if (size && file->attributes().cuts.number() != cut_before) writer_.cut(file, *size);
  writer_.send_now(file);
  file->report_.unreported.remove(request, file->attributes().ctime);
  co_return Result<void>{};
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
  const bool has_only_mark = report.has_mark && !report.is_written && !file->is_to_report() && !report.unreported.atime;
  if ((has_only_mark || may_owe(*file)) && !file->metadata.is_locked())
    report_with_others(file);
  else
    (void)co_await this->report(file, true);
}

void Reporter::cut_off_given_up(const File& file) {
  if (writer_.begin_cutting_off(file)) mount_.background.spawn(cut_off(file));
}

Task<void> Reporter::cut_off(File file) {
  while (file->writes().has_given_up()) {
    if (file->writes().has_in_flight()) {
      auto changed = file->changed.next();
      (void)co_await changed;
      continue;
    }
    const Mutex::Lock lock = co_await file->metadata.lock();
    const std::uint64_t from = file->writes().given_up_from();
    if (file->writes().has_strays(file->attributes().size) && !file->is_gone()) {
      protocol::AbandonRequest request;
      request.inode = file->inode;
      request.size = std::max(from, file->attributes().size);
      auto answer = co_await meta_.call(std::move(request), file->inode);
      if (answer) {
        cache_.forget_given(file->inode);
        file->learn(answer->reply, answer->change.epoch);
        file->report_.last_change = std::max(file->report_.last_change, answer->change);
      }
    }
    // More was given up meanwhile.
    if (file->writes().given_up_from() < from) continue;
    writer_.end_cutting_off(file);
  }
  writer_.send_now(file);
}

}  // namespace mendfs::client

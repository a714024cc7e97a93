// Reporter: files that were closed and that the metaserver hears of together, a moment later or when it asks.
#include <algorithm>
#include <utility>

#include "client/write/reporter.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {

using protocol::Attributes;

Reporter::Making::~Making() {
  if (--reporter_.makes_ == 0) reporter_.unmarked_early_.clear();
}

void Reporter::record_made(const File& file) {
  FileReport& report = file->report_;
  if (unmarked_early_.contains(file->inode)) report.has_mark = false;
  report.may_owe = report.has_mark && (file->attributes().mode & protocol::kSizeIsOwed) != 0;
}

/// Whether the file may be reported later. Then the metaserver asks before it tells anybody else of it; and if this
/// mount dies before, nothing is lost that is not found again in the data.
bool Reporter::may_owe(const OpenFile& file) const {
  const FileReport& report = file.report_;
  const bool is_set = report.unreported.are_times_set || report.unreported.atime;
  return report.may_owe && report.has_mark && !is_set && !file.writes().has_left_gap() && file.epoch() == meta_.epoch();
}

/// Who makes thousands of files asks once for many.
void Reporter::report_with_others(const File& file) {
  if (std::exchange(file->report_.is_told_soon, true)) return;
  closed_.push_back(file);
  if (closed_.size() == 1) mount_.background.spawn(report_closed_later());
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
    for (; !files.empty() && told.size() < protocol::kUnmarkCountMax; files.pop_back()) {
      File file = std::move(files.back());
      const FileReport& report = file->report_;
      // Unless it is in use again.
      const bool has_news = report.is_written || file->is_to_report();
      const bool has_more =
          file->metadata.is_locked() || file->writes().has_given_up() || (has_news && !may_owe(*file));
      if (has_more || file->use().writer_count > 0 || !report.has_mark || file->is_gone()) {
        file->report_.is_told_soon = false;
        if (has_more) mount_.background.spawn(close(std::move(file)));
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
        take_in(file, *known, answer->change, news, Asked::ByNobody);
        continue;
      }
      // It was refused, or is not heard of any more: once more, alone.
      file->report_.has_mark = true;
      mount_.background.spawn(close(file));
    }
  }
  for (const File& file : files) file->report_.is_told_soon = false;
}

void Reporter::report_wanted(const std::vector<InodeNumber>& wanted) {
  if (wanted.empty()) return;
  protocol::UnmarkRequest unknown;
  for (const InodeNumber inode : wanted) {
    const File file = mount_.inodes.find(inode);
    if (file == nullptr && unknown.inodes.size() < protocol::kUnmarkCountMax) {
      // There is nothing to report. The answer that it was made may still be on its way.
      unknown.inodes.push_back(inode);
      if (makes_ > 0) unmarked_early_.insert(inode);
    }
    if (file != nullptr && !file->report_.is_told_soon && !file->metadata.is_locked())
      mount_.background.spawn(report_anyway(file));
  }
  mount_.background.spawn(report_closed());
  if (!unknown.inodes.empty()) mount_.background.spawn(unmark(std::move(unknown)));
}

Task<void> Reporter::report_anyway(File file) {
  const Mutex::Lock lock = co_await file->metadata.lock();
  const Result<void> confirmed = co_await confirm(file);
  if (!confirmed || file->is_gone()) co_return;
  (void)co_await send_report(file, false, Asked::ByNobody);
}

Task<void> Reporter::unmark(protocol::UnmarkRequest request) { (void)co_await meta_.call(std::move(request)); }

}  // namespace mendfs::client

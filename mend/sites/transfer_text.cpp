#include "mend/sites/transfer_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

double seconds_of(Duration time) { return std::chrono::duration<double>(time).count(); }

std::string clock_text(double seconds) {
  const auto whole = static_cast<std::uint64_t>(std::min(seconds, 1e9));
  return fmt::format("{}:{:02}:{:02}", whole / 3600, whole / 60 % 60, whole % 60);
}

}  // namespace

void TransferMeter::see(const mirror::Record& record, Time now) {
  if (const auto* head = std::get_if<mirror::Head>(&record)) {
    snapshot_ = (head->is_check ? "checking " : "") + as_one_line(head->name);
    begun_at_ = now;
    file_count_ = before_file_ = file_size_ = in_file_ = skipped_ = 0;
    total_.reset();
  } else if (const auto* entry = std::get_if<mirror::Entry>(&record)) {
    file_size_ = entry->state.size;
    skipped_ += in_file_ = entry->resumed_at;
  } else if (const auto* data = std::get_if<mirror::Data>(&record)) {
    in_file_ = data->offset + data->bytes.size();
  } else if (const auto* check = std::get_if<mirror::Check>(&record)) {
    in_file_ = check->offset + check->size;
  } else if (std::holds_alternative<mirror::EntryEnd>(record)) {
    ++file_count_;
    before_file_ += file_size_;
    in_file_ = 0;
  } else if (const auto* total = std::get_if<mirror::Total>(&record)) {
    total_ = total->bytes;
  }
}

std::string TransferMeter::line(std::uint64_t wire_bytes, Time now) {
  if (snapshot_.empty()) return {};
  const double since = seconds_of(now - std::max(std::exchange(last_line_at_, now), begun_at_));
  const auto moved = static_cast<double>(wire_bytes - std::exchange(last_wire_bytes_, wire_bytes));
  const std::uint64_t done = before_file_ + in_file_;
  std::string line = fmt::format("{}: {}, {}", snapshot_, count_of(file_count_, "file", "files"), bytes_text(done));
  if (total_) line += " of " + bytes_text(*total_);
  line += fmt::format(", {}/s", bytes_text(static_cast<std::uint64_t>(moved / std::max(since, 0.1))));
  if (!total_ || done <= skipped_ || done > *total_) return line;
  const double left = static_cast<double>(*total_ - done) / static_cast<double>(done - skipped_);
  return line + ", " + clock_text(left * seconds_of(now - begun_at_)) + " left";
}

bool Transfer::has_problems() const {
  return std::ranges::any_of(reports, [](const mirror::Report& report) { return report.problem_count > 0; });
}

std::string describe_problems(const mirror::Report& report) {
  std::string lines;
  for (const std::string& problem : report.problems) lines += "  " + as_one_line(problem) + "\n";
  if (report.problem_count > report.problems.size())
    lines += fmt::format("  and {} more\n", report.problem_count - report.problems.size());
  return lines;
}

std::string describe_transfer(const Transfer& transfer, const std::string& done) {
  std::string lines;
  for (const mirror::Report& report : transfer.reports) {
    const std::string name = as_one_line(report.snapshot);
    const std::string files = count_of(report.file_count, "file", "files");
    const bool is_right = report.problem_count == 0;
    if (!report.saved_in.empty())
      lines += fmt::format("What the target had before is in its snapshot {}.\n", as_one_line(report.saved_in));
    if (report.was_there)
      lines += fmt::format("{} is there already. Nothing was changed.\n", name);
    else if (report.is_check)
      lines += fmt::format("{} was read on both sides: {}, {}\n", name, files,
                           is_right ? "all equal." : "and these differ:");
    else
      lines += fmt::format("{} {}: {} new or changed{}\n", name, done, files, is_right ? "." : ", but not these:");
    lines += describe_problems(report);
  }
  return lines + fmt::format("{} in {}.\n", bytes_text(transfer.wire_bytes), clock_text(seconds_of(transfer.took)));
}

std::string json_of_transfer(const Transfer& transfer) {
  nlohmann::ordered_json streams = nlohmann::ordered_json::array();
  for (const mirror::Report& report : transfer.reports) {
    std::vector<std::string> problems;
    std::ranges::transform(report.problems, std::back_inserter(problems), as_utf8);
    nlohmann::ordered_json& one = streams.emplace_back();
    one["snapshot"] = as_utf8(report.snapshot);
    one["is_check"] = report.is_check;
    one["was_there"] = report.was_there;
    one["saved_in"] =
        report.saved_in.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(as_utf8(report.saved_in));
    one["files"] = report.file_count;
    one["problem_count"] = report.problem_count;
    one["problems"] = problems;
  }
  nlohmann::ordered_json all;
  all["streams"] = std::move(streams);
  all["bytes"] = transfer.wire_bytes;
  all["seconds"] = seconds_of(transfer.took);
  return print(all);
}

}  // namespace mendfs::mend

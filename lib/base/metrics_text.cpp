#include "base/metrics_text.h"

#include <fmt/core.h>

#include "base/text.h"

namespace mendfs {
namespace {

/// UTF-8, with quotes, backslashes and line ends as the format wants them.
std::string label_value(const std::string& text) {
  std::string value;
  for (const char c : as_utf8(text)) {
    if (c == '\\' || c == '"') value.push_back('\\');
    value.append(c == '\n' ? "\\n" : std::string(1, c));
  }
  return value;
}

}  // namespace

void MetricsText::begin(std::string name, const char* type, const char* help) {
  name_ = std::move(name);
  text_.append(fmt::format("# HELP {} {}\n# TYPE {} {}\n", name_, help, name_, type));
}

void MetricsText::write(const char* ending, double value, const Labels& labels) {
  std::string list;
  for (const auto& [name, content] : labels)
    list.append(fmt::format("{}{}=\"{}\"", list.empty() ? "{" : ",", name, label_value(content)));
  text_.append(fmt::format("{}{}{}{} {}\n", name_, ending, list, list.empty() ? "" : "}", value));
}

void MetricsText::tell(std::string name, const char* type, const char* help, double value) {
  begin(std::move(name), type, help);
  add(value);
}

void MetricsText::tell_jobs(const std::string& prefix, const std::vector<JobStatus>& jobs) {
  begin(prefix + "job_waiting_seconds", "gauge", "For how long a background job has waited: the log says why.");
  for (const JobStatus& job : jobs) add(static_cast<double>(job.waited_seconds), {{"name", job.name}});
}

void MetricsText::tell_calls(const std::string& prefix, const CallTable& calls) {
  begin(prefix + "_duration_seconds", "histogram", "How long calls took here.");
  for (const auto& [name, times] : calls) {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < times.counts.size(); ++i) {
      sum += times.counts[i];
      const bool is_last = i == CallTimes::kSeconds.size();
      write("_bucket", static_cast<double>(sum),
            {{"call", name}, {"le", is_last ? "+Inf" : fmt::format("{}", CallTimes::kSeconds.at(i))}});
    }
    write("_sum", times.seconds, {{"call", name}});
    write("_count", static_cast<double>(sum), {{"call", name}});
  }
  begin(prefix + "_bytes_total", "counter", "Bytes of data that came with calls or went with their answers.");
  for (const auto& [name, times] : calls)
    if (times.bytes > 0) add(static_cast<double>(times.bytes), {{"call", name}});
}

}  // namespace mendfs

// What a program tells of itself at /metrics, in the text format of Prometheus. Pure.
//
//   MetricsText text;
//   text.begin("mendfs_dataserver_blocks", "gauge", "Blocks stored, all copies.");
//   text.add(12, {{"slot", "3"}});
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/call_times.h"
#include "base/job_status.h"

namespace mendfs {

constexpr const char* kMetricsContentType = "text/plain; version=0.0.4; charset=utf-8";

class MetricsText {
 public:
  using Labels = std::vector<std::pair<std::string, std::string>>;

  /// All samples of a metric follow its head.
  void begin(std::string name, const char* type, const char* help);
  void add(double value, const Labels& labels = {}) { write("", value, labels); }
  /// A metric without labels.
  void tell(std::string name, const char* type, const char* help, double value);
  /// Two metrics: <prefix>_duration_seconds, a histogram, and <prefix>_bytes_total, each with the label "call".
  void tell_calls(const std::string& prefix, const CallTable& calls);
  /// One metric: <prefix>job_waiting_seconds, with the label "name".
  void tell_jobs(const std::string& prefix, const std::vector<JobStatus>& jobs);
  std::string take() { return std::move(text_); }

 private:
  void write(const char* ending, double value, const Labels& labels);

  std::string name_;
  std::string text_;
};

}  // namespace mendfs

// What `mend mirror`, `send` and `receive` print. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "env/loop.h"
#include "mirror/base/records.h"

namespace mendfs::mend {

/// Follows the records of streams, and says how far the present one is.
class TransferMeter {
 public:
  void see(const mirror::Record& record, Time now);
  /// `wire_bytes`: all that has been sent and received so far. The line is empty until the first stream has begun.
  std::string line(std::uint64_t wire_bytes, Time now);

 private:
  std::string snapshot_;
  Time begun_at_{};
  std::uint64_t file_count_ = 0;
  std::uint64_t before_file_ = 0;  // bytes of the files that are through
  std::uint64_t file_size_ = 0;
  std::uint64_t in_file_ = 0;
  std::uint64_t skipped_ = 0;  // an earlier run has sent these
  std::optional<std::uint64_t> total_;
  std::uint64_t last_wire_bytes_ = 0;
  Time last_line_at_{};
};

struct Transfer {
  std::vector<mirror::Report> reports;
  std::uint64_t wire_bytes = 0;
  Duration took{};
  bool has_problems() const;
};
/// `done` is what has become of each snapshot, as in "has arrived in /lab".
std::string describe_transfer(const Transfer& transfer, const std::string& done);
std::string describe_problems(const mirror::Report& report);
std::string json_of_transfer(const Transfer& transfer);

}  // namespace mendfs::mend

#include "cli/quantities.h"

#include <catch2/catch.hpp>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace mendfs::cli {
namespace {

using namespace std::chrono_literals;

/// Central European time, by a rule that needs no tzdata.
class InCentralEurope {
 public:
  InCentralEurope() {
    if (const char* zone = std::getenv("TZ")) before_ = zone;
    ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    ::tzset();
  }
  ~InCentralEurope() {
    (void)(before_ ? ::setenv("TZ", before_->c_str(), 1) : ::unsetenv("TZ"));
    ::tzset();
  }

 private:
  std::optional<std::string> before_;
};

TEST_CASE("counts are read as people type them", "[cli]") {
  const std::vector<std::pair<std::string, std::uint64_t>> counts{
      {"030", 30},       {"0", 0},
      {"100k", 100'000}, {"1.1 K", 1100},
      {"2M", 2'000'000}, {"1,000,000", 1000000},
      {".5k", 500},      {"18446744073709551615", UINT64_MAX}};
  for (const auto& [text, count] : counts) CHECK(parse_count(text).value() == count);
  for (const char* wrong :
       {"", "k", ".k", "-1", "1.5", "1.000", "1,5", "1,5k", "1.0001k", "0x10", "1e3", "5kk", "99999999999G"}) {
    CAPTURE(wrong);
    CHECK(parse_count(wrong).code() == ErrorCode::InvalidArgument);
  }
}

TEST_CASE("durations are read as people type them", "[cli]") {
  const std::vector<std::pair<std::string, std::chrono::seconds>> durations{
      {"30 days", 720h}, {"30D", 720h},    {"030d", 720h},         {"90min", 90min},    {"6m", 6min}, {"1y", 365 * 24h},
      {"1.1h", 66min},   {"1h30m", 90min}, {"1 week 1 day", 192h}, {"2 Months", 1440h}, {"0", 0s}};
  for (const auto& [text, duration] : durations) CHECK(parse_duration(text).value() == duration);
  for (const char* wrong :
       {"", "30", "d", "-1d", "1,5h", "1h 30", "1h 0", "6M", "5ms", "inf", "1e9s", "999y", "0.00001s"}) {
    CAPTURE(wrong);
    CHECK(parse_duration(wrong).code() == ErrorCode::InvalidArgument);
  }
}

TEST_CASE("an option with a unit of its own takes other units too", "[cli]") {
  CHECK(parse_duration_in("14", 24h).value() == 14);
  CHECK(parse_duration_in("2w", 24h).value() == 14);
  CHECK(parse_duration_in("90s", 1min).error().message == "'90s' is not a whole number of minutes");
  for (const char* size : {"4096", "4k", "4KB", "4 KiB"}) CHECK(parse_binary_size(size).value() == 4096);
}

TEST_CASE_METHOD(InCentralEurope, "ISO dates are read, and those that do not exist are refused", "[cli]") {
  constexpr std::int64_t kNoon = 1'799'146'800;  // 2027-01-05 11:00:00 UTC
  for (const char* text : {"2027-01-05 12:00:00", "2027-01-05T12:00:00", "2027-01-05 12:00", "2027-01-05T11:00:00.250Z",
                           "2027-01-05T06:00-05:00", "2027-01-05 11:00:00 UTC", "2027-01-05 12:00:00 +0100"}) {
    CAPTURE(text);
    CHECK(parse_date_time(text).value() == kNoon);
  }
  CHECK(parse_date_time("2027-01-05").value() == kNoon - 43'200);
  CHECK(parse_date_time("2027-07-05 13:00").value() == parse_date_time("2027-07-05T11:00Z").value());
  for (const char* wrong : {"", "noon", "05/01/2027", "27-01-05", "2027-02-30 12:00:00", "2027-02-29T00:00Z",
                            "2027-01-05 12:00 pm", "2027-03-28 02:30", "2027-10-31 02:30"}) {
    CAPTURE(wrong);
    CHECK(parse_date_time(wrong).code() == ErrorCode::InvalidArgument);
  }
}

}  // namespace
}  // namespace mendfs::cli

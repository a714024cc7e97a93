#include <catch2/catch.hpp>

#include "mend/files/hold_period.h"
#include "mend/sites/other_site.h"
#include "mend/sites/timer.h"
#include "mend/sites/transfer_text.h"
#include "mirror/base/paths.h"

namespace mendfs::mend {

TEST_CASE("a host stands before a colon that no slash precedes") {
  const auto [text, host, path] = GENERATE(table<std::string, std::string, std::string>({
      {"/lab", "", "/lab"},
      {"/a:b", "", "/a:b"},
      {"./a:b", "", "./a:b"},
      {"/a[1]:b", "", "/a[1]:b"},
      {"site2:/a:b [c]", "site2", "/a:b [c]"},
      {"backup@site2:/", "backup@site2", "/"},
      {"backup@[fd00::2]:/lab", "backup@fd00::2", "/lab"},
  }));
  const Result<SitePath> found = parse_site_path(text);
  REQUIRE(found.ok());
  CHECK(std::pair(found->host, found->path) == std::pair(host, path));
}

TEST_CASE("a host that ssh or a shell could take for more is refused") {
  for (const char* text : {":/lab", "-oX=y:/lab", "a b:/lab", "$(x):/lab", "a;b:/lab", "site2:lab", "site2:"})
    CHECK_FALSE(parse_site_path(text).ok());
}

TEST_CASE("each word of a timer's command stays one word") {
  const TimerUnits units =
      make_timer_units("/a", "b:/c", {"/usr/bin/mend", "/a \"%n\" $X\n\\"}, std::chrono::minutes(15));
  CHECK_THAT(units.service, Catch::EndsWith("\nExecStart=\"/usr/bin/mend\" \"/a \\x22%%n\\x22 $$X\\x0a\\x5c\"\n"));
  CHECK_THAT(units.timer, Catch::Contains("\nOnUnitActiveSec=900\n"));
  CHECK_FALSE(units.name.starts_with("mendfs-"));
  CHECK(units.name != make_timer_units("b:/c", "/a", {}, {}).name);
}

TEST_CASE("two timers are of one mirror if only the spelling of their paths differs") {
  const auto service = [](const std::string& source, const std::string& target) {
    return make_timer_units(source, target, {"mend", "mirror", "--", source, target}, std::chrono::hours(1)).service;
  };
  const std::string installed = service("site1:/l\"ab", "/copy");
  CHECK(is_same_mirror(installed, service("site1:/l\"ab/", "//copy/.")));
  CHECK_FALSE(is_same_mirror(installed, service("site2:/l\"ab", "/copy")));
  CHECK_FALSE(is_same_mirror(installed, service("site1:/l\"ab", "/copy/2")));
  CHECK_FALSE(is_same_mirror(installed, service("/copy", "site1:/l\"ab")));
  CHECK_FALSE(is_same_mirror(installed, "[Service]\nExecStart=/bin/true\n"));
}

TEST_CASE("a hold must last until the next snapshot") {
  constexpr std::int64_t kHour = 3'600'000'000'000;
  CHECK(check_hold_lasts(0, kHour).ok());
  CHECK(check_hold_lasts(kHour, kHour).ok());
  CHECK_FALSE(check_hold_lasts(kHour - 1, kHour).ok());
  CHECK(check_hold_lasts(protocol::Schedule{1, 1, 1, kHour}).ok());
  CHECK_FALSE(check_hold_lasts(protocol::Schedule{0, 1, 1, 23 * kHour}).ok());
  CHECK_FALSE(check_hold_lasts(protocol::Schedule{0, 0, 1, 167 * kHour}).ok());
}

TEST_CASE("there is no progress line before the other site has answered") {
  TransferMeter meter;
  meter.see(mirror::Offer(), Time());
  CHECK(meter.line(100, Time()).empty());
  mirror::Head head;
  head.name = "monday";
  meter.see(head, Time());
  CHECK_THAT(meter.line(200, Time()), Catch::StartsWith("monday"));
}

TEST_CASE("a set of paths that gets too large keeps their folders") {
  mirror::PathSet set;
  set.add("/kept/one");
  for (int i = 0; i < 10'000; ++i) set.add("/deep/many/" + std::to_string(i));
  CHECK(set.paths() == std::vector<std::string>{"/deep/many", "/kept/one"});
  CHECK(set.contains("/deep/many/7"));
  CHECK(set.has_below("/deep"));
  for (const char* path : {"/deep", "/deep/many2", "/kept/two", ""}) CHECK_FALSE(set.contains(path));
}

}  // namespace mendfs::mend

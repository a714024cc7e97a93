#include "metaserver/health/hosts.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {
namespace {

/// Dataserver i is on hosts[i]. Each range wants as many copies as it has holders.
Health placed_on(const std::vector<std::string>& hosts, const std::vector<std::vector<Slot>>& ranges) {
  Health health;
  for (Slot slot = 0; slot < hosts.size(); ++slot) health.dataservers.push_back({.slot = slot, .host = hosts[slot]});
  for (const std::vector<Slot>& holders : ranges) {
    const auto count = static_cast<std::uint32_t>(holders.size());
    health.ranges.push_back({.holders = holders, .wanted = count, .write_min = count, .complete = count});
  }
  return health;
}

TEST_CASE("copies that share a host are not well where another host has none", "[verdict]") {
  CHECK(judge(placed_on({"a", "a", "b"}, {{0, 2}, {2, 1}})).findings.empty());
  Health health = placed_on({"a", "a", "b"}, {{0, 1}, {1, 2}});
  CHECK(judge(health).headline() == "Copies of some blocks share a host");
  CHECK_THAT(judge(health).findings.at(0).advice, Catch::Contains("(a)"));
  CHECK(count_sharing_a_host(health) == 1);
  SECTION("a holder more than wanted, while a copy moves, is no trouble") {
    health.ranges[0].holders.push_back(2);
    CHECK(judge(health).findings.empty());
  }
  SECTION("hosts that are not known are not taken for one") {
    CHECK(judge(placed_on({"", "", "a", "b"}, {{0, 1}})).findings.empty());
  }
}

TEST_CASE("too few hosts are a note", "[verdict]") {
  const Verdict one = judge(placed_on({"a", "a"}, {{0, 1}}));
  CHECK(one.is_well());
  CHECK(one.findings.at(0).title == "All dataservers are on one host, a");
  const Verdict two = judge(placed_on({"a", "a", "a", "b"}, {{0, 1, 3}}));
  CHECK(two.is_well());
  CHECK(two.findings.at(0).title == "Some folders have more copies than there are hosts");
  CHECK_FALSE(judge(placed_on({"a", "a", "a", "b"}, {{0, 1, 2}})).is_well());
}

TEST_CASE("a host without which no metaserver can take over is a note", "[verdict]") {
  Health health = placed_on({"a", "a", "a", "b", "c"}, {{0, 3}});
  health.metaservers.resize(3);
  CHECK(judge(health).is_well());
  CHECK(judge(health).findings.at(0).title == "Host a has more than half of the dataservers");
  health.dataservers.push_back({.slot = 5, .host = "b"});
  CHECK(judge(health).findings.empty());
}

TEST_CASE("hosts with one boot id are a note", "[verdict]") {
  Health health = placed_on({"a", "b", "c"}, {{0, 1}});
  health.dataservers[0].boot = health.dataservers[2].boot = "1";
  health.dataservers[1].boot = "2";
  CHECK(judge(health).is_well());
  CHECK_THAT(judge(health).findings.at(0).advice, Catch::Contains("boot id (a, c)"));
}

TEST_CASE("blocks in volatile stores alone are not well where there are disks", "[verdict]") {
  Health health = placed_on({"a", "b", "c"}, {{0, 1}});
  health.dataservers[0].is_volatile = true;
  CHECK(judge(health).findings.empty());
  health.dataservers[1].is_volatile = true;
  CHECK(judge(health).headline() == "Some blocks are only in volatile stores");
  health.dataservers[2].is_volatile = true;
  CHECK(judge(health).is_well());
  CHECK(judge(health).findings.size() == 1);
}

TEST_CASE("a host that is away is one finding", "[verdict]") {
  Health health = placed_on({"a", "a", "b"}, {{1, 2}});
  health.dataservers[0].answers = false;
  CHECK(judge(health).headline() == "Dataserver 0 does not answer");
  health.dataservers[1].answers = false;
  const Verdict verdict = judge(health);
  REQUIRE(verdict.findings.size() == 1);
  CHECK(verdict.headline() == "Host a does not answer");
  CHECK_THAT(verdict.findings[0].advice,
             Catch::Contains("dataservers 0, 1") && Catch::Contains("Writes to its blocks wait"));
}

TEST_CASE("writes wait if the copies that are left are on too few hosts", "[verdict]") {
  Health health = placed_on({"a", "a", "b"}, {{0, 1, 2}});
  health.ranges[0].write_min = 2;
  health.dataservers[2].answers = false;
  CHECK_THAT(judge(health).findings.at(0).advice, Catch::Contains("Writes to its blocks wait"));
  std::swap(health.dataservers[0].answers, health.dataservers[2].answers);
  CHECK_THAT(judge(health).findings.at(0).advice, Catch::Contains("Reads and writes go on"));
}

TEST_CASE("machines with one host name get names of their own", "[verdict]") {
  const std::vector<Location> locations{{"lab", "0123456789"}, {"lab", "abcdefabc1"}, {"lab", "abcdefabc2"},
                                        {"h1", "77"},          {"h1", "77"},          {}};
  CHECK(host_names(locations) ==
        std::vector<std::string>{"lab/01234567", "lab/abcdefabc1", "lab/abcdefabc2", "h1", "h1", ""});
}

}  // namespace
}  // namespace mendfs::metaserver

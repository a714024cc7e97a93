#include "metaserver/health/verdict.h"

#include <algorithm>
#include <catch2/catch.hpp>

namespace mendfs::metaserver {
namespace {

using Catch::Contains;

/// Dataserver 0 has left. Each range is on two of the others.
struct WellCluster {
  Health health;

  WellCluster() {
    for (Slot slot = 1; slot <= 3; ++slot) {
      health.dataservers.push_back({.slot = slot,
                                    .address = "d" + std::to_string(slot) + ":1",
                                    .total_bytes = 1u << 30,
                                    .free_bytes = 1u << 29});
      health.ranges.push_back({.holders = {slot, slot % 3 + 1}, .wanted = 2, .write_min = 2, .complete = 2});
    }
    health.metaservers = {{.address = "m0:1"}, {.address = "m1:1"}, {.address = "m2:1"}};
    health.free_bytes = 1u << 30;
  }
  Health::Dataserver& server(Slot slot) { return health.dataservers[slot - 1]; }
  void lose(Slot slot) {
    server(slot).answers = false;
    for (Health::Copies& range : health.ranges)
      if (range.holders[0] == slot || range.holders[1] == slot) --range.complete;
  }
  /// Of a verdict that must say no.
  Finding worst() const {
    const Verdict verdict = judge(health);
    REQUIRE_FALSE(verdict.is_well());
    CHECK(verdict.headline() == verdict.findings.front().title);
    return verdict.findings.front();
  }
};

TEST_CASE_METHOD(WellCluster, "the way back from a restore is a note, which tells of a disk that runs short",
                 "[verdict]") {
  health.restore_hours_left = 7 * 24;
  REQUIRE(judge(health).is_well());
  // The same note follows `mend meta recover`, which cannot be undone.
  CHECK_THAT(judge(health).findings.at(0).title, Contains("recovery") && !Contains("undone"));
  CHECK_THAT(judge(health).findings.at(0).advice, Contains("For 7 days more") && !Contains("runs short"));
  server(2).free_bytes = server(2).total_bytes / 7;
  CHECK_THAT(judge(health).findings.at(0).advice, Contains("runs short") && Contains("mend checkpoint accept"));
  server(2).free_bytes = 0;
  CHECK_THAT(judge(health).findings.at(0).advice, Contains("mend checkpoint accept") && !Contains("Delete files"));
}

TEST_CASE_METHOD(WellCluster, "all is well after a drain, and before the first mount", "[verdict]") {
  CHECK(judge(health).findings.empty());
  CHECK(judge(health).headline() == "All is well");
  CHECK(judge(Health()).is_well());
  CHECK(judge(Health()).findings.at(0).title == "There are no dataservers yet");
}

TEST_CASE_METHOD(WellCluster, "a drain without space does not count as work that ends by itself", "[verdict]") {
  server(1).is_leaving = true;
  CHECK(worst().level == Finding::Level::Busy);
  health.space_missing = 3u << 20;
  CHECK(worst().level == Finding::Level::Warn);
  CHECK_THAT(worst().advice, Contains("3 MiB are missing"));
}

TEST_CASE_METHOD(WellCluster, "a dataserver that is away is named by its number, with what follows", "[verdict]") {
  lose(3);
  CHECK(worst().title == "Dataserver 3 does not answer");
  CHECK_THAT(worst().advice, Contains("d3:1") && Contains("Files stay readable. Writes"));
  for (Health::Copies& range : health.ranges) range.write_min = 1;
  CHECK_THAT(worst().advice, Contains("Reads and writes go on"));
  lose(2);
  CHECK_THAT(worst().advice, Contains("with its disk") && Contains("some files cannot be read"));
  server(2).is_taken_out = true;
  CHECK(worst().title == "Dataserver 2 was taken out");
}

TEST_CASE_METHOD(WellCluster, "nobody is told to restart or replace a dataserver that is starting", "[verdict]") {
  lose(2);
  lose(3);
  server(1).host = "a";
  server(2).host = server(3).host = "b";
  CHECK(worst().title == "Host b does not answer");
  server(2).is_starting = true;
  CHECK(worst().title == "Dataserver 2 is starting");
  CHECK_THAT(worst().advice, Contains("Wait") && !Contains("replace"));
}

TEST_CASE_METHOD(WellCluster, "two disks in each other's place are no dead host", "[verdict]") {
  lose(2);
  lose(3);
  server(1).host = "a";
  server(2).host = server(3).host = "b";
  server(2).refusal = "this is dataserver 3, not 2";
  server(2).directory = "/disk/a";
  server(2).unit = "mendfs-dataserver@2222";
  CHECK_THAT(worst().title, Contains("Dataserver 2 runs with the wrong disk"));
  CHECK_THAT(worst().advice, Contains("(/disk/a, unit mendfs-dataserver@2222)") && Contains("3, not 2"));
}

TEST_CASE_METHOD(WellCluster, "a dead host is given up in the way in which it was set up", "[verdict]") {
  server(1).host = server(2).host = "a";
  server(3).host = "b";
  lose(3);
  CHECK_THAT(worst().advice, Contains("mend server replace"));
  health.is_set_up_by_join = true;
  CHECK_THAT(worst().advice, Contains("`mend host remove b`"));
  health.dataservers.push_back({.slot = 4, .answers = false, .host = "b"});
  CHECK_THAT(worst().advice, Contains("`mend host remove b`") && Contains("reinstalled"));
  health.is_set_up_by_join = false;
  CHECK_THAT(worst().advice, Contains("`mend server drain b`"));
}

TEST_CASE_METHOD(WellCluster, "a host whose metaserver answers is not given up for its only disk", "[verdict]") {
  server(1).host = server(2).host = "a";
  server(3).host = "b";
  server(3).address = "b:2222";
  health.metaservers.back().address = "b:1111";
  health.is_set_up_by_join = true;
  lose(3);
  CHECK_THAT(worst().advice,
             Contains("restart the service") && !Contains("server replace") && !Contains("host remove"));
  server(1).free_bytes = 0;
  CHECK(std::ranges::any_of(judge(health).findings,
                            [](const Finding& one) { return one.advice.ends_with("add a disk with `mend join`."); }));
}

TEST_CASE_METHOD(WellCluster, "a snapshot that cannot be read is not taken for no mirror", "[verdict]") {
  health.unreadable_snapshots = 1;
  CHECK_THAT(judge(health).findings.at(0).advice, Contains("a mirror may be late without a warning"));
}

TEST_CASE_METHOD(WellCluster, "too few metaservers for three hosts are a note", "[verdict]") {
  for (Slot slot = 1; slot <= 3; ++slot) server(slot).host = std::to_string(slot);
  CHECK(judge(health).findings.empty());
  health.metaservers.pop_back();
  CHECK(judge(health).findings.at(0).title == "There are only two metaservers");
  health.metaservers.pop_back();
  CHECK(judge(health).findings.at(0).title == "3 hosts have only one metaserver");
  CHECK(judge(health).is_well());
}

TEST_CASE_METHOD(WellCluster, "an old rescue copy is a warning that holds up no upgrade", "[verdict]") {
  health.rescue.emplace().behind_seconds = 599;
  CHECK(judge(health).findings.empty());
  health.rescue->behind_seconds = 600;
  CHECK(worst().title == "No dataserver has a current metadata backup");
  answers::Verdict told;
  told.findings.push_back({"warn", worst().about, worst().title, ""});
  CHECK(why_not_to_restart(told).empty());
  told.findings.push_back({"busy", "dataservers", "Dataserver 1 is rebuilding", ""});
  CHECK(why_not_to_restart(told) == "Dataserver 1 is rebuilding");
}

TEST_CASE_METHOD(WellCluster, "files that cannot be read come before all else", "[verdict]") {
  health.unreadable_files = 1;
  CHECK(worst().title == "1 file cannot be read");
  health.unreadable_files = 7;
  lose(1);
  CHECK(worst().title == "7 files cannot be read");
}

TEST_CASE_METHOD(WellCluster, "files that could not be checked are not taken for well", "[verdict]") {
  health.unchecked = "dataserver 2 does not say";
  CHECK_THAT(worst().advice, Contains("dataserver 2 does not say"));
}

TEST_CASE_METHOD(WellCluster, "a full disk is not well, and one that other programs have nearly filled is a note",
                 "[verdict]") {
  server(2).free_bytes = 50u << 20;
  CHECK(judge(health).is_well());
  CHECK(judge(health).findings.at(0).title == "The disk of dataserver 2 is 95 % full");
  server(2).free_bytes = 7u << 20;
  CHECK(worst().title == "The disk of dataserver 2 is full");
  // Moves may leave so little on a small disk, which takes writes all the same.
  server(2).total_bytes = 150u << 20;
  CHECK(judge(health).is_well());
  health.free_bytes = 0;
  CHECK(worst().title == "The disk of the metaserver that leads is full");
}

TEST_CASE_METHOD(WellCluster, "90 % full is a warning that holds up no upgrade", "[verdict]") {
  double& share = GENERATE(false, true) ? health.live_share : server(2).live_share;
  share = 0.89;
  CHECK(judge(health).findings.empty());
  share = 0.905;
  CHECK_THAT(worst().title, Contains("is 90 % full"));
  answers::Verdict told;
  told.findings.push_back({name_of(worst().level), worst().about, worst().title, ""});
  CHECK(why_not_to_restart(told).empty());
}

TEST_CASE_METHOD(WellCluster, "a disk that the trash has filled is well", "[verdict]") {
  server(2).free_bytes = 0;
  server(2).trash_bytes = server(2).total_bytes / 2;
  CHECK(judge(health).findings.empty());
  CHECK(count_nearly_full(health) == 0);
  server(2).trash_bytes = server(2).total_bytes / 20;
  CHECK(count_nearly_full(health) == 1);
}

TEST_CASE_METHOD(WellCluster, "the advice for a full filesystem names the orphans that take its space", "[verdict]") {
  health.live_share = 0.95;
  CHECK_THAT(worst().advice, !Contains("lost+found"));
  health.held_by_orphans = 5u << 20;
  CHECK_THAT(worst().advice, Contains("up to 5 MiB") && Contains("mend trash empty /lost+found"));
}

TEST_CASE_METHOD(WellCluster, "the status does not promise writes while a disk is full", "[verdict]") {
  for (Health::Copies& range : health.ranges) range.write_min = 1;
  lose(3);
  server(2).free_bytes = 0;
  for (const Finding& finding : judge(health).findings) CHECK_THAT(finding.advice, !Contains("writes go on"));
}

TEST_CASE_METHOD(WellCluster, "a repair that waits says for what", "[verdict]") {
  health.ranges[0].complete = 1;
  health.is_repair_at_limit = true;
  CHECK_THAT(worst().advice, Contains("The repair waits") && Contains("80 %"));
  health.repair_lacks_room = true;
  CHECK_THAT(worst().advice, Contains("The repair waits for space"));
}

TEST_CASE_METHOD(WellCluster, "copies that lack are not well, although all servers answer", "[verdict]") {
  health.ranges[0].complete = 1;
  CHECK(worst().title == "Some blocks have fewer copies than they should");
  server(1).is_filling = true;
  CHECK(worst().title == "Dataserver 1 is rebuilding");
  health.ranges[0].has_no_source = true;
  CHECK_THAT(worst().advice, Contains("mend declare-lost"));
}

TEST_CASE_METHOD(WellCluster, "writes that wait for long are not well", "[verdict]") {
  server(1).writes_blocked = 3;
  server(1).blocked_on = 2;
  server(1).blocked_ms = 1500;
  CHECK(judge(health).is_well());
  server(1).blocked_ms = 10'000;
  CHECK(worst().title == "Writes at dataserver 1 wait for dataserver 2");
}

TEST_CASE_METHOD(WellCluster, "outdated metadata is named first, and nobody is told to delete files", "[verdict]") {
  health.unreadable_files = 134;
  CHECK_THAT(worst().advice, Contains("delete the files"));
  health.read_only = "metadata older than data";
  CHECK(worst().title == "Nothing can be changed");
  for (const auto& finding : judge(health).findings) CHECK_THAT(finding.advice, !Contains("delete the files"));
}

TEST_CASE_METHOD(WellCluster, "each trouble of the metaservers is named", "[verdict]") {
  health.metaservers[2].votes = false;
  CHECK(worst().title == "The metaserver at m2:1 is catching up");
  health.metaservers[2] = {.address = "m2:1", .answers = false};
  CHECK(worst().title == "The metaserver at m2:1 does not answer");
  CHECK_THAT(worst().advice, Contains("If one more metaserver fails"));
  health.metaservers[2].is_replaced = true;
  CHECK_THAT(worst().advice, Contains("mend meta add m2:1"));
  health.read_only = "metadata older than data";
  CHECK(worst().title == "Nothing can be changed");
}

}  // namespace
}  // namespace mendfs::metaserver

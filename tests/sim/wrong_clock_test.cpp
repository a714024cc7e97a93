// No wrong wall clock deletes anything, and what is old still goes.
#include <fmt/core.h>

#include "tests/sim/undo_lab.h"

namespace mendfs::sim::wrong_clock_test {
namespace {

using undo_test::Paths;

constexpr Duration kYear = 365 * 24h;

struct ClockLab : undo_test::Lab {
  explicit ClockLab(std::size_t member_count = 1) : Lab({{}, {}}, member_count) {}

  /// All servers have one clock, as on a single host.
  void set_clock(Duration skew) {
    for (std::size_t member = 0; member < cluster.member_count(); ++member)
      cluster.meta(member).loop().set_clock_skew(skew);
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).loop().set_clock_skew(skew);
  }
  void restart_leader() {
    for (std::size_t member = 0; member < cluster.member_count(); ++member)
      if (cluster.meta_host(member)->serving()) cluster.start(cluster.meta(member));
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }
  void delete_one(const std::string& path) {
    file(path, "bytes");
    remove(path);
  }
  std::uint64_t log_index() { return rpc::number(*call("ring.status").get<rpc::Struct>(), "index"); }
  std::vector<protocol::SnapshotInfo> snapshots() { return ask(folder_op::ListSnapshots{}, "/lab")->snapshots; }
};

TEST_CASE("a wrong clock takes nothing from the trash before its time", "[clock]") {
  ClockLab lab;
  lab.keep_for(30s);
  // The leader has run for longer than the trash keeps.
  lab.world.run_for(35s);
  const bool was_behind = GENERATE(false, true);
  lab.set_clock(was_behind ? -kYear : 0s);
  lab.folder("/lab/d");
  lab.file("/lab/d/f", "bytes");
  lab.remove("/lab/d");
  lab.set_clock(was_behind ? 0s : kYear);
  lab.world.run_for(28s);
  CHECK(lab.trash() == Paths{"/lab/d", "/lab/d/f"});
  lab.world.run_for(4s);
  CHECK(lab.trash().empty());
}

TEST_CASE_METHOD(ClockLab, "nothing leaves the trash by the running time alone", "[clock]") {
  keep_for(5s);
  delete_one("/lab/f");
  set_clock(-kYear);
  world.run_for(10s);
  CHECK(trash() == Paths{"/lab/f"});
  set_clock(0s);
  world.run_for(1s);
  CHECK(trash().empty());
}

TEST_CASE_METHOD(ClockLab, "a folder that a clock keeps longer in the trash keeps those above it", "[clock]") {
  keep_for(5s);
  folder("/lab/above");
  folder("/lab/above/d");
  folder("/lab/above/beside");
  delete_one("/lab/above/d/f");
  set_clock(-100s);
  remove("/lab/above/d");
  set_clock(0s);
  remove("/lab/above");
  world.run_for(100s);
  CHECK(trash() == Paths{"/lab/above", "/lab/above/d"});
  world.run_for(10s);
  CHECK(trash().empty());
}

TEST_CASE("the running time adds up over restarts and leaders", "[clock]") {
  ClockLab lab(GENERATE(1U, 3U));
  lab.keep_for(40s);
  lab.delete_one("/lab/f");
  lab.set_clock(kYear);
  const Time deleted = lab.world.now();
  for (int day = 0; day < 6 && !lab.trash().empty(); ++day) {
    lab.restart_leader();
    lab.world.run_for(18s);
    if (lab.world.now() < deleted + 40s) CHECK(lab.trash() == Paths{"/lab/f"});
  }
  CHECK(lab.trash().empty());
}

TEST_CASE_METHOD(ClockLab, "entries that wait for the running time hold up no others, and cost no log", "[clock]") {
  keep_for(1h);
  folder("/lab/long");
  for (int i = 0; i < 130; ++i) file(fmt::format("/lab/long/{}", i), "");
  remove("/lab/long");
  set_clock(kYear);
  keep_for(3s);
  delete_one("/lab/short");
  world.run_for(5s);
  CHECK(trash().size() == 131);
  world.run_for(15s);
  const std::uint64_t index = log_index();
  world.run_for(30s);
  CHECK(log_index() <= index + 1);
}

TEST_CASE("a clock that jumps pushes no scheduled snapshot out", "[clock]") {
  ClockLab lab;
  // The simulation begins at a full hour. This one ends in 30 s.
  const Duration skew = 1h - 30s - lab.world.now();
  lab.set_clock(skew);
  protocol::FolderRequest request = folder_request(folder_op::ScheduleSnapshots{{.hourly = 1}}, "/lab");
  lab.done(lab.files->ask_folder(request));
  const std::string first = lab.snapshots().at(0).name;
  lab.set_clock(skew + GENERATE(kYear, -kYear) - 30min);
  lab.world.run_for(25s);
  REQUIRE(lab.snapshots().size() == 2);
  lab.world.run_for(10s);
  REQUIRE(lab.snapshots().size() == 1);
  CHECK(lab.snapshots().at(0).name != first);
}

}  // namespace
}  // namespace mendfs::sim::wrong_clock_test

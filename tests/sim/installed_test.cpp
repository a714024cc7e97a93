// The seeds that begin as installed clusters, and their invariants.
#include "tests/sim/cluster/installed.h"

#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/seeds/routine_drill.h"
#include "tests/sim/seeds/shape.h"

namespace mendfs::sim {
namespace {

std::vector<Cluster::Seat> two_disks_on_each_of(std::size_t host_count) {
  std::vector<Cluster::Seat> seats;
  for (std::size_t i = 0; i < 2 * host_count; ++i) seats.push_back({i / 2, 2 << 20});
  return seats;
}

struct InstalledLab {
  explicit InstalledLab(std::size_t host_count = 3)
      : settings(installed_settings(host_count)),
        cluster(world, two_disks_on_each_of(host_count), settings.member_count, settings.redundancy),
        machine(cluster.new_client()),
        drill(cluster) {
    cluster.found_on_first_host();
    cluster.start_all();
    filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
    REQUIRE(run(world, install(machine.env(), cluster, *filesystem)) == "");
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, kSettlesWithin));
    REQUIRE(drill.prepare() == "");
  }

  const InstalledSettings settings;
  SimWorld world;
  Cluster cluster;
  SimProcess& machine;
  std::unique_ptr<client::Filesystem> filesystem;
  RoutineDrill drill;
};

}  // namespace

TEST_CASE("half of the seeds are installed clusters, most with three hosts of two disks", "[installed]") {
  std::size_t installed = 0;
  std::size_t usual = 0;
  std::set<std::size_t> host_counts;
  std::set<std::uint64_t> percents;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Shape shape = shape_of(seed);
    if (!shape.is_installed) continue;
    ++installed;
    usual += shape.host_count() == 3 && shape.seats.size() == 6 ? 1U : 0U;
    host_counts.insert(shape.host_count());
    percents.insert(shape.full_percent);
  }
  CHECK(installed == 100);
  CHECK(usual > 50);
  CHECK(host_counts == std::set<std::size_t>{1, 2, 3, 4, 5});
  CHECK((*percents.begin() == 50 && *percents.rbegin() == 95));
}

TEST_CASE("new files of an installed cluster have the settings of mend init and mend join", "[installed]") {
  InstalledLab lab(GENERATE(as<std::size_t>{}, 1, 2, 3, 4));
  const Result<protocol::Attributes> file = run(lab.world, find_path(*lab.filesystem, "/lab/1001/0"));
  REQUIRE(file.ok());
  CHECK(file->layout.copy_count == lab.settings.redundancy.copy_count);
  CHECK(lab.cluster.lists().find(range_of(0, file->layout))->write_min == lab.settings.redundancy.write_min);
  CHECK(file->layout.block_size == lab.settings.block_size);
  CHECK(file->layout.stripe_size() == lab.settings.stripe_size);
  CHECK(file->inherited.audit == lab.settings.audit);
  const auto root = run(lab.world, lab.filesystem->ask_folder(folder_request(folder_op::Measure{})));
  REQUIRE(root.ok());
  CHECK(root->trash == lab.settings.trash.count());
}

TEST_CASE("a user who lowers a colleague's protection is found", "[installed]") {
  InstalledLab lab;
  CHECK(lab.drill.meddle(RoutineDrill::kAdministrator + 1) == "");
  CHECK_THAT(lab.drill.meddle(RoutineDrill::kAdministrator), Catch::Contains("0 s with 0 entries, 0 snapshots"));
}

TEST_CASE("a user whose moves lower a colleague's copies is found", "[installed]") {
  InstalledLab lab;
  CHECK(lab.drill.move_files(RoutineDrill::kAdministrator + 1) == "");
  CHECK(lab.drill.checked().contains("files moved into a folder with one copy"));
  CHECK_THAT(lab.drill.move_files(RoutineDrill::kAdministrator), Catch::Contains("has lowered the copies of /file"));
}

TEST_CASE("a reboot that deletes from the trash is found", "[installed]") {
  InstalledLab lab;
  REQUIRE(lab.drill.delete_files() == "");
  CHECK(lab.drill.restart(lab.cluster.hosts(), RoutineDrill::Restart::PowerCut, 10s) == "");
  CHECK(lab.drill.checked().contains("files in the trash across a reboot"));
  lab.cluster.limit_trash(8);
  CHECK_THAT(lab.drill.restart(lab.cluster.hosts(), RoutineDrill::Restart::PowerCut, 10s),
             Catch::Contains("a reboot has deleted /lab/"));
}

TEST_CASE("a write that fails while the status says that writes go on is found", "[installed]") {
  const bool loses_space = GENERATE(false, true);
  InstalledLab lab;
  REQUIRE(lab.drill.switch_off(2, 10s) == "");
  for (Slot slot = 0; loses_space && slot < lab.cluster.slot_count(); ++slot) {
    SimDisk& disk = lab.cluster.data(slot).disk();
    disk.set_capacity(disk.capacity() - disk.space()->free_bytes + 2 * lab.cluster.seat(slot).reserve_size());
  }
  const std::string wrong = lab.drill.write_what_fits();
  CAPTURE(wrong);
  CHECK((loses_space ? wrong.find("but a write fails") != std::string::npos : wrong.empty()));
  CHECK(lab.drill.checked().contains("files written while a host is offline"));
}

TEST_CASE("no write is expected while the status says that writes wait", "[installed]") {
  InstalledLab lab(2);
  REQUIRE(lab.drill.switch_off(GENERATE(as<std::size_t>{}, 0, 1), 10s) == "");
  CHECK(lab.drill.write_what_fits() == "");
  CHECK(lab.drill.checked().empty());
}

}  // namespace mendfs::sim

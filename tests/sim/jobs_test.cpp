#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "answers/census.h"
#include "answers/cluster_status.h"
#include "metaserver/api/metrics.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/frozen_files.h"

namespace mendfs::sim::jobs_test {
namespace {

struct WaitingJobs : FrozenFiles {
  answers::ClusterStatus health() { return *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {})); }
  /// What `mend status` says of the job.
  std::string note_on(const std::string& job) {
    const answers::ClusterStatus status = health();
    for (const answers::Finding& finding : status.verdict->findings)
      if (finding.title.starts_with("The job `" + job + "`")) return finding.advice;
    return {};
  }
  void check_that_none_waits() {
    world.run_for(60s);
    const answers::ClusterStatus status = health();
    CHECK(status.jobs->size() >= 15);
    for (const JobStatus& job : *status.jobs) CHECK(job.waits_for.empty());
  }
};

}  // namespace

TEST_CASE_METHOD(WaitingJobs, "the status says at once why a snapshot is pending", "[jobs]") {
  const bool is_open = GENERATE(false, true);
  if (is_open) (void)open(*filesystem, "base", true);
  cluster.data(0).loop().set_paused(true);
  if (is_open) world.run_for(10s);
  if (!is_open) cluster.data(1).loop().set_paused(true);
  REQUIRE_FALSE(take("monday"));
  CHECK_THAT(note_on("snapshots"), Catch::Contains(is_open ? "open for writing" : "dataserver"));
  const std::string metric = "mendfs_metaserver_job_waiting_seconds{name=\"snapshots\"} ";
  CHECK_THAT(metaserver::write_metrics(health(), {}), Catch::Contains(metric) && !Catch::Contains(metric + "0"));
  for (Slot slot = 0; slot < 2; ++slot) cluster.data(slot).loop().set_paused(false);
  check_that_none_waits();
}

TEST_CASE_METHOD(WaitingJobs, "the status says why a merge waits", "[jobs]") {
  clone("base", "clone");
  change("base", 10, "new");
  const client::HandleId handle = open(*filesystem, "base", true);
  remove("clone");
  world.run_for(20s);
  CHECK(note_on("merges").empty());
  cluster.data(2).kill();
  world.run_for(5s);
  filesystem->release(handle);
  world.run_for(60s);
  CHECK_THAT(note_on("merges"), Catch::Contains("dataserver 2 does not answer"));
  cluster.start_all();
  check_that_none_waits();
}

TEST_CASE_METHOD(WaitingJobs, "the status says for which dataserver a fence waits", "[jobs]") {
  // The mount vanishes, and its lease ends 10 s later. A silent dataserver takes writes for 11 s.
  mount(cluster.new_client()).reset();
  world.run_for(7s);
  cluster.data(2).loop().set_paused(true);
  world.run_for(8s);
  CHECK_THAT(note_on("fencing"), Catch::Contains("dataserver 2 may still take writes of a lapsed session"));
  cluster.data(2).loop().set_paused(false);
  check_that_none_waits();
}

TEST_CASE_METHOD(WaitingJobs, "the status says why the size of a dead writer's file is not recovered", "[jobs]") {
  auto writer = mount(cluster.new_client());
  (void)open(*writer, "base", true);
  cluster.data(2).kill();
  writer.reset();
  world.run_for(40s);
  CHECK_THAT(note_on("fencing"), Catch::Contains("dataserver 2 does not answer, and may know the size of a file"));
  cluster.start_all();
  check_that_none_waits();
}

TEST_CASE_METHOD(WaitingJobs, "the status says why the space of a deleted file is not freed", "[jobs]") {
  keep_trash(Duration::zero());
  cluster.data(2).kill();
  remove("base");
  world.run_for(60s);
  CHECK_THAT(note_on("freeing"), Catch::Contains("dataserver 2 does not answer"));
  cluster.start_all();
  check_that_none_waits();
}

TEST_CASE_METHOD(WaitingJobs, "a census waits as long as a dataserver is away, and no longer", "[jobs]") {
  const auto count = [this] { return rpc::from_value<answers::CensusStatus>(ask("census.status", {}))->count; };
  const auto before = count();
  cluster.data(2).kill();
  ask("census.start", {});
  world.run_for(70s);
  CHECK_THAT(note_on("census"), Catch::Contains("dataserver 2 does not answer"));
  CHECK(count() == before);
  cluster.start_all();
  check_that_none_waits();
  CHECK(count() == before + 1);
}

TEST_CASE_METHOD(WaitingJobs, "a migration that waits for an open file is a note, and all is well", "[jobs]") {
  const client::HandleId handle = open(*filesystem, "base", true);
  human.set_redundancy(3, 2 * kBlock);
  world.run_for(30s);
  CHECK_THAT(note_on("migration"), Catch::Contains("it is open for writing"));
  CHECK(health().is_well());
  sync_and_close(*filesystem, handle);
  check_that_none_waits();
}

// The files are open, so the walk moves none. They are more than it begins at once, so it has to wait.
TEST_CASE_METHOD(WaitingJobs, "a migration finds files that are renamed while it waits", "[jobs]") {
  constexpr std::size_t kFileCount = 150;
  remove("base");
  std::vector<client::HandleId> handles(kFileCount);
  for (std::size_t i = 0; i < kFileCount; ++i) handles[i] = make("old" + std::to_string(i));
  cluster.data(0).kill();
  world.run_for(5s);
  human.set_redundancy(2, 2 * kBlock);
  world.run_for(10s);
  for (std::size_t i = 0; i < kFileCount; ++i) {
    protocol::RenameRequest rename;
    rename.parent = rename.new_parent = kRootInode;
    rename.name = "old" + std::to_string(i);
    rename.new_name = "new" + std::to_string(i);
    REQUIRE(run(world, filesystem->rename(rename)).ok());
  }
  cluster.start_all();
  world.run_for(30s);
  for (const client::HandleId handle : handles) sync_and_close(*filesystem, handle);
  check_that_none_waits();
  for (std::size_t i = 0; i < kFileCount; ++i)
    REQUIRE(attributes("new" + std::to_string(i)).layout.block_size == 2 * kBlock);
}

TEST_CASE_METHOD(WaitingJobs, "a migration finds a file that comes from a subfolder after the last page", "[jobs]") {
  REQUIRE(run(world, make_path(*filesystem, "/sub", S_IFDIR | 0755, "")).ok());
  REQUIRE(run(world, make_path(*filesystem, "/sub/late", S_IFREG | 0644, "")).ok());
  cluster.data(0).kill();
  world.run_for(5s);
  human.set_redundancy(2, 2 * kBlock);
  world.run_for(10s);
  protocol::RenameRequest rename;
  rename.parent = find("/sub")->inode;
  rename.new_parent = kRootInode;
  rename.name = rename.new_name = "late";
  REQUIRE(run(world, filesystem->rename(rename)).ok());
  cluster.start_all();
  check_that_none_waits();
  CHECK(attributes("late").layout.block_size == 2 * kBlock);
}

}  // namespace mendfs::sim::jobs_test

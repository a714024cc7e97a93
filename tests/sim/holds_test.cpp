// Held snapshots (docs/decisions/0042-holds.md).
#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "answers/checkpoints.h"
#include "answers/cluster_status.h"
#include "metaserver/snapshots/schedule.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/frozen_files.h"
#include "tests/sim/cluster/permits.h"

namespace mendfs::sim::holds_test {

using Catch::Contains;

struct Held : FrozenFiles {
  Result<protocol::FolderReply> hold(const std::string& name, Duration length) {
    return attempt(folder_request(folder_op::HoldSnapshot{name, length.count()}));
  }
  void take_held(Duration length) {
    REQUIRE(take("monday"));
    REQUIRE(hold("monday", length).ok());
  }
  /// Empty: it is deleted.
  std::string refusal_to_drop(const std::string& name = "monday") {
    const Result<protocol::FolderReply> reply = attempt(folder_request(folder_op::DeleteSnapshot{name}));
    return reply.ok() ? "" : reply.error().message;
  }
  std::string refusal_of(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    Network& network = world.process("operator").env().network;
    const Result<rpc::Value> answer =
        run(world, rpc::call(network, cluster.meta_address(), method, std::move(parameters), world.now() + 20s));
    return answer.ok() ? "" : answer.error().message;
  }
  void allow(const std::string& refusal) { REQUIRE(give_permit(cluster, refusal)); }
  std::vector<protocol::SnapshotInfo> listed() {
    return ask_folder(folder_request(folder_op::ListSnapshots{})).snapshots;
  }
  void restart_with_clock(Duration skew) {
    cluster.meta().power_cut();
    cluster.meta().loop().set_clock_skew(skew);
    cluster.start_all();
    world.run_for(15s);
  }
};

TEST_CASE_METHOD(Held, "a held snapshot is deleted only when both clocks say that its time is over", "[holds]") {
  take_held(2min);
  CHECK_THAT(refusal_to_drop(), Contains("is held until"));
  SECTION("a shorter hold changes nothing") { REQUIRE(hold("monday", 1s).ok()); }
  SECTION("nor does a clock that is ahead") { restart_with_clock(24h); }
  world.run_for(80s);
  CHECK(listed().at(0).held_until > 0);
  CHECK_THAT(refusal_to_drop(), Contains("is held until"));
  world.run_for(1min);
  CHECK(listed().at(0).held_until == 0);
  CHECK(refusal_to_drop().empty());
}

TEST_CASE_METHOD(Held, "a hold needs a time, and a snapshot that is shown", "[holds]") {
  REQUIRE(take("monday"));
  for (const Duration length : {Duration(0), Duration(-1), Duration(protocol::kHoldMax + 1), Duration::max()})
    CHECK(hold("monday", length).code() == ErrorCode::InvalidArgument);
  CHECK(attempt(folder_request(folder_op::ScheduleSnapshots{{.daily = 1, .hold = -1}})).code() ==
        ErrorCode::InvalidArgument);
  CHECK(hold("tuesday", 1h).code() == ErrorCode::NotFound);
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
    world.network().block_both_ways(cluster.meta().id(), cluster.data(slot).id());
  REQUIRE_FALSE(take("pending"));
  CHECK_FALSE(hold("pending", 1h).ok());
  CHECK(refusal_to_drop("pending").empty());
  CHECK(refusal_to_drop().empty());
}

TEST_CASE_METHOD(Held, "a file on the leader's host lets one held snapshot go", "[holds]") {
  take_held(1h);
  REQUIRE(take("tuesday"));
  REQUIRE(hold("tuesday", 1h).ok());
  const std::string checkpoint = make_checkpoint();
  allow(refusal_to_drop());
  CHECK_THAT(refusal_to_drop("tuesday"), Contains("is held until"));
  CHECK(refusal_to_drop().empty());
  world.run_for(20s);

  // The checkpoint has both holds, but the bytes of one are gone.
  restore(checkpoint);
  REQUIRE(listed().size() == 1);
  CHECK_THAT(refusal_to_drop("tuesday"), Contains("is held until"));
}

TEST_CASE_METHOD(Held, "a restore that would drop or shorten a hold needs a file on the leader's host", "[holds]") {
  const int steps_before = GENERATE(0, 1, 2);
  if (steps_before > 0) REQUIRE(take("monday"));
  if (steps_before > 1) REQUIRE(hold("monday", 1h).ok());
  const std::string checkpoint = make_checkpoint();
  if (steps_before == 0) REQUIRE(take("monday"));
  REQUIRE(hold("monday", 2h).ok());
  const std::string refusal = refusal_of("checkpoint.restore", {rpc::Value(checkpoint)});
  REQUIRE_THAT(refusal, Contains("lacks the hold of the snapshot monday"));
  allow(refusal);
  restore(checkpoint);
  CHECK(find("/.snap/monday").ok() == (steps_before > 0));
  CHECK_FALSE(cluster.meta().disk().content("allow-restore"));
}

TEST_CASE_METHOD(Held, "a restore that keeps all holds is accepted without a file", "[holds]") {
  take_held(1h);
  const std::string checkpoint = make_checkpoint();
  REQUIRE(take("tuesday"));
  run(world, filesystem->unmount(world.now() + 5s));
  const std::string saved = *ask("checkpoint.restore", {rpc::Value(checkpoint)}).get<std::string>();
  REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + saved).ok());
  REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
  cluster.start(cluster.meta());
  filesystem = mount(cluster.new_client());
  CHECK(refusal_of("checkpoint.accept").empty());
}

TEST_CASE_METHOD(Held, "to accept a restore frees no held snapshot", "[holds]") {
  cluster.hold_after_restore(2min);
  const std::string checkpoint = make_checkpoint();
  take_held(1h);
  change("base", 0, "encrypted");
  allow(refusal_of("checkpoint.restore", {rpc::Value(checkpoint)}));
  run(world, filesystem->unmount(world.now() + 5s));
  const std::string saved = *ask("checkpoint.restore", {rpc::Value(checkpoint)}).get<std::string>();
  // As a copy of a store is a directory on a real disk.
  REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + saved).ok());
  REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
  cluster.start(cluster.meta());
  filesystem = mount(cluster.new_client());
  const std::string refusal = refusal_of("checkpoint.accept");
  REQUIRE_THAT(refusal, Contains("may free a held snapshot"));
  SECTION("so the way back has it, even after the usual undo window") {
    world.run_for(3min);
    REQUIRE(rpc::from_value<answers::HeldRestore>(ask("checkpoint.held", {}))->is_held);
    const answers::Verdict verdict = *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {}))->verdict;
    CHECK(std::ranges::count(verdict.findings, "The undo window of a restore stays open for a held snapshot",
                             &answers::Finding::title) == 1);
    restore(saved);
    CHECK(frozen("monday/base") == base);
    CHECK_THAT(refusal_to_drop(), Contains("is held until"));
  }
  SECTION("also under a leader that has not saved it") {
    REQUIRE(cluster.meta().disk().remove_now("way-back").ok());
    restart_with_clock(0s);
    CHECK(refusal_of("checkpoint.accept") == refusal);
  }
  SECTION("unless a file allows it") {
    allow(refusal);
    CHECK(refusal_of("checkpoint.accept").empty());
  }
}

TEST_CASE_METHOD(Held, "a schedule holds its snapshots, also when it is changed", "[holds]") {
  const Duration length = GENERATE(Duration(30min), Duration(24h));
  ask_folder(folder_request(folder_op::ScheduleSnapshots{{.hourly = 3, .hold = length.count()}}));
  const protocol::SnapshotInfo first = listed().at(0);
  // It is taken in the first minute of an hour, and kept until the third one ends.
  const Duration held_for(first.held_until - first.time);
  CHECK(std::chrono::abs(held_for - std::min<Duration>(length, 3h)) < 1min);
  ask_folder(folder_request(folder_op::ScheduleSnapshots{}));
  CHECK_THAT(refusal_to_drop(first.name), Contains("is held until"));
}

TEST_CASE_METHOD(Held, "a schedule deletes a held snapshot only when its hold is over", "[holds]") {
  const Duration hour = std::exchange(metaserver::schedule_hour, 10s);
  ask_folder(folder_request(folder_op::ScheduleSnapshots{{.hourly = 2}}));
  const std::string first = listed().at(0).name;
  CHECK(hold(first, 2min).ok());
  world.run_for(100s);
  CHECK(listed().at(0).name == first);
  CHECK(listed().size() <= 4);
  world.run_for(40s);
  CHECK(listed().at(0).name != first);
  metaserver::schedule_hour = hour;
}

TEST_CASE_METHOD(Held, "damage that only a held snapshot has is a note until the hold is over", "[holds]") {
  take_held(3min);
  const protocol::Attributes file = attributes("base");
  if (GENERATE(false, true)) truncate("base", 0);
  remove("base");
  world.run_for(20s);
  for (const Slot slot : cluster.lists().find(range_of(0, file.layout))->slots()) {
    const BlockRun first{0, file.layout.slot_count, 1};
    REQUIRE(run(world, cluster.store(slot)->damage(file.data(), first, store::DamageMode::Flip, 1)).ok());
  }
  REQUIRE(read_all(*filesystem, open_frozen(*filesystem, "monday/base")) == kUnreadable);
  world.run_for(10s);
  const auto verdict = [&] { return *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {}))->verdict; };
  const answers::Verdict held = verdict();
  CHECK(held.unreadable_files == 0);
  CHECK(std::ranges::count(held.findings, "1 file in held snapshots cannot be read", &answers::Finding::title) == 1);
  // So long the first running time may take to be logged.
  world.run_for(25min);
  CHECK(verdict().unreadable_files == 1);
}

}  // namespace mendfs::sim::holds_test

// The conversion of a filesystem that an earlier release has left (docs/decisions/0045-conversion.md).
#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "answers/checkpoints.h"
#include "answers/loss.h"
#include "answers/upgrade.h"
#include "metaserver/group/restore.h"
#include "metaserver/namespace/records/snapshot_records.h"
#include "protocol/common/timing.h"
#include "protocol/meta/session.h"
#include "tests/sim/cluster/old_cluster.h"
#include "tests/sim/seeds/meta_operator.h"

namespace mendfs::sim::conversion_test {
namespace {

using Levels = std::set<int>;

/// Returns the names of the stores among a metaserver's checkpoints, also of those that are still being written.
std::vector<std::string> checkpoints_on(SimProcess& process) {
  std::vector<std::string> names = process.kv().names();
  std::erase_if(names, [](const std::string& name) { return !name.starts_with(metaserver::kCheckpointsName); });
  return names;
}

std::string why_it_waits(OldCluster& old) {
  const auto status = rpc::from_answer<answers::UpgradeStatus>(old.ask("upgrade.status"));
  REQUIRE(status.ok());
  return status->why_not_finish;
}

/// Checks that the conversion waits for so long with this reason, and leaves the way back open.
void check_waits(OldCluster& old, const std::string& reason, Duration length) {
  const std::size_t command_count = old.logged_command_count();
  REQUIRE(command_count > 0);
  CHECK_THAT(why_it_waits(old), Catch::Contains(reason));
  old.world.run_for(length);
  CHECK_THAT(why_it_waits(old), Catch::Contains(reason));
  const Result<rpc::Value> turned_away = old.ask("ring.health");
  REQUIRE(turned_away.code() == ErrorCode::Unavailable);
  CHECK_THAT(turned_away.error().message, Catch::Contains(reason));
  CHECK(old.levels_of_metaservers() == Levels{OldCluster::kOldLevel});
  CHECK(old.levels_of_dataservers() == Levels{OldCluster::kOldLevel});
  // A new leader may drop a command that the last one had not committed.
  CHECK(old.logged_command_count() <= command_count);
}

bool is_metadata_converted_within(OldCluster& old, Duration limit) {
  return old.holds_within(limit, [&] { return old.levels_of_metaservers() == Levels{kPromisedLevel}; });
}

/// An old cluster in which all servers but one have been started.
struct OneMissing : OldCluster {
  OneMissing(std::size_t member_count, bool is_metaserver)
      : OldCluster(member_count),
        missing(is_metaserver ? cluster.meta(member_count - 1) : cluster.data(1)),
        address(to_string(is_metaserver ? cluster.meta_address(member_count - 1) : cluster.data_address(1))) {
    make_old();
    for (std::size_t member = 0; member < member_count; ++member)
      if (&cluster.meta(member) != &missing) cluster.start(cluster.meta(member));
    for (Slot slot = 0; slot < kSlotCount; ++slot)
      if (&cluster.data(slot) != &missing) cluster.start(cluster.data(slot));
  }

  SimProcess& missing;
  const std::string address;
};

/// Returns the number of files that would be lost without these dataservers.
std::uint64_t count_lost_without(OldCluster& old, const rpc::Array& slots) {
  const std::vector<rpc::Value> parameters(1, rpc::Value(slots));
  const auto page = rpc::from_answer<answers::LossPage>(old.ask("ns.loss", parameters));
  REQUIRE(page.ok());
  REQUIRE_FALSE(page->kinds.empty());
  std::uint64_t lost = 0;
  for (const answers::LossTally& kind : page->kinds) lost += kind.lost;
  return lost;
}

Result<rpc::Value> finish(OldCluster& old, bool is_forced, const rpc::Array& without = {}) {
  std::vector<rpc::Value> parameters(1, rpc::Value(is_forced));
  if (!without.empty()) parameters.emplace_back(without);
  return old.ask("upgrade.finish", std::move(parameters));
}

/// Restores the metadata in place, and does not accept that. Only a metaserver that is alone can restore.
void restore_without_accepting(OldCluster& old) {
  Cluster& cluster = old.cluster;
  MetaOperator human(cluster);
  old.unmount();
  for (std::size_t member = 1; member < cluster.member_count(); ++member) {
    run(old.world, human.until_membership_is(member, false));
    cluster.meta(member).kill();
    cluster.meta(member).wipe();
  }
  old.world.run_for(2s);
  human.restore_in_place();
  cluster.start(cluster.meta());
  REQUIRE(old.world.run_until([&] { return cluster.meta_host()->server().is_serving(); }, kSettlesWithin));
  for (std::size_t member = 1; member < cluster.member_count(); ++member) {
    cluster.start(cluster.meta(member));
    run(old.world, human.until_membership_is(member, true));
  }
  REQUIRE(old.world.run_until([&] { return cluster.all_metaservers_vote(); }, kSettlesWithin));
  old.await_health();
}

/// An old cluster that was stopped while a mount had a file open for writing. All servers have been started again.
struct WithOldWriter : OldCluster {
  explicit WithOldWriter(std::size_t member_count) : OldCluster(member_count) {
    client::OpenFlags flags;
    flags.write = true;
    put("/open", bytes_from('o'));
    // The mark of that first write goes meanwhile.
    world.run_for(1s);
    const InodeNumber inode = done(find_path(*files, "/open")).inode;
    const client::HandleId handle = done(files->open_found(inode, flags)).handle;
    const std::string bytes = expected["/open"] = bytes_from('p');
    done(files->write(handle, client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault)));
    done(files->fsync(handle, false));
    files.reset();
    make_old();
    edit_metadata([this](Records& records) {
      const auto mark = records.lower_bound(std::string(1, metaserver::keys::kWriteMarkTag));
      REQUIRE((mark != records.end() && mark->first.front() == metaserver::keys::kWriteMarkTag));
      session = metaserver::keys::session_at(mark->first, 1);
    });
    cluster.start_all();
  }
  bool becomes_fenced() {
    return world.run_until([this] { return std::ranges::count(cluster.store(0)->superblock().fenced, session) > 0; });
  }

  SessionId session;
};

Task<void> keep_renewing(Env* env, Address server, SessionId session) {
  protocol::RenewRequest request;
  request.call.session = session;
  for (;;) {
    std::string packed = pack(request, OldCluster::kOldLevel);
    (void)co_await rpc::call_packed(env->network, server, protocol::RenewRequest::kMethod, std::move(packed),
                                    env->loop.now() + timing::kSessionRenew);
    co_await sleep_for(env->loop, timing::kSessionRenew);
  }
}

/// The moments from which a round counts the time to its first fault.
enum class Landmark { Start, CheckpointBegun, CheckpointSaved };

bool has_reached(OldCluster& old, Landmark landmark) {
  if (landmark == Landmark::Start) return true;
  for (std::size_t member = 0; member < old.cluster.member_count(); ++member)
    for (const std::string& name : checkpoints_on(old.cluster.meta(member)))
      if (landmark == Landmark::CheckpointBegun || !metaserver::is_unfinished_checkpoint(name)) return true;
  return false;
}

/// Kills some of the servers, or cuts their power. At least one is hit.
void strike_some(Cluster& cluster, SimRandom& random) {
  std::vector<SimProcess*> servers;
  servers.reserve(cluster.member_count() + cluster.slot_count());
  for (std::size_t member = 0; member < cluster.member_count(); ++member) servers.push_back(&cluster.meta(member));
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) servers.push_back(&cluster.data(slot));
  const SimProcess* const surely_hit = servers[random.below(servers.size())];
  for (SimProcess* const server : servers) {
    if (server != surely_hit && random.one_in(2)) continue;
    if (random.one_in(2))
      server->power_cut();
    else
      server->kill();
  }
}

/// Metaservers that have not passed the commit point would wait for the dataservers, and stay at the old level.
void check_commit_point_is_durable(OldCluster& old) {
  Cluster& cluster = old.cluster;
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).kill();
  for (std::size_t member = 0; member < cluster.member_count(); ++member) cluster.meta(member).power_cut();
  for (std::size_t member = 0; member < cluster.member_count(); ++member) cluster.start(cluster.meta(member));
  CHECK(is_metadata_converted_within(old, 30s));
}

}  // namespace

TEST_CASE("an old filesystem is converted by itself, after a checkpoint", "[conversion]") {
  OldCluster old(GENERATE(as<std::size_t>{}, 1, 3));
  old.make_old();
  for (std::size_t member = 0; member < old.cluster.member_count(); ++member)
    REQUIRE(checkpoints_on(old.cluster.meta(member)).empty());
  old.cluster.start_all();
  old.check_converted_and_whole();

  Levels levels_of_checkpoints;
  for (std::size_t member = 0; member < old.cluster.member_count(); ++member) {
    const SimKvFactory::Copy stores = old.cluster.meta(member).kv().copy();
    for (const std::string& name : checkpoints_on(old.cluster.meta(member))) {
      const auto counters = unpack<metaserver::Counters>(stores.at(name).durable.at(metaserver::keys::counters()));
      REQUIRE(counters.ok());
      levels_of_checkpoints.insert(counters->level);
    }
  }
  CHECK(levels_of_checkpoints == Levels{OldCluster::kOldLevel});
}

TEST_CASE("the conversion names a server that is down, and changes nothing until it is back", "[conversion]") {
  const auto [member_count, is_metaserver] = GENERATE(table<std::size_t, bool>({{1U, false}, {3U, false}, {3U, true}}));
  CAPTURE(member_count, is_metaserver);
  OneMissing old(member_count, is_metaserver);
  check_waits(old, old.address + " does not answer", 15s);
  old.cluster.start(old.missing);
  old.check_converted_and_whole();
}

TEST_CASE("old dataservers change nothing while no metaserver runs", "[conversion]") {
  OneMissing old(1, true);
  old.world.run_for(15s);
  CHECK(old.levels_of_dataservers() == Levels{OldCluster::kOldLevel});
  old.cluster.start(old.missing);
  old.check_converted_and_whole();
}

TEST_CASE("a missing server is given up only by its address, and is converted when it returns", "[conversion]") {
  const auto [member_count, is_metaserver] = GENERATE(table<std::size_t, bool>({{1U, false}, {3U, false}, {3U, true}}));
  CAPTURE(member_count, is_metaserver);
  OneMissing old(member_count, is_metaserver);
  CHECK(count_lost_without(old, rpc::Array(1, rpc::Value(1))) == 0);
  const rpc::Array two_dataservers{rpc::Value(0), rpc::Value(1)};
  CHECK(count_lost_without(old, two_dataservers) > 0);

  CHECK(finish(old, false).code() == ErrorCode::Refused);
  CHECK(finish(old, true).code() == ErrorCode::Refused);
  const rpc::Array another(1, rpc::Value(to_string(old.cluster.data_address(0))));
  CHECK(finish(old, false, another).code() == ErrorCode::Refused);
  check_waits(old, old.address, 2s);

  const rpc::Array given_up(1, rpc::Value(old.address));
  const auto finished = rpc::from_answer<answers::FinishedUpgrade>(finish(old, false, given_up));
  REQUIRE(finished.ok());
  CHECK(finished->level_before == std::uint32_t{OldCluster::kOldLevel});
  CHECK(finished->level == std::uint32_t{kPromisedLevel});
  const auto serves = [&] { return old.ask("ring.health").ok(); };
  REQUIRE(old.holds_within(60s, serves));
  if (!is_metaserver) CHECK(old.level_of_dataserver(1) == int{OldCluster::kOldLevel});

  old.cluster.start(old.missing);
  old.check_converted_and_whole();
}

TEST_CASE("the conversion waits until the last restore is accepted", "[conversion]") {
  OldCluster old(GENERATE(as<std::size_t>{}, 1, 3));
  restore_without_accepting(old);
  old.make_old();
  old.cluster.start_all();
  check_waits(old, "the last restore is not accepted", 15s);
  CHECK(finish(old, true).code() == ErrorCode::Refused);
  const auto held = rpc::from_answer<answers::HeldRestore>(old.ask("checkpoint.held"));
  CHECK((held.ok() && held->is_held));
  REQUIRE(old.ask("checkpoint.accept").ok());
  old.check_converted_and_whole();
}

TEST_CASE("the conversion waits one lease for an old writer that is silent", "[conversion]") {
  WithOldWriter old(GENERATE(as<std::size_t>{}, 1, 3));
  check_waits(old, "may have unsent writes", timing::kSessionLease / 2);
  CHECK(is_metadata_converted_within(old, timing::kSessionLease));
  old.check_converted_and_whole();
  CHECK(old.becomes_fenced());
}

TEST_CASE("the conversion waits for an old writer that keeps calling, until it is forced", "[conversion]") {
  WithOldWriter old(GENERATE(as<std::size_t>{}, 1, 3));
  // In a group, the writer calls a member that does not lead.
  const std::size_t called = (old.await_leader() + 1) % old.cluster.member_count();
  Scope writer;
  writer.spawn(keep_renewing(&old.machine.env(), old.cluster.meta_address(called), old.session));
  check_waits(old, "may have unsent writes", 2 * timing::kSessionLease + 5s);
  CHECK(finish(old, false).code() == ErrorCode::Refused);

  const auto finished = rpc::from_answer<answers::FinishedUpgrade>(finish(old, true));
  REQUIRE(finished.ok());
  CHECK(finished->shut_out.size() == 1);
  old.check_converted_and_whole();
  CHECK(old.becomes_fenced());
}

TEST_CASE("kills and power cuts at any moment of the conversion leave a whole filesystem", "[conversion]") {
  const std::size_t member_count = GENERATE(as<std::size_t>{}, 1, 3);
  const std::uint64_t seed = GENERATE(range(1, 25));
  CAPTURE(member_count, seed);
  SimRandom random = random_for(seed, "faults of the conversion");
  OldCluster old(member_count, seed);
  old.make_old();
  old.cluster.start_all();

  // Each wait ends with the event that converts the first dataserver.
  const auto is_any_converted = [&] { return old.levels_of_dataservers().contains(kPromisedLevel); };
  const auto landmark = static_cast<Landmark>(seed % 3);
  REQUIRE(old.world.run_until([&] { return has_reached(old, landmark) || is_any_converted(); }));
  (void)old.world.run_until(is_any_converted, std::chrono::microseconds(random.below(15'000)));
  strike_some(old.cluster, random);
  (void)old.world.run_until(is_any_converted, std::chrono::milliseconds(random.below(300)));
  old.cluster.start_all();
  REQUIRE(old.world.run_until(is_any_converted, kSettlesWithin));

  if (seed % 2 == 0) {
    check_commit_point_is_durable(old);
  } else {
    old.world.run_for(std::chrono::microseconds(random.below(30'000)));
    strike_some(old.cluster, random);
  }
  old.cluster.start_all();
  old.check_converted_and_whole();
}

TEST_CASE("a diff from a snapshot of level 17 finds the changes of that time", "[conversion]") {
  OldCluster old(1);
  for (const char* path : {"/lab", "/lab/a"}) old.done(make_path(*old.files, path, S_IFDIR | 0755));
  old.ask_folder(folder_op::CreateSnapshot{"tuesday"}, "/lab");
  old.done(make_path(*old.files, "/lab/a/b", S_IFDIR | 0755));
  old.make_old();
  // Level 17 did not mark the directories in which something had changed.
  old.edit_metadata([](OldCluster::Records& records) {
    std::erase_if(records, [](const auto& record) { return record.first.front() == metaserver::keys::kChangeMarkTag; });
    for (auto& [key, value] : records) {
      if (key.front() != metaserver::keys::kSnapshotTag) continue;
      const auto snapshot = unpack<metaserver::SnapshotRecord>(value);
      REQUIRE(snapshot.ok());
      value = pack(*snapshot, kFirstNamedLevel);
    }
  });
  old.cluster.start_all();
  old.check_converted_and_whole();
  CHECK(old.ask_folder(folder_op::CompareSnapshots{"tuesday"}, "/lab").changes.size() == 1);
}

TEST_CASE("a wrong clock takes nothing from a trash of level 17, which has no running time", "[conversion]") {
  OldCluster old(1);
  old.make_old();
  old.edit_metadata([](OldCluster::Records& records) { records.erase(metaserver::keys::running_time()); });
  old.cluster.meta().loop().set_clock_skew(365 * 24h);
  old.cluster.start_all();
  old.world.run_for(15s);
  old.check_converted_and_whole();
}

}  // namespace mendfs::sim::conversion_test

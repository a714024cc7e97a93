// Hosts, racks and full disks in the plan of who holds what.
#include <catch2/catch.hpp>

#include "metaserver/placement/drain_plan.h"
#include "metaserver/placement/ring_look.h"
#include "metaserver/placement/space_meter.h"
#include "tests/unit/metaserver/placement/cluster_model.h"

namespace mendfs::metaserver {
namespace {

constexpr int kUntilReplaced = 11 * 60;

void fill_to(ClusterModel& model, double share) { model.fill(kMiB, 100 * kMiB, share * model.capacity()); }

void switch_host(ClusterModel& model, const std::string& host, bool is_up) {
  for (Slot slot = 0; slot < model.servers.size(); ++slot)
    if (model.ring.slots[slot].location.host == host) model.servers[slot].is_up = is_up;
}

std::optional<std::uint64_t> missing_for(const ClusterModel& model, const std::vector<Slot>& slots) {
  RingState ring = model.ring;
  for (const Slot slot : slots) ring.leaving[slot] = {};
  return space_missing(model.options, ring, model.watch, model.now);
}

double shown_by_df(const ClusterModel& model) {
  RingState ring = model.ring;
  ring.setting = model.setting;
  return static_cast<double>(shown_space(ring, DiskUse(ring, model.watch), model.state.pools)->free);
}

/// Returns how much one new file can take, at a thousandth of the capacity a second.
double grow_one_file(ClusterModel& model, RingNumber file) {
  const double before = model.written;
  while (model.write(file, model.capacity() / 1000)) model.step();
  return model.written - before;
}

}  // namespace

TEST_CASE("a cluster that learns its hosts moves its copies apart, and new files do not wait for that", "[hosts]") {
  ClusterModel model(hosts_with(1, {600, 600, 600, 600, 600, 600}));
  fill_to(model, 0.6);
  for (Slot slot = 0; slot < 6; ++slot) model.ring.slots[slot].location.host = "h" + std::to_string(slot / 2);
  REQUIRE(model.count_sharing_a_host() > 0);
  model.step();
  for (int i = 0; i < 20; ++i)
    for (const HolderList* list : model.lists_of(model.make_file()))
      CHECK_FALSE(Topology(model.ring).shares_host(*list));
  REQUIRE(model.settle());
  CHECK(model.count_sharing_a_host() == 0);
  CHECK(model.is_whole());
}

TEST_CASE("a new host with two disks never has both copies", "[hosts]") {
  ClusterModel model(hosts_with(3, {600}));
  fill_to(model, 0.8);
  model.add({.host = "new", .size = 2000 * kMiB});
  model.add({.host = "new", .size = 2000 * kMiB});
  for (int i = 0; i < 100; ++i) {
    model.step();
    REQUIRE(model.count_sharing_a_host() == 0);
  }
  fill_to(model, 1);
  CHECK(model.written >= 0.9 * model.capacity());
  CHECK(model.count_sharing_a_host() == 0);
}

TEST_CASE("three copies on three hosts are written with one host off, and not with two", "[hosts]") {
  ClusterModel model(hosts_with(3, {150, 600}), {.copy_count = 3, .write_min = 2});
  fill_to(model, 0.3);
  switch_host(model, "h1", false);
  model.run(5);
  for (int i = 0; i < 20; ++i) CHECK(model.append(model.make_file(), 1));
  model.run(kUntilReplaced);
  CHECK(model.is_whole());
  switch_host(model, "h2", false);
  model.run(kUntilReplaced);
  for (int i = 0; i < 20; ++i) CHECK_FALSE(model.append(model.make_file(), 1));
  switch_host(model, "h1", true);
  switch_host(model, "h2", true);
  model.run(kUntilReplaced);
  CHECK(model.is_whole());
  CHECK(model.count_sharing_a_host() == 0);
}

TEST_CASE("copies beyond the write minimum share a host only when the small one is nearly full", "[hosts]") {
  std::vector<ModelDisk> disks = hosts_with(2, {600, 600});
  disks.push_back({.host = "small", .size = 300 * kMiB});
  ClusterModel model(disks, {.copy_count = 3, .write_min = 2});
  model.fill(kMiB, 10 * kMiB, 260 * kMiB);
  CHECK(model.count_sharing_a_host() == 0);
  model.fill(kMiB, 10 * kMiB);
  CHECK(model.written >= 0.9 * 900 * kMiB);
  CHECK(model.settle());
}

TEST_CASE("the last host gets a second copy, but takes writes only when the other one is given up", "[hosts]") {
  ClusterModel model(hosts_with(2, {600, 600}));
  fill_to(model, 0.3);
  switch_host(model, "h1", false);
  model.run(kUntilReplaced);
  for (const auto& [range, list] : model.lists().lists())
    CHECK((model.servers[0].complete.contains(range) && model.servers[1].complete.contains(range)));
  CHECK_FALSE(model.append(model.make_file(), 1));
  SECTION("it is back") {
    switch_host(model, "h1", true);
    REQUIRE(model.settle());
    CHECK(model.count_sharing_a_host() == 0);
  }
  SECTION("it is drained") {
    CHECK_FALSE(missing_for(model, {2, 3}));
    model.ring.leaving[2] = model.ring.leaving[3] = {.heir = LeavingRecord::kAnybodyAtOnce};
    REQUIRE(model.settle());
  }
  CHECK(model.is_whole());
  CHECK(model.append(model.make_file(), 1));
}

TEST_CASE("copies lie in different racks while these have room", "[hosts]") {
  std::vector<ModelDisk> disks = hosts_with(6, {600});
  for (std::size_t i = 0; i < disks.size(); ++i) disks[i].rack = i < 4 ? "large" : "small";
  ClusterModel model(disks);
  fill_to(model, 0.85);
  for (const auto& [range, list] : model.lists().lists())
    CHECK(Topology(model.ring).crowding(list.slots()) == Crowding{});
  model.fill(kMiB, 20 * kMiB);
  CHECK(model.written >= 0.9 * 1800 * kMiB);
}

TEST_CASE("volatile stores hold all copies only if there are no others", "[hosts]") {
  std::vector<ModelDisk> disks = hosts_with(3, {600});
  for (ModelDisk& disk : disks) disk.is_volatile = true;
  ClusterModel model(disks);
  fill_to(model, 0.3);
  const Slot durable = model.add({.host = "h0", .size = 600 * kMiB});
  REQUIRE(model.settle());
  fill_to(model, 2);
  CHECK(model.written > 550 * kMiB);
  for (const auto& [range, list] : model.lists().lists()) CHECK(list.has(durable));
  CHECK(model.count_sharing_a_host() == 0);
}

TEST_CASE("a cluster that is two thirds full replaces a dead server", "[hosts]") {
  const double size = GENERATE(100.0, 600.0, kMiB);
  const int count = GENERATE(4, 5, 12);
  ClusterModel model(GENERATE(false, true) ? hosts_with(count, {size}) : hosts_with(1, std::vector(count, size)));
  model.fill(size * kMiB / 100, std::max(300 * kMiB, size * kMiB / 50), model.capacity() * 2 / 3);
  model.servers[1].is_up = false;
  model.run(kUntilReplaced);
  CAPTURE(size, count);
  CHECK(model.is_whole());
  CHECK(model.fullest_after_a_move <= 31.0 / 32);
}

TEST_CASE("no copy is begun that would fill a disk", "[hosts]") {
  ClusterModel model(hosts_with(4, {600}));
  fill_to(model, 0.85);
  model.servers[1].is_up = false;
  model.run(kUntilReplaced);
  CHECK_FALSE(model.is_whole());
  CHECK(model.moved > 0);
  CHECK(model.fullest_after_a_move <= 31.0 / 32);
}

TEST_CASE("copies that protect against the loss of no host stop at 80 % of a disk", "[hosts]") {
  ClusterModel model(hosts_with(3, {600, 600}), {.copy_count = 3, .write_min = 2});
  fill_to(model, 0.7);
  switch_host(model, "h2", false);
  model.run(60);
  CHECK_FALSE(model.waits().is_at_limit);
  model.run(kUntilReplaced);
  CHECK(model.moved > 0);
  CHECK(model.fullest_after_a_move <= 0.8);
  CHECK(model.waits().is_at_limit);
  CHECK(model.waits().requests.empty());
  SECTION("it is back") {
    switch_host(model, "h2", true);
    REQUIRE(model.settle());
    CHECK(model.is_whole());
    CHECK(model.count_sharing_a_host() == 0);
    CHECK_FALSE(model.waits().is_at_limit);
  }
  SECTION("it is given up") {
    model.ring.leaving[4] = model.ring.leaving[5] = {.heir = LeavingRecord::kAnybodyAtOnce};
    REQUIRE(model.settle());
    CHECK(model.fullest_after_a_move > 0.9);
  }
}

TEST_CASE("the only working copy gets a second one beyond 80 % of a disk, and users can still write", "[hosts]") {
  ClusterModel model(hosts_with(2, {600, 600}), {.copy_count = 2, .write_min = 1});
  const bool do_all_fit = GENERATE(true, false);
  fill_to(model, do_all_fit ? 0.43 : 0.7);
  const RingNumber file = model.make_file();
  switch_host(model, "h1", false);
  model.run(kUntilReplaced);
  CHECK(model.is_whole() == do_all_fit);
  CHECK(model.fullest_after_a_move > 0.8);
  CHECK(model.fullest_after_a_move <= 15.0 / 16);
  CHECK(model.waits().requests.empty());
  const double shown = shown_by_df(model);
  CHECK(grow_one_file(model, file) >= 0.7 * shown);
}

TEST_CASE("a repair onto another host asks for room, but only after the delay", "[hosts]") {
  ClusterModel model(hosts_with(4, {600}), {.copy_count = 3, .write_min = 2});
  fill_to(model, 0.85);
  model.servers[1].is_up = false;
  model.run(60);
  CHECK(model.waits().requests.empty());
  model.run(kUntilReplaced);
  CHECK(model.fullest_after_a_move > 0.9);
  CHECK_FALSE(model.waits().requests.empty());
}

TEST_CASE("a drain does not ask a full disk for room while the disk that has the room reboots", "[hosts]") {
  ClusterModel model(hosts_with(3, {600}), {.copy_count = 2, .write_min = 1});
  fill_to(model, 0.5);
  for (ClusterModel::Server& server : model.servers) server.size = server.used;
  model.add({.host = "h3", .size = 600 * kMiB});
  switch_host(model, "h3", false);
  const bool has_new_leader = GENERATE(false, true);
  if (has_new_leader) model.watch = RingWatch(model.servers.size(), model.now);
  model.run(10);
  model.ring.leaving[0] = {.heir = LeavingRecord::kAnybodyAtOnce};
  model.run(60);
  CHECK(model.waits().requests.empty());
  model.run(kUntilReplaced);
  CHECK_FALSE(model.waits().requests.empty());
}

TEST_CASE("after a disk has died, a file can grow by most of what df shows", "[hosts]") {
  ClusterModel model(hosts_with(3, {600, 600}), {.copy_count = 3, .write_min = 2});
  fill_to(model, 0.6);
  const RingNumber file = model.make_file();
  model.servers[5].is_up = false;
  model.run(kUntilReplaced);
  CHECK(model.fullest_after_a_move <= 15.0 / 16);
  const double shown = shown_by_df(model);
  CHECK(grow_one_file(model, file) >= 0.7 * shown);
  CHECK(model.settle());
}

TEST_CASE("while a host is offline, new files can take what df shows, although one disk is in every ring", "[hosts]") {
  ClusterModel model({{.host = "h0", .size = 900 * kMiB},
                      {.host = "h0", .size = 900 * kMiB},
                      {.host = "h1", .size = 600 * kMiB},
                      {.host = "h2", .size = 600 * kMiB},
                      {.host = "h2", .size = 900 * kMiB},
                      {.host = "h3", .size = 600 * kMiB}},
                     {.copy_count = 3, .write_min = 2});
  const double share = GENERATE(0.5, 0.7, 0.85);
  const int seconds_offline = GENERATE(30, kUntilReplaced);
  fill_to(model, share);
  switch_host(model, "h3", false);
  model.run(seconds_offline);
  const double shown = shown_by_df(model);
  const double before = model.written;
  model.fill(kMiB, 10 * kMiB);
  CAPTURE(share, seconds_offline);
  CHECK(model.written - before >= 0.9 * shown);
  // Later on, moves make room while the files are written.
  if (seconds_offline < kUntilReplaced) CHECK(model.written - before <= 1.5 * shown);
}

TEST_CASE("df shows no more than one file can take of the last space on unequal disks", "[hosts]") {
  std::vector<ModelDisk> disks = hosts_with(3, {2000, 2000});
  disks.insert(disks.end(), 2, {.host = "small", .size = 500 * kMiB});
  ClusterModel model(disks, {.copy_count = 3, .write_min = 2});
  model.fill(kMiB, 20 * kMiB, GENERATE(0.9, 0.95) * model.capacity());
  model.run(30);
  const double shown = shown_by_df(model);
  CHECK(shown > 0.02 * model.capacity());
  CHECK(grow_one_file(model, model.make_file()) >= 0.9 * shown);
}

TEST_CASE("df shows all free space of disks that fill evenly", "[hosts]") {
  ClusterModel model(hosts_with(3, {600, 600}), {.copy_count = 3, .write_min = 2});
  fill_to(model, 0.95);
  model.run(30);
  CHECK(shown_by_df(model) >= 0.9 * (model.capacity() - model.written));
}

TEST_CASE("the space shown for four or five copies on two unequal hosts can be written", "[hosts]") {
  const double first_size = GENERATE(600.0, 3000.0);
  std::vector<ModelDisk> disks = hosts_with(1, {first_size, 600, 600});
  disks.insert(disks.end(), 4, {.host = "large", .size = 6000 * kMiB});
  ClusterModel model(disks, {.copy_count = GENERATE(4U, 5U), .write_min = 2});
  const auto shown =
      static_cast<double>(DiskUse(model.ring, model.watch).space(Topology(model.ring), model.setting)->free);
  model.fill(kMiB, 10 * kMiB, 2 * shown);
  CAPTURE(first_size, model.setting.copy_count);
  CHECK(model.written >= 0.95 * shown);
  CHECK(model.written <= 1.25 * shown);
}

TEST_CASE("a drain says beforehand whether it fits", "[hosts]") {
  ClusterModel model(hosts_with(3, {600, 600}));
  fill_to(model, 0.75);
  model.step();
  // A host has 900 MiB, and the others have 600 MiB free.
  CHECK(missing_for(model, {4, 5}).value_or(0) >= 300U << 20);
  CHECK(missing_for(model, {4, 5}).value_or(0) <= 550U << 20);
  model.delete_all();
  fill_to(model, 0.55);
  model.step();
  REQUIRE_FALSE(missing_for(model, {4, 5}));
  model.ring.leaving[4] = model.ring.leaving[5] = {};
  REQUIRE(model.settle());
  CHECK(model.servers[4].complete.empty());
  CHECK(model.servers[5].complete.empty());
  CHECK(model.is_whole());
  CHECK(model.count_sharing_a_host() == 0);
  // The other disk of its host would have to take all, though the other host has as much room.
  CHECK(missing_for(model, {0}));
}

TEST_CASE("a drain counts on the space of the trash", "[hosts]") {
  ClusterModel model(hosts_with(4, {600}));
  fill_to(model, 0.9);
  model.step();
  model.ring.leaving[2] = {};
  CHECK(space_missing(model.options, model.ring, model.watch, model.now, 0.1));
  CHECK_FALSE(space_missing(model.options, model.ring, model.watch, model.now, 0.4));
}

TEST_CASE("a drain counts the copies of a dataserver that has left its lists", "[hosts]") {
  ClusterModel model(hosts_with(3, {600}), {.copy_count = 2, .write_min = 1});
  const bool fits = GENERATE(false, true);
  fill_to(model, fits ? 0.5 : 0.8);
  model.servers[2].is_up = false;
  model.run(10);
  REQUIRE(model.lists().ranges_of(2).empty());
  CHECK(missing_for(model, {2}).has_value() == !fits);
}

TEST_CASE("a drain does not count on a dataserver that has never answered this leader", "[hosts]") {
  ClusterModel model(hosts_with(2, {600}));
  fill_to(model, 0.2);
  model.add({.host = "h1", .size = 600 * kMiB});
  REQUIRE(model.settle());
  REQUIRE_FALSE(model.lists().ranges_of(2).empty());
  REQUIRE_FALSE(missing_for(model, {1}));
  model.watch = RingWatch(model.servers.size(), model.now);
  model.servers[2].is_up = false;
  model.step();
  CHECK(missing_for(model, {1}));
  model.servers[2].is_up = true;
  model.step();
  CHECK_FALSE(missing_for(model, {1}));
}

TEST_CASE("a drain that is stopped leaves no half-made copies", "[hosts]") {
  ClusterModel model(hosts_with(4, {600}));
  fill_to(model, 0.5);
  model.ring.leaving[2] = {};
  REQUIRE(model.step() > 0);
  model.step();
  REQUIRE_FALSE(model.is_whole());
  model.ring.leaving.clear();
  for (const SetHolders::Change& change : without_half_made(model.ring, model.watch, {2})) model.apply(change);
  CHECK(model.is_whole());
  REQUIRE(model.settle());
  CHECK(model.moved == 0);
}

TEST_CASE("a move is given up when the disk that it goes to fills meanwhile", "[hosts]") {
  ClusterModel model(hosts_with(3, {600}));
  fill_to(model, 0.3);
  model.ring.leaving[2] = {};
  REQUIRE(model.step() > 0);
  for (const Slot slot : {0U, 1U}) model.servers[slot].size = model.servers[slot].used + kMiB;
  REQUIRE(model.settle());
  CHECK(model.is_whole());
  CHECK(model.moved == 0);
}

TEST_CASE("a range that cannot be repaired does not keep others from moving", "[hosts]") {
  ClusterModel model(hosts_with(4, {600}), {.copy_count = 1, .write_min = 1});
  fill_to(model, 0.7);
  model.servers[3].is_up = false;
  model.run(kUntilReplaced);
  const double moved_before = model.moved;
  model.add({.host = "new", .size = 6000 * kMiB});
  model.run(60);
  CHECK_FALSE(model.is_whole());
  CHECK(model.moved > moved_before);
}

TEST_CASE("df promises no more than a small second host can take", "[hosts]") {
  ClusterModel model(hosts_with(1, {600, 600, 600}));
  const auto available = [&] {
    const DiskUse disks(model.ring, model.watch);
    return static_cast<double>(disks.space(Topology(model.ring), model.ring.setting).value_or(Space{}).free);
  };
  REQUIRE(available() > 800 * kMiB);
  model.add({.host = "small", .size = 150 * kMiB});
  CHECK(available() <= 150 * kMiB);
}

// Seed 258052779000098.
TEST_CASE("a new leader gives no more copies to a disk that gets one of unknown size", "[hosts]") {
  ClusterModel model(hosts_with(3, {200}));
  const HolderList list = model.lists().lists().begin()->second;
  const Slot source = list.holders[0].slot;
  const Slot taker = list.holders[1].slot;
  RingWatch watch(3, model.now);
  protocol::HeartbeatReply reply = *model.watch.view(taker).last;
  std::erase_if(reply.ranges, [&](const protocol::RangeProgress& held) { return held.range == list.range; });
  watch.heard(taker, reply, model.now);
  const Trust trust(model.options);
  const auto is_busy_at = [&](Time time) {
    return RingLook(model.options, trust, model.ring, watch, time).is_busy(taker);
  };
  CHECK(is_busy_at(model.now));
  CHECK_FALSE(is_busy_at(model.now + model.options.replace_after));
  watch.heard(source, *model.watch.view(source).last, model.now);
  CHECK_FALSE(is_busy_at(model.now));
}

// Seed 756048988000303.
TEST_CASE("a server that is back takes its own ranges before those of another one", "[hosts]") {
  const ClusterModel model(hosts_with(3, {200}));
  const Range own{0};
  const Range larger{1};
  HolderTable lists;
  protocol::HeartbeatReply source = *model.watch.view(0).last;
  source.ranges.clear();
  for (const Range range : {own, larger}) {
    lists.update({range, 50, 2, 1, {{0, 0}}});
    source.ranges.push_back(
        {.range = range, .complete = true, .list = 50, .bytes = (range == own ? 100U : 150U) << 20});
  }
  protocol::HeartbeatReply back = *model.watch.view(1).last;
  back.ranges.clear();
  back.left = {own};
  RingState ring = model.ring;
  ring.lists = std::make_shared<const HolderTable>(lists);
  ring.cluster.addresses[2].clear();
  RingWatch watch(3, model.now);
  watch.heard(0, source, model.now);
  watch.heard(1, back, model.now);
  const std::vector<SetHolders::Change> changes = HolderPlan(model.options).next(ring, watch, model.now);
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].range == own);
}

}  // namespace mendfs::metaserver

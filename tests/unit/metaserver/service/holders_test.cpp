#include <catch2/catch.hpp>

#include "block/placement.h"
#include "protocol/meta/xattr.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

std::map<std::uint32_t, std::vector<Slot>> holders_of(Cluster& cluster) {
  protocol::RenewRequest request;
  request.call.session = kSessionA;
  const protocol::RingInfo ring = cluster.call(request).reply.ring;
  std::map<std::uint32_t, std::vector<Slot>> holders;
  // What a mount knows by number is not told again, and all of the first ring have number 0.
  for (const HolderList& list : ring.lists) holders[static_cast<std::uint32_t>(list.range)] = list.slots();
  return holders;
}

std::unique_ptr<Cluster> cluster_with(std::uint32_t copies, std::uint32_t write_min, std::size_t count = 3,
                                      std::uint64_t seed = 1) {
  auto cluster = std::make_unique<Cluster>(count, seed);
  cluster->options().copy_count = copies;
  cluster->options().write_min = write_min;
  cluster->start_nodes();
  REQUIRE(cluster->start_server().ok());
  REQUIRE(cluster->mount(kSessionA, cluster->addresses()).ok());
  cluster->live(kSessionA, 2s);
  return cluster;
}

std::unique_ptr<Cluster> installed_cluster(std::uint32_t count = 3) {
  const TestSettings settings = installed_test_settings(count);
  return cluster_with(settings.copy_count, settings.write_min, count);
}

/// Started with --join; `complete`: as soon as it holds something.
std::string start_joining(Cluster& cluster, std::unique_ptr<FakeDataserver>& node, bool complete) {
  auto store = Cluster::blank_store(protocol::kAnySlot, 0);
  node = std::make_unique<FakeDataserver>(cluster.world().process("joining").env(), Cluster::node_address(50), store);
  node->store().complete = complete;
  return to_string(Cluster::node_address(50));
}

}  // namespace

TEST_CASE("a mount hears of all lists when it begins, and then of those that change", "[holders]") {
  const auto cluster = cluster_with(2, 1);
  const auto mounted = cluster->mount(kSessionB, {});
  REQUIRE(mounted.ok());
  CHECK(mounted.reply.ring.lists.size() == 3);
  CHECK(holders_of(*cluster).empty());
  cluster->kill_node(1);
  cluster->live(kSessionA, 6s);
  const auto changed = holders_of(*cluster);
  REQUIRE(changed.size() == 2);
  CHECK(changed.at(0) == std::vector<Slot>{0});
  CHECK(changed.at(1) == std::vector<Slot>{2});
  cluster->start_node(1);
  cluster->live(kSessionA, 6s);
  CHECK(holders_of(*cluster).at(1) == std::vector<Slot>{2, 1});
}

TEST_CASE("dataservers hear who holds what only when that survives a power cut", "[holders]") {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    const auto cluster = cluster_with(2, 1, 3, seed);
    // Long enough that each of them is called before the change is on the disk.
    cluster->meta().disk().set_latency(1s, 1s);
    cluster->kill_node(1);
    REQUIRE(cluster->world().run_until([&] { return cluster->store(0)->lists.newest() > 0; }, 20s));
    const std::uint64_t told = cluster->store(0)->lists.newest();
    cluster->cut_server_power();
    cluster->meta().disk().set_latency(20us, 2ms);
    REQUIRE(cluster->start_server().ok());
    const auto mounted = cluster->mount(kSessionB, {});
    REQUIRE(mounted.ok());
    const std::vector<HolderList>& lists = mounted.reply.ring.lists;
    CHECK(std::any_of(lists.begin(), lists.end(), [&](const HolderList& list) { return list.number == told; }));
  }
}

TEST_CASE("a server that joins is used by new files, and may leave again", "[holders]") {
  const auto cluster = installed_cluster();
  std::unique_ptr<FakeDataserver> node;
  const std::string address = start_joining(*cluster, node, true);
  const Result<rpc::Value> added = cluster->call_by_hand("ring.add_server", {rpc::Value(address)});
  INFO((added.ok() ? "" : added.error().message));
  REQUIRE(added.ok());
  CHECK(*added == rpc::Value(3));
  CHECK(cluster->call_by_hand("ring.add_server", {rpc::Value(address)}).code() != ErrorCode::Ok);
  node->store().complete = true;
  const auto made = cluster->make(kSessionA, 1, "new");
  REQUIRE(made.ok());
  CHECK(made.reply.layout.slot_count == 4);
  CHECK(ring_index(made.reply.layout.ring) == 1);
  cluster->live(kSessionA, 2s);
  REQUIRE(cluster->call_by_hand("ring.drain_server", {rpc::Value(3)}).ok());
  cluster->live(kSessionA, 20s);
  const Result<rpc::Value> status = cluster->call_by_hand("ring.status");
  REQUIRE(status.ok());
  CHECK(status->get<rpc::Struct>()->at("slots").get<rpc::Array>()->size() == 3);
  CHECK(cluster->call_by_hand("ring.drain_server", {rpc::Value(3)}).code() != ErrorCode::Ok);
  // Should it not have heard that, it is told when it asks for its place.
  CHECK(node->has_left);
  node->has_left = false;
  CHECK(cluster->call_by_hand("ring.announce", {rpc::Value("127.0.0.1:" + std::to_string(2222 + 50))}).code() !=
        ErrorCode::Ok);
  cluster->live(kSessionA, 1s);
  CHECK(node->has_left);
  // Command lines of before, and of when it was there.
  CHECK(cluster->mount({5, 5}, cluster->addresses()).ok());
  std::vector<std::string> with_it = cluster->addresses();
  with_it.push_back(address);
  CHECK(cluster->mount({6, 6}, with_it).ok());
  with_it.back() = "127.0.0.1:9";
  CHECK_FALSE(cluster->mount({7, 7}, with_it).ok());
}

TEST_CASE("a dead server is there until another one has all that it had", "[holders]") {
  const auto cluster = cluster_with(2, 2);
  cluster->kill_node(1);
  std::unique_ptr<FakeDataserver> node;
  const std::string address = start_joining(*cluster, node, false);
  const auto server_count = [&] {
    const Result<rpc::Value> status = cluster->call_by_hand("ring.status");
    REQUIRE(status.ok());
    return status->get<rpc::Struct>()->at("slots").get<rpc::Array>()->size();
  };
  SECTION("the new one is killed as it joins, and asked again") {
    auto& process = cluster->world().process("joining");
    std::shared_ptr<FakeStore> store;
    std::function<void()> kill_joining = [&] {
      if (!cluster->meta().log().contains("a dataserver joins")) return cluster->world().after(100us, kill_joining);
      store = std::make_shared<FakeStore>(node->store());
      node.reset();
      process.kill();
      process.start();
    };
    kill_joining();
    CHECK(cluster->call_by_hand("ring.replace_server", {1, address}).code() != ErrorCode::Ok);
    REQUIRE(store != nullptr);
    node = std::make_unique<FakeDataserver>(process.env(), Cluster::node_address(50), store);
  }
  const Result<rpc::Value> replaced = cluster->call_by_hand("ring.replace_server", {1, address});
  INFO((replaced.ok() ? "" : replaced.error().message));
  REQUIRE(replaced.ok());
  CHECK(*replaced == rpc::Value(3));
  cluster->live(kSessionA, 5s);
  CHECK(holders_of(*cluster).at(0) == std::vector<Slot>{0, 3});
  CHECK(server_count() == 4);
  node->store().complete = true;
  cluster->live(kSessionA, 5s);
  CHECK(server_count() == 3);
}

TEST_CASE("what cannot be is refused, and nothing changes", "[holders]") {
  const auto cluster = installed_cluster(2);
  const auto refuses = [&](const std::string& method, std::vector<rpc::Value> parameters) {
    const Result<rpc::Value> answer = cluster->call_by_hand(method, std::move(parameters));
    CAPTURE(method, answer.ok() ? "" : answer.error().message);
    return !answer.ok() && answer.error().message.size() > 20;
  };
  CHECK(refuses("ring.add_server", {cluster->addresses()[1]}));
  CHECK(refuses("ring.add_server", {"127.0.0.1:9"}));
  CHECK(refuses("ring.drain_server", {0}));  // one would be left, for two copies
  CHECK(refuses("ring.drain_server", {7}));
  CHECK(refuses("ring.replace_server", {7, "127.0.0.1:9"}));
  CHECK(refuses("ns.set_redundancy", {"/", 3, 0, 0}));
  CHECK(refuses("ns.set_redundancy", {"/", 2, 3, 0}));
  CHECK(refuses("ns.set_redundancy", {"/", 0, 0, 1000}));
  auto store = Cluster::blank_store(protocol::kAnySlot, 0);
  store->identity.blank = false;
  store->identity.cluster = {6, 6};
  const FakeDataserver foreign(cluster->world().process("foreign").env(), Cluster::node_address(51), store);
  CHECK(refuses("ring.add_server", {to_string(Cluster::node_address(51))}));
  const Result<rpc::Value> status = cluster->call_by_hand("ring.status");
  REQUIRE(status.ok());
  CHECK(status->get<rpc::Struct>()->at("slots").get<rpc::Array>()->size() == 2);
  CHECK(status->get<rpc::Struct>()->at("lists").get<rpc::Array>()->size() == 2);
}

TEST_CASE("the rings of a setting that nothing has any more end, and the setting can be had again", "[holders]") {
  const auto cluster = cluster_with(2, 2, 4);
  const auto list_count = [&] {
    return cluster->call_by_hand("ring.status").value().get<rpc::Struct>()->at("lists").get<rpc::Array>()->size();
  };
  REQUIRE(cluster->call_by_hand("ns.set_redundancy", {"/", 3, 2, 0}).ok());
  CHECK(list_count() == 8);
  cluster->live(kSessionA, 15s);
  CHECK(list_count() == 4);
  CHECK(cluster->store(0)->lists.has_ended(Range{0}));
  CHECK(holders_of(*cluster).at(0).empty());
  REQUIRE(cluster->call_by_hand("ns.set_redundancy", {"/", 2, 2, 0}).ok());
  const auto made = cluster->make(kSessionA, 1, "f");
  REQUIRE(made.ok());
  CHECK(ring_index(made.reply.layout.ring) == 2);
  cluster->live(kSessionA, 15s);
  CHECK(list_count() == 4);
}

TEST_CASE("a drain for which the others have no space is refused, and nothing changes", "[holders]") {
  const auto cluster = cluster_with(2, 2);
  cluster->node(0).free_bytes = 0;
  cluster->live(kSessionA, 2s);
  const Result<rpc::Value> drained = cluster->call_by_hand("ring.drain_server", {2});
  REQUIRE_FALSE(drained.ok());
  CHECK_THAT(drained.error().message, Catch::Contains("1 MiB of space is missing"));
  cluster->live(kSessionA, 5s);
  CHECK(holders_of(*cluster).empty());
}

TEST_CASE("a new leader names the dataserver whose space a drain needs, and does not guess it", "[holders]") {
  const auto cluster = cluster_with(2, 2);
  cluster->kill_node(0);
  cluster->cut_server_power();
  REQUIRE(cluster->start_server().ok());
  const Result<rpc::Value> drained = cluster->call_by_hand("ring.drain_server", {2});
  REQUIRE_FALSE(drained.ok());
  CHECK_THAT(drained.error().message, Catch::Contains("dataserver 0 does not answer"));
  cluster->start_node(0);
  cluster->world().run_for(3s);
  CHECK(cluster->call_by_hand("ring.drain_server", {2}).ok());
}

TEST_CASE("a dataserver can be moved after hundreds of others have come and gone", "[holders]") {
  const auto cluster = installed_cluster();
  std::unique_ptr<FakeDataserver> node;
  for (Slot slot = 3; slot <= kSlotCountMax; ++slot) {
    node.reset();
    const std::string address = start_joining(*cluster, node, true);
    const Result<rpc::Value> added = cluster->call_by_hand("ring.add_server", {rpc::Value(address)});
    INFO((added.ok() ? "" : added.error().message));
    REQUIRE((added.ok() && *added == rpc::Value(slot)));
    cluster->live(kSessionA, 2s);
    REQUIRE(cluster->call_by_hand("ring.move_server", {rpc::Value(slot), rpc::Value(address)}).ok());
    REQUIRE(cluster->call_by_hand("ring.drain_server", {rpc::Value(slot)}).ok());
    cluster->live(kSessionA, 15s);
  }
}

TEST_CASE("a folder's redundancy is set and read by hand and as attributes", "[holders]") {
  const auto cluster = cluster_with(2, 2, 4);
  const std::uint32_t block_size = 2 * cluster->settings().block_size;
  const Result<rpc::Value> set = cluster->call_by_hand("ns.set_redundancy", {"/", 3, 2, block_size});
  REQUIRE(set.ok());
  CHECK(set->get<rpc::Struct>()->at("survives") ==
        rpc::Value("survives the loss of 2 servers for reading, 1 for writing"));
  const auto made = cluster->make(kSessionA, 1, "f");
  CHECK(made.reply.layout.copy_count == 3);
  CHECK(made.reply.layout.block_size == block_size);
  const auto attribute = [&](InodeNumber inode, const std::string& name) {
    protocol::GetXattrRequest request;
    request.call.session = kSessionA;
    request.inode = inode;
    request.name = "user.mendfs." + name;
    return cluster->call(request).reply.value;
  };
  CHECK(attribute(kRootInode, "copies") == "3");
  CHECK(attribute(made.reply.inode, "write_min") == "2");
  protocol::SetXattrRequest request;
  request.call = {.session = kSessionA, .sequence = 2, .answered_below = 0};
  request.inode = kRootInode;
  request.name = "user.mendfs.copies";
  request.value = "2";
  REQUIRE(cluster->call(request).ok());
  CHECK(attribute(kRootInode, "redundancy") ==
        "2 copies of each block: survives the loss of 1 server for reading, none for writing");
  CHECK(attribute(made.reply.inode, "copies") == "3");
  request.call.sequence = 3;
  request.inode = made.reply.inode;
  CHECK(cluster->call(request).meta.code == ErrorCode::InvalidArgument);
}

}  // namespace mendfs::metaserver

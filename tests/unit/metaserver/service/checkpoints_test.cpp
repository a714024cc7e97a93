#include <catch2/catch.hpp>
#include <map>
#include <set>

#include "block/placement.h"
#include "metaserver/group/gone_files.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

std::vector<std::string> names(Cluster& cluster) {
  std::vector<std::string> found;
  const Result<rpc::Value> answer = cluster.call_by_hand("checkpoint.list");
  REQUIRE(answer.ok());
  for (const rpc::Value& name : *answer->get<rpc::Array>()) found.push_back(*name.get<std::string>());
  return found;
}

std::string create(Cluster& cluster) {
  const Result<rpc::Value> made = cluster.call_by_hand("checkpoint.create");
  INFO((made.ok() ? "" : made.error().message));
  REQUIRE(made.ok());
  return *made->get<std::string>();
}

/// As the program does it: the metaserver ends by itself, and starts anew. The checkpoint of what there was before.
std::string restore(Cluster& cluster, const std::string& name) {
  const Result<rpc::Value> asked = cluster.call_by_hand("checkpoint.restore", {rpc::Value(name)});
  INFO((asked.ok() ? "" : asked.error().message));
  REQUIRE(asked.ok());
  (void)sim::run(cluster.world(), cluster.server().failed());
  cluster.kill_server();
  const Result<void> started = cluster.start_server();
  INFO((started.ok() ? "" : started.error().message));
  REQUIRE(started.ok());
  return *asked->get<std::string>();
}

std::vector<std::string> gone(Cluster& cluster) {
  std::vector<std::string> paths;
  std::string next = "0";
  do {
    const Result<rpc::Value> answer = cluster.call_by_hand("checkpoint.gone", {rpc::Value(next)});
    REQUIRE(answer.ok());
    const rpc::Struct& page = *answer->get<rpc::Struct>();
    for (const rpc::Value& file : *page.at("files").get<rpc::Array>())
      paths.push_back(*file.get<rpc::Struct>()->at("path").get<std::string>());
    next = *page.at("next").get<std::string>();
  } while (next != "0");
  return paths;
}

CutList cuts_of(std::vector<Cut> cuts) {
  CutList list;
  for (const Cut& cut : cuts) list.add(cut);
  return list;
}

}  // namespace

TEST_CASE("checkpoints are made by themselves, and the newest stay", "[checkpoints]") {
  Cluster cluster;
  cluster.start_nodes();
  cluster.options().checkpoint_every = 1min;
  cluster.options().checkpoints_kept = 3;
  REQUIRE(cluster.start_server().ok());
  cluster.world().run_for(90s);
  CHECK(names(cluster).empty());  // there is nothing to copy
  REQUIRE(cluster.mount(kSessionA, cluster.addresses()).ok());
  std::vector<std::string> before;
  for (std::size_t made = 1; made <= 5; ++made) {
    cluster.world().run_for(1min);
    const std::vector<std::string> now = names(cluster);
    CHECK(now.size() == std::min<std::size_t>(made, 3));
    if (!before.empty()) CHECK(now.back() > before.back());
    before = now;
  }
}

TEST_CASE("the daily checkpoint stays until there is a newer one", "[checkpoints]") {
  Cluster cluster;
  cluster.start_nodes();
  cluster.options().checkpoints_kept = 2;
  REQUIRE(cluster.start_server().ok());
  REQUIRE(cluster.mount(kSessionA, cluster.addresses()).ok());
  const auto create_at = [&](Duration later) {
    cluster.meta().loop().set_clock_skew(later);
    return create(cluster);
  };
  const std::string first = create_at(0h);
  (void)create_at(1h);
  const std::string hourly = create_at(23h);
  CHECK(names(cluster) == std::vector<std::string>{first, hourly});
  cluster.meta().kv().set_full(true);
  cluster.meta().loop().set_clock_skew(25h);
  (void)cluster.call_by_hand("checkpoint.create");
  CHECK(names(cluster).front() == first);
  cluster.meta().kv().set_full(false);
  const std::string second = create_at(26h);
  (void)create_at(27h);
  const std::string last = create_at(28h);
  CHECK(names(cluster) == std::vector<std::string>{second, last});
}

TEST_CASE("checkpoints go in the order in which they were made, whatever the clock said", "[checkpoints]") {
  Cluster cluster;
  cluster.start_nodes();
  cluster.options().checkpoints_kept = 3;
  REQUIRE(cluster.start_server().ok());
  REQUIRE(cluster.mount(kSessionA, cluster.addresses()).ok());
  std::vector<std::string> made;
  for (const Duration skew : {9000h, 9001h, 0h, 1h, -9000h, -8999h}) {
    cluster.meta().loop().set_clock_skew(skew);
    made.push_back(create(cluster));
  }
  CHECK(names(cluster) == std::vector<std::string>(made.end() - 3, made.end()));
}

TEST_CASE("names in the list of gone files cannot command a terminal", "[checkpoints]") {
  sim::SimWorld world;
  Disk& disk = world.process("meta").disk();
  REQUIRE(sim::run(world, add_gone_files(disk, {"/a\x1b[2J\r\n\xc2\x9b\x7f caf\xc3\xa9 \xc3\x9f"})).ok());
  const answers::GonePage page = read_gone_files(disk, 0).value();
  REQUIRE(page.files.size() == 1);
  CHECK(page.files.front().path == "/a?[2J???? caf\xc3\xa9 \xc3\x9f");
}

TEST_CASE("checkpoints of one second have names of their own", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  std::vector<std::string> made;
  for (int i = 0; i < 4; ++i) made.push_back(create(*cluster));
  CHECK(names(*cluster) == made);
  CHECK(std::set<std::string>(made.begin(), made.end()).size() == 4);
}

TEST_CASE("there is a way back from the wrong checkpoint", "[checkpoints]") {
  Cluster cluster;
  cluster.start_nodes();
  cluster.options().checkpoints_kept = 2;
  REQUIRE(cluster.start_server().ok());
  REQUIRE(cluster.mount(kSessionA, cluster.addresses()).ok());
  const std::string wrong = create(cluster);
  REQUIRE(cluster.make(kSessionA, 1, "later").ok());
  (void)create(cluster);
  const std::string saved = restore(cluster, wrong);
  CHECK(names(cluster) == std::vector<std::string>{wrong, saved});
  REQUIRE(cluster.mount(kSessionB, {}).ok());
  CHECK(cluster.lookup(kSessionB, "later").meta.code == ErrorCode::NotFound);
  (void)restore(cluster, saved);
  REQUIRE(cluster.mount(kSessionB, {}).ok());
  CHECK(cluster.lookup(kSessionB, "later").ok());
}

TEST_CASE("a restored metaserver takes later cuts and deletions from its dataservers", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  std::map<std::string, protocol::Attributes> files;
  std::uint64_t sequence = 0;
  for (const std::string name : {"deleted", "cut", "grown", "same"}) {
    const auto made = cluster->make(kSessionA, ++sequence, name);
    REQUIRE(made.ok());
    files[name] = made.reply;
  }
  const std::string name = create(*cluster);
  REQUIRE(cluster->make(kSessionA, ++sequence, "later").ok());
  // One dataserver may know more than the others.
  cluster->store(0)->cuts.push_back({files["deleted"].inode, {}, true});
  cluster->store(1)->cuts.push_back({files["cut"].inode, cuts_of({{4, 10}, {7, 20}}), false});
  cluster->store(2)->cuts.push_back({files["cut"].inode, cuts_of({{4, 10}}), false});
  for (std::size_t i = 0; i < 3; ++i) {
    cluster->node(i).extents[files["cut"].inode] = 10 + i;
    cluster->node(i).extents[files["grown"].inode] = 1000 * i;
  }
  // Twice in a row, and the second time there is nothing to find.
  for (int round = 0; round < 2; ++round) {
    (void)restore(*cluster, name);
    REQUIRE(cluster->mount(kSessionB, {}).ok());
    CHECK(cluster->lookup(kSessionB, "deleted").meta.code == ErrorCode::NotFound);
    CHECK(cluster->lookup(kSessionB, "later").meta.code == ErrorCode::NotFound);
    CHECK(cluster->lookup(kSessionB, "cut").reply.size == 20);  // its last truncate, beyond its data
    CHECK(cluster->lookup(kSessionB, "cut").reply.cuts.number() == 7);
    CHECK(cluster->lookup(kSessionB, "grown").reply.size == 2000);
    CHECK(cluster->lookup(kSessionB, "same").reply.change == files["same"].change);
    CHECK(gone(*cluster) == std::vector<std::string>{"/deleted"});
    CHECK(cluster->make(kSessionB, static_cast<std::uint64_t>(round) + 1, "new").ok());
  }
}

TEST_CASE("a restored metaserver serves once all dataservers have answered", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const auto made = cluster->make(kSessionA, 1, "a");
  REQUIRE(made.ok());
  const std::string name = create(*cluster);
  cluster->store(2)->cuts.push_back({made.reply.inode, {}, true});
  cluster->kill_node(2);
  const Time begun = cluster->world().now();
  std::shared_ptr<std::optional<Called<protocol::RenewRequest>>> meanwhile;
  cluster->world().after(15s, [&] { meanwhile = cluster->begin(protocol::RenewRequest()); });
  cluster->world().after(20s, [&] { cluster->start_node(2); });
  (void)restore(*cluster, name);
  CHECK(cluster->world().now() - begun >= 20s);
  REQUIRE((meanwhile && *meanwhile));
  CHECK((*meanwhile)->meta.message.find("dataserver 2 at 127.0.0.1:2224 must answer first") != std::string::npos);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  CHECK(cluster->lookup(kSessionB, "a").meta.code == ErrorCode::NotFound);
}

TEST_CASE("a restored metaserver learns who has joined, who has left and who holds what", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const std::string name = create(*cluster);
  const std::string address = to_string(Cluster::node_address(50));
  auto store = Cluster::blank_store(protocol::kAnySlot, 0);
  const FakeDataserver joined(cluster->world().process("joining").env(), Cluster::node_address(50), store);
  REQUIRE(cluster->call_by_hand("ring.add_server", {rpc::Value(address)}).ok());
  store->complete = true;
  cluster->live(kSessionA, 2s);
  REQUIRE(cluster->call_by_hand("ring.drain_server", {rpc::Value(0)}).ok());
  cluster->live(kSessionA, 30s);
  REQUIRE(cluster->node(0).has_left);
  cluster->kill_node(0);
  const HolderTable before = store->lists;
  REQUIRE(before.ranges_of(0).empty());
  for (int round = 0; round < 2; ++round) {
    (void)restore(*cluster, name);
    const auto mounted = cluster->mount(kSessionB, cluster->addresses());
    REQUIRE(mounted.ok());
    HolderTable lists;
    for (const HolderList& list : mounted.reply.ring.lists) lists.update(list);
    for (const auto& [range, list] : before.lists()) CHECK(*lists.find(range) == list);
    CHECK(mounted.reply.ring.slots.size() == 4);
    CHECK(mounted.reply.ring.slots[0].address.empty());
    CHECK(mounted.reply.ring.slots[3].address == address);
    const auto made = cluster->make(kSessionB, static_cast<std::uint64_t>(round) + 1, "new");
    REQUIRE(made.ok());
    CHECK(made.reply.layout.slot_count == 3);
    for (const Range range : all_ranges(made.reply.layout)) CHECK_FALSE(lists.find(range)->has(0));
    cluster->live(kSessionB, 3s);
    CHECK(store->lists.newest() == lists.newest());
  }
}

TEST_CASE("a dataserver that was away during a restore obeys afterwards", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->settings().write_min < cluster->settings().copy_count);
  const std::string name = create(*cluster);
  cluster->kill_server();
  REQUIRE(cluster->start_server().ok());
  cluster->live(kSessionA, 2s);
  cluster->kill_node(1);
  cluster->live(kSessionA, 6s);
  (void)restore(*cluster, name);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  cluster->start_node(1);
  cluster->live(kSessionB, 3s);
  CHECK(cluster->node(1).last_grant > Time{});
  CHECK(cluster->make(kSessionB, 1, "a").ok());
}

TEST_CASE("bytes that were moved since the checkpoint are found", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  std::map<std::string, protocol::Attributes> files;
  std::uint64_t sequence = 0;
  for (const std::string name : {"moved", "gone"}) {
    const auto made = cluster->make(kSessionA, ++sequence, name);
    REQUIRE(made.ok());
    files[name] = made.reply;
  }
  const std::string name = create(*cluster);
  const Layout layout = files["moved"].layout;
  const auto moved = [&](InodeNumber from, InodeNumber to) {
    cluster->store(1)->cuts.push_back({from, {}, true, {to, layout}});
    cluster->store(2)->cuts.push_back({from, {}, true, {}});
  };
  moved(files["moved"].inode, 1001);
  moved(1001, 1002);
  cluster->store(0)->cuts.push_back({1002, cuts_of({{3, 10}}), false, {}});
  cluster->node(2).extents[1002] = 700;
  moved(files["gone"].inode, 1003);
  cluster->store(0)->cuts.push_back({1003, {}, true, {}});
  for (int round = 0; round < 2; ++round) {
    (void)restore(*cluster, name);
    REQUIRE(cluster->mount(kSessionB, {}).ok());
    const auto found = cluster->lookup(kSessionB, "moved");
    REQUIRE(found.ok());
    CHECK(found.reply.inode == files["moved"].inode);
    CHECK(found.reply.data() == 1002);
    CHECK(found.reply.size == 700);
    CHECK(found.reply.cuts.number() == 3);
    CHECK(gone(*cluster) == std::vector<std::string>{"/gone"});
  }
}

TEST_CASE("a directory from an old backup takes later deletions over when it is asked to", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const auto made = cluster->make(kSessionA, 1, "a");
  REQUIRE(made.ok());
  cluster->kill_server();
  cluster->store(0)->durable_index += 1000;
  cluster->store(0)->cuts.push_back({made.reply.inode, {}, true});
  cluster->meta().disk().put(kRestoreName, "-\n");
  REQUIRE(cluster->start_server().ok());
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  CHECK(cluster->lookup(kSessionB, "a").meta.code == ErrorCode::NotFound);
  CHECK(cluster->make(kSessionB, 1, "b").ok());
}

TEST_CASE("another checkpoint can be taken while a restore still looks for the dataservers", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const std::string name = create(*cluster);
  cluster->meta().disk().put(kRestoreName, "- 1 far:2222\n");
  REQUIRE(cluster->call_by_hand("checkpoint.restore", {rpc::Value(name)}).ok());
  const Result<std::string> asked = read_small_file(cluster->meta().disk(), kRestoreName, 4096);
  REQUIRE(asked.ok());
  CHECK(asked->starts_with(name));
  CHECK(asked->find(" far:2222") != std::string::npos);
  CHECK(asked->find(' ' + cluster->addresses()[0]) != std::string::npos);
}

TEST_CASE("a damaged checkpoint is refused, and nothing changes", "[checkpoints]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const std::string name = create(*cluster);
  cluster->meta().kv().corrupt(checkpoint_path(name));
  const Result<rpc::Value> refused = cluster->call_by_hand("checkpoint.restore", {rpc::Value(name)});
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message.find("the checkpoint " + name + " cannot be used") != std::string::npos);
  CHECK(names(*cluster) == std::vector<std::string>{name});
  CHECK(cluster->make(kSessionA, 1, "a").ok());
}

}  // namespace mendfs::metaserver

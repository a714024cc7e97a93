#include <algorithm>
#include <catch2/catch.hpp>

#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

protocol::RemoveRequest remove_request(SessionId session, std::uint64_t sequence, const std::string& name) {
  protocol::RemoveRequest request;
  request.call = {.session = session, .sequence = sequence, .answered_below = 0};
  request.parent = kRootInode;
  request.name = name;
  return request;
}

bool has_deletion(FakeDataserver& node, InodeNumber inode) {
  return std::any_of(node.store().cuts.begin(), node.store().cuts.end(),
                     [&](const protocol::CutRecord& record) { return record.inode == inode && record.deleted; });
}

protocol::ReportRequest settle(SessionId session, std::uint64_t sequence, InodeNumber inode, std::uint64_t size) {
  protocol::ReportRequest request;
  request.call = {.session = session, .sequence = sequence, .answered_below = 0};
  request.inode = inode;
  request.size = size;
  return request;
}

protocol::SetAttributesRequest shrink(SessionId session, std::uint64_t sequence, InodeNumber inode,
                                      std::uint64_t size) {
  protocol::SetAttributesRequest request;
  request.call = {.session = session, .sequence = sequence, .answered_below = 0};
  request.inode = inode;
  request.size = size;
  return request;
}

}  // namespace

TEST_CASE("a session that renews lives on; one that does not is refused and fenced on every dataserver", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  cluster->live(kSessionA, 14s);
  CHECK(cluster->renew(kSessionA).ok());
  CHECK(cluster->renew(kSessionB).meta.code == ErrorCode::Refused);
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(cluster->node(i).fences.size() == 1);
    CHECK(cluster->node(i).fences[0].session == kSessionB);
  }
}

TEST_CASE("a dataserver that knows higher fences from lost metadata is told of new ones", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  cluster->node(1).store().fence = 5;
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  cluster->live(kSessionA, 14s);
  REQUIRE(cluster->node(1).fences.size() == 1);
  CHECK(cluster->node(1).fences[0].session == kSessionB);
}

TEST_CASE("a wiped dataserver is told of all fences, also if one was made while it was down", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  cluster->live(kSessionA, 14s);
  cluster->kill_node(1);
  cluster->world().run_for(14s);
  REQUIRE(cluster->node(0).fences.size() == 2);
  cluster->store(1) = Cluster::blank_store(1, 3);
  cluster->start_node(1);
  REQUIRE(cluster->world().run_until([&] { return cluster->node(1).last_grant != Time{}; }, 5s));
  CHECK(std::ranges::count(cluster->node(1).fences, kSessionB, &protocol::Fence::session) == 1);
}

TEST_CASE("a restart gives every session a full lease", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  cluster->world().run_for(9s);
  cluster->kill_server();
  REQUIRE(cluster->start_server().ok());
  cluster->world().run_for(9s);
  CHECK(cluster->renew(kSessionA).ok());
}

TEST_CASE("a metaserver that stood still fences nobody for it", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  cluster->world().run_for(2s);
  cluster->meta().loop().set_paused(true);
  cluster->world().run_for(60s);
  cluster->meta().loop().set_paused(false);
  cluster->world().run_for(2s);
  CHECK(cluster->renew(kSessionA).ok());
  cluster->world().run_for(12s);
  CHECK(cluster->renew(kSessionA).meta.code == ErrorCode::Refused);
}

TEST_CASE("an unlinked file is deleted once its session has let go of it", "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a").reply.inode;
  REQUIRE(cluster->call(remove_request(kSessionA, 2, "a")).ok());
  cluster->live(kSessionA, 20s);
  for (std::size_t i = 0; i < 3; ++i) CHECK_FALSE(has_deletion(cluster->node(i), inode));
  const auto asked = cluster->renew(kSessionA);
  REQUIRE(asked.reply.unlinked == std::vector<InodeNumber>{inode});
  CHECK(cluster->renew(kSessionA, {inode}).reply.unlinked.empty());
  cluster->world().run_for(2s);
  for (std::size_t i = 0; i < 3; ++i) CHECK(has_deletion(cluster->node(i), inode));
}

TEST_CASE("an unlinked file is kept for a session that lapsed with it open, until the next one lets go of it",
          "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber open = cluster->make(kSessionB, 1, "open").reply.inode;
  const InodeNumber closed = cluster->make(kSessionB, 2, "closed").reply.inode;
  const InodeNumber huge = cluster->make(kSessionA, 1, "huge").reply.inode;
  REQUIRE(cluster->call(settle(kSessionA, 2, huge, 1000000)).ok());
  REQUIRE(cluster->call(remove_request(kSessionB, 3, "closed")).ok());
  (void)cluster->renew(kSessionB);
  (void)cluster->renew(kSessionB, {closed});
  // B sleeps from now on. A file that it has not seen, and that is larger than the free space, must not cost it its
  // own.
  REQUIRE(cluster->call(remove_request(kSessionB, 4, "open")).ok());
  REQUIRE(cluster->call(remove_request(kSessionA, 3, "huge")).ok());
  (void)cluster->renew(kSessionA);
  (void)cluster->renew(kSessionA, {open, closed, huge});
  cluster->live(kSessionA, 15s);
  CHECK(cluster->renew(kSessionB).meta.code == ErrorCode::Refused);
  CHECK(has_deletion(cluster->node(0), closed));
  CHECK(has_deletion(cluster->node(0), huge));
  cluster->kill_server();
  REQUIRE(cluster->start_server().ok());
  (void)cluster->renew(kSessionA);
  (void)cluster->renew(kSessionA, {open});
  cluster->live(kSessionA, 10min);
  CHECK_FALSE(has_deletion(cluster->node(0), open));

  protocol::OpenSessionRequest next;
  next.level = kLevel;
  next.call.session = {3, 3};
  next.follows = kSessionB;
  REQUIRE(cluster->call(next).ok());
  cluster->world().run_for(2s);
  CHECK_FALSE(has_deletion(cluster->node(0), open));
  protocol::GetAttributesRequest look;
  look.call.session = {3, 3};
  look.inode = open;
  CHECK(cluster->call(look).ok());
  CHECK(cluster->renew({3, 3}).reply.unlinked == std::vector<InodeNumber>{open});
  (void)cluster->renew({3, 3}, {open});
  cluster->world().run_for(2s);
  CHECK(has_deletion(cluster->node(0), open));
}

TEST_CASE("the status has the kind that a client has stated, whatever its name", "[sessions]") {
  const auto cluster = mounted_cluster();
  protocol::OpenSessionRequest request;
  request.call.session = {3, 3};
  request.client_name = "h:1:/mnt";
  request.client_kind = answers::ClientKind::Gateway;
  REQUIRE(cluster->call(request).ok());
  const Result<answers::ClusterStatus> status = sim::run(cluster->world(), cluster->server().status());
  REQUIRE(status.ok());
  std::string kind;
  for (const answers::Session& session : status->sessions)
    if (session.client == request.client_name) kind = session.kind;
  CHECK(kind == "gateway");
}

TEST_CASE("a session that lapses before its client has heard of it leaves what it was to go on with", "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a").reply.inode;
  REQUIRE(cluster->call(remove_request(kSessionA, 2, "a")).ok());
  cluster->world().run_for(20s);
  protocol::OpenSessionRequest next;
  next.level = kLevel;
  next.follows = kSessionA;
  for (const SessionId session : {SessionId{3, 1}, SessionId{3, 2}}) {
    next.call.session = session;
    REQUIRE(cluster->call(next).ok());
    cluster->world().run_for(30s);
  }
  CHECK_FALSE(has_deletion(cluster->node(0), inode));
}

TEST_CASE("files that a lapsed session has not seen are the first to go when the disks fill", "[sessions]") {
  const NoTrash no_trash;
  const bool restarts = GENERATE(false, true);
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  // `size` counts the bytes of files, before they are copied.
  const auto leave_free = [&](std::uint64_t size) {
    for (std::size_t i = 0; i < 3; ++i) cluster->node(i).free_bytes = size * cluster->settings().copy_count / 3;
  };
  leave_free(450'000);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber unseen = cluster->make(kSessionA, 1, "unseen").reply.inode;
  const InodeNumber open = cluster->make(kSessionB, 1, "open").reply.inode;
  REQUIRE(cluster->call(settle(kSessionA, 2, unseen, 200'000)).ok());
  REQUIRE(cluster->call(settle(kSessionB, 2, open, 150'000)).ok());
  REQUIRE(cluster->call(remove_request(kSessionB, 3, "open")).ok());
  REQUIRE(cluster->call(remove_request(kSessionA, 3, "unseen")).ok());
  const auto live = [&] {
    (void)cluster->renew(kSessionA);
    (void)cluster->renew(kSessionA, {open, unseen});
    cluster->live(kSessionA, 15s);
  };
  live();
  CHECK_FALSE(has_deletion(cluster->node(0), unseen));
  if (restarts) {
    cluster->kill_server();
    REQUIRE(cluster->start_server().ok());
  }
  leave_free(300'000);
  live();
  CHECK(has_deletion(cluster->node(0), unseen));
  CHECK_FALSE(has_deletion(cluster->node(0), open));
}

TEST_CASE("a file that grows after the lapse is not kept in space that is needed", "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionA, 1, "scratch").reply.inode;
  REQUIRE(cluster->call(remove_request(kSessionA, 2, "scratch")).ok());
  cluster->live(kSessionA, 15s);
  REQUIRE(cluster->call(settle(kSessionA, 3, inode, 500)).ok());
  (void)cluster->renew(kSessionA, {inode});
  cluster->live(kSessionA, 5s);
  CHECK_FALSE(has_deletion(cluster->node(0), inode));
  for (std::size_t i = 0; i < 3; ++i) cluster->node(i).free_bytes = 100;
  cluster->live(kSessionA, 5s);
  CHECK(has_deletion(cluster->node(0), inode));
}

TEST_CASE("a leader waits for all dataservers before it finds no space for an unlinked file", "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster(4);
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a").reply.inode;
  REQUIRE(cluster->call(settle(kSessionA, 2, inode, 500)).ok());
  REQUIRE(cluster->call(remove_request(kSessionA, 3, "a")).ok());
  for (std::size_t i = 0; i < 4; ++i) cluster->node(i).free_bytes = i == 0 ? 100 : 600;
  cluster->world().run_for(20s);
  const bool is_leader_new = GENERATE(true, false);
  if (is_leader_new) cluster->kill_server();
  cluster->kill_node(2);
  if (is_leader_new) REQUIRE(cluster->start_server().ok());
  const bool are_back_in_time = GENERATE(true, false);
  cluster->world().run_for(are_back_in_time ? 5min : 11min);
  cluster->start_node(2);
  cluster->world().run_for(20s);
  CHECK(has_deletion(cluster->node(0), inode) == !are_back_in_time);
}

TEST_CASE("an unlinked file is not kept longer than a day, nor in space that is needed", "[sessions]") {
  const NoTrash no_trash;
  for (const bool is_full : {false, true}) {
    const auto cluster = std::make_unique<Cluster>();
    cluster->options().keep_left_open = 60s;
    cluster->start_nodes();
    REQUIRE(cluster->start_server().ok());
    REQUIRE(cluster->mount(kSessionA, cluster->addresses()).ok());
    REQUIRE(cluster->mount(kSessionB, {}).ok());
    const InodeNumber inode = cluster->make(kSessionB, 1, "a").reply.inode;
    REQUIRE(cluster->call(settle(kSessionB, 2, inode, 500)).ok());
    REQUIRE(cluster->call(remove_request(kSessionB, 3, "a")).ok());
    const auto live = [&](Duration duration) {
      (void)cluster->renew(kSessionA, {inode});
      cluster->live(kSessionA, duration);
      (void)cluster->renew(kSessionA, {inode});
      cluster->world().run_for(2s);
    };
    live(20s);
    // A wrong clock changes nothing.
    cluster->meta().loop().set_clock_skew(365 * 24h);
    live(3s);
    CHECK_FALSE(has_deletion(cluster->node(0), inode));
    if (is_full)
      for (std::size_t i = 0; i < 3; ++i) cluster->node(i).free_bytes = 100;
    live(is_full ? 3s : 60s);
    CHECK(has_deletion(cluster->node(0), inode));
  }
}

TEST_CASE("an answer to a question never asked counts for nothing", "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a").reply.inode;
  (void)cluster->renew(kSessionA, {inode});
  REQUIRE(cluster->call(remove_request(kSessionA, 2, "a")).ok());
  CHECK(cluster->renew(kSessionA).reply.unlinked == std::vector<InodeNumber>{inode});
}

TEST_CASE("an open of a file that the session has let go of is stale", "[sessions]") {
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionA, 1, "a").reply.inode;
  REQUIRE(cluster->call(remove_request(kSessionA, 2, "a")).ok());
  (void)cluster->renew(kSessionA);
  (void)cluster->renew(kSessionA, {inode});
  protocol::OpenRequest open;
  open.call.session = kSessionA;
  open.inode = inode;
  CHECK(cluster->call(open).meta.code == ErrorCode::StaleHandle);
  open.call.session = kSessionB;
  CHECK(cluster->call(open).ok());
}

TEST_CASE("deletions wait for a dataserver that is down, and reach it when it is back", "[sessions]") {
  const TwoCopies two_copies;  // so that the stopped dataserver stays on the holder lists
  const NoTrash no_trash;
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a").reply.inode;
  REQUIRE(cluster->call(remove_request(kSessionA, 2, "a")).ok());
  cluster->kill_node(1);
  (void)cluster->renew(kSessionA);
  (void)cluster->renew(kSessionA, {inode});
  cluster->live(kSessionA, 20s);
  CHECK(has_deletion(cluster->node(0), inode));
  CHECK(cluster->call_by_hand("ring.status")->get<rpc::Struct>()->at("cuts_pending") == rpc::Value(1));
  cluster->start_node(1);
  cluster->live(kSessionA, 3s);
  CHECK(has_deletion(cluster->node(1), inode));
  CHECK(cluster->call_by_hand("ring.status")->get<rpc::Struct>()->at("cuts_pending") == rpc::Value(0));
}

TEST_CASE("the size of a file whose writer died is found from the data, after the fence", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionB, 1, "a", true).reply.inode;
  REQUIRE(cluster->call(settle(kSessionB, 2, inode, 100)).ok());
  cluster->node(0).extents[inode] = 700;
  cluster->node(2).extents[inode] = 900;
  cluster->live(kSessionA, 9s);
  CHECK(cluster->lookup(kSessionA, "a").reply.size == 100);
  cluster->live(kSessionA, 5s);
  CHECK(cluster->lookup(kSessionA, "a").reply.size == 900);
}

TEST_CASE("sizes are not recovered while a dataserver may still take the dead writer's bytes", "[sessions]") {
  const TwoCopies two_copies;  // so that the stopped dataserver stays on the holder lists
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionB, 1, "a", true).reply.inode;
  REQUIRE(cluster->call(settle(kSessionB, 2, inode, 0)).ok());
  for (std::size_t i = 0; i < 3; ++i) cluster->node(i).extents[inode] = 512;
  cluster->live(kSessionA, 8s);
  cluster->kill_node(1);
  cluster->live(kSessionA, 10s);
  CHECK(cluster->lookup(kSessionA, "a").reply.size == 0);
  // Its grant is over now, but it has not answered how far its data reaches.
  cluster->live(kSessionA, 5s);
  CHECK(cluster->lookup(kSessionA, "a").reply.size == 0);
  CHECK(cluster->call_by_hand("ring.status")->get<rpc::Struct>()->at("sizes_pending") == rpc::Value(1));
  cluster->start_node(1);
  cluster->live(kSessionA, 3s);
  CHECK(cluster->lookup(kSessionA, "a").reply.size == 512);
  CHECK(cluster->call_by_hand("ring.status")->get<rpc::Struct>()->at("sizes_pending") == rpc::Value(0));
}

TEST_CASE("a shrink is told to every dataserver, and answered at once when nobody else writes", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a", true).reply.inode;
  REQUIRE(cluster->call(settle(kSessionA, 2, inode, 1000)).ok());
  cluster->kill_node(2);
  const Time begun = cluster->world().now();
  const auto cut = cluster->call(shrink(kSessionA, 3, inode, 10));
  REQUIRE(cut.ok());
  CHECK(cluster->world().now() - begun < 100ms);
  cluster->start_node(2);
  cluster->live(kSessionA, 3s);
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE_FALSE(cluster->node(i).store().cuts.empty());
    CHECK(cluster->node(i).store().cuts.back().cuts == cut.reply.cuts);
  }
}

TEST_CASE("a change of size that cuts nothing off is no cut, unless another session writes", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionA, 1, "a", true).reply.inode;
  std::uint64_t sequence = 1;
  for (const std::uint64_t size : {0, 100, 100, 1000}) {
    cluster->world().run_for(1s);
    const auto changed = cluster->call(shrink(kSessionA, ++sequence, inode, size));
    REQUIRE(changed.ok());
    CHECK(changed.reply.size == size);
    CHECK(changed.reply.cuts.number() == 0);
  }
  // Nobody hears of a new file whose size is owed.
  REQUIRE(cluster->call(settle(kSessionA, ++sequence, inode, 1000)).ok());
  // B may have written, and tells of it a second later.
  protocol::OpenRequest open;
  open.call = {.session = kSessionB, .sequence = 1, .answered_below = 0};
  open.inode = inode;
  open.write = true;
  REQUIRE(cluster->call(open).ok());
  const auto cut = cluster->call(shrink(kSessionA, ++sequence, inode, 2000));
  REQUIRE(cut.ok());
  CHECK(cut.reply.cuts.number() == 1);
}

TEST_CASE("a second shrink reaches those that know the first while another dataserver is down", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  const InodeNumber inode = cluster->make(kSessionA, 1, "a", true).reply.inode;
  cluster->kill_node(2);
  for (std::uint64_t round = 0; round < 3; ++round) {
    protocol::ReportRequest grow = settle(kSessionA, 2 + 2 * round, inode, 1000);
    grow.cut = round;
    REQUIRE(cluster->call(grow).ok());
    REQUIRE(cluster->call(shrink(kSessionA, 3 + 2 * round, inode, 10)).ok());
    cluster->live(kSessionA, 2s);
    for (std::size_t i = 0; i < 2; ++i) {
      REQUIRE_FALSE(cluster->node(i).store().cuts.empty());
      CHECK(cluster->node(i).store().cuts.back().cuts.number() == round + 1);
    }
  }
}

TEST_CASE("a shrink of a file that another session writes is answered when every dataserver knows", "[sessions]") {
  const TwoCopies two_copies;  // so that the stopped dataserver stays on the holder lists
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionB, 1, "a", true).reply.inode;
  REQUIRE(cluster->call(settle(kSessionB, 2, inode, 1000)).ok());
  cluster->kill_node(2);
  cluster->world().after(4s, [&] { cluster->start_node(2); });
  const Time begun = cluster->world().now();
  REQUIRE(cluster->call(shrink(kSessionA, 1, inode, 10)).ok());
  CHECK(cluster->world().now() - begun >= 4s);
  for (std::size_t i = 0; i < 3; ++i) CHECK_FALSE(cluster->node(i).store().cuts.empty());
}

TEST_CASE("who shrinks a file while a dataserver stays away is told to ask again", "[sessions]") {
  const TwoCopies two_copies;  // so that the stopped dataserver stays on the holder lists
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  REQUIRE(cluster->mount(kSessionB, {}).ok());
  const InodeNumber inode = cluster->make(kSessionB, 1, "a", true).reply.inode;
  REQUIRE(cluster->call(settle(kSessionB, 2, inode, 1000)).ok());
  cluster->kill_node(2);
  const Time begun = cluster->world().now();
  CHECK(cluster->call(shrink(kSessionA, 1, inode, 10)).meta.code == ErrorCode::Unavailable);
  CHECK(cluster->world().now() - begun < timing::kMetaCallTimeout);
  cluster->start_node(2);
  REQUIRE(cluster->call(shrink(kSessionA, 1, inode, 10)).ok());
}

TEST_CASE("a clean unmount ends the session without a fence", "[sessions]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  protocol::CloseSessionRequest close;
  close.call.session = kSessionA;
  REQUIRE(cluster->call(close).ok());
  CHECK(cluster->renew(kSessionA).meta.code == ErrorCode::Refused);
  cluster->world().run_for(15s);
  for (std::size_t i = 0; i < 3; ++i) CHECK(cluster->node(i).fences.empty());
}

}  // namespace mendfs::metaserver

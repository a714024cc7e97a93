#include "protocol/meta/locks.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <memory>
#include <optional>

#include "protocol/common/timing.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

using protocol::LockResult;
using protocol::LockType;
using News = protocol::AwaitLockRequest::News;

/// Two mounts, a file, and questions that wait while others are asked.
struct LockedCluster {
  LockedCluster() : cluster(mounted_cluster()) {
    REQUIRE(cluster);
    REQUIRE(cluster->mount(kSessionB, {}).ok());
    inode = cluster->make(kSessionA, sequence++, "db").reply.inode;
  }

  protocol::LockRequest request(SessionId session, LockType type, protocol::ByteSpan bytes = {}) {
    protocol::LockRequest lock;
    lock.call = {.session = session, .sequence = sequence++, .answered_below = 0};
    lock.inode = inode;
    lock.lock = {.owner = {}, .type = type, .bytes = bytes, .pid = 42, .since = 0};
    lock.parent = kRootInode;
    lock.name = "db";
    return lock;
  }
  LockResult lock(SessionId session, LockType type, protocol::ByteSpan bytes = {}) {
    const auto answer = cluster->call(request(session, type, bytes));
    REQUIRE(answer.ok());
    return answer.reply.result;
  }
  void unlock(SessionId session, bool has_written = false, protocol::LockKind kind = protocol::LockKind::Posix) {
    protocol::UnlockRequest release;
    release.call = {.session = session, .sequence = sequence++, .answered_below = 0};
    release.inode = inode;
    release.owner.kind = kind;
    release.has_written = has_written;
    REQUIRE(cluster->call(release).ok());
  }
  void claim(SessionId session, protocol::FileLocks locks) {
    protocol::ClaimLocksRequest claim;
    claim.call = {.session = session, .sequence = sequence++, .answered_below = 0};
    claim.files = {{inode, std::move(locks)}};
    REQUIRE(cluster->call(claim).ok());
  }

  template <class Request>
  using Answer = std::shared_ptr<std::optional<typename Request::Answer>>;
  template <class Request>
  static Task<void> ask(Cluster* cluster, std::string packed, Answer<Request> answer) {
    Network& network = cluster->world().process("client").env().network;
    const Result<std::string> reply =
        co_await rpc::call_packed(network, Cluster::meta_address(), Request::kMethod, std::move(packed),
                                  cluster->world().now() + timing::kMetaCallTimeout);
    if (!reply.ok()) co_return;
    const auto meta = unpack<protocol::MetaReply>(*reply);
    *answer = *unpack<typename Request::Answer>(meta->body);
  }
  /// Its answer comes while others are asked.
  template <class Request>
  Answer<Request> begin(Request question) {
    auto answer = std::make_shared<std::optional<typename Request::Answer>>();
    scope.spawn(ask<Request>(cluster.get(), pack(question), answer));
    cluster->world().run_for(10ms);
    return answer;
  }
  Answer<protocol::AwaitLockRequest> wait(SessionId session, LockType type, std::uint64_t number,
                                          protocol::ByteSpan bytes = {},
                                          protocol::LockKind kind = protocol::LockKind::Posix) {
    protocol::AwaitLockRequest question;
    question.call.session = session;
    question.inode = inode;
    question.lock = {.owner = {{}, 0, kind}, .type = type, .bytes = bytes, .pid = 0, .since = 0};
    question.wait = number;
    return begin(question);
  }
  /// The right to append.
  LockResult append(SessionId session) {
    protocol::LockRequest wish = request(session, LockType::Exclusive);
    wish.lock.owner.kind = protocol::LockKind::Append;
    const auto answer = cluster->call(wish);
    REQUIRE(answer.ok());
    return answer.reply.result;
  }
  void live(Duration duration) {
    const Time end = cluster->world().now() + duration;
    while (cluster->world().now() < end) {
      (void)cluster->renew(kSessionA);
      (void)cluster->renew(kSessionB);
      cluster->world().run_for(std::min<Duration>(1s, end - cluster->world().now()));
    }
  }

  std::unique_ptr<Cluster> cluster;
  std::uint64_t sequence = 1;
  InodeNumber inode = 0;
  Scope scope;
};

std::optional<News> news_of(const LockedCluster::Answer<protocol::AwaitLockRequest>& answer) {
  return *answer ? std::optional((*answer)->news) : std::nullopt;
}

}  // namespace

TEST_CASE("who waits for a lock hears when it is released", "[locks]") {
  LockedCluster c;
  REQUIRE(c.lock(kSessionA, LockType::Exclusive) == LockResult::Granted);
  CHECK(c.lock(kSessionB, LockType::Shared) == LockResult::Taken);
  const auto waiting = c.wait(kSessionB, LockType::Exclusive, 1);
  c.live(2s);
  CHECK_FALSE(*waiting);
  c.unlock(kSessionA);
  c.cluster->world().run_for(100ms);
  CHECK(news_of(waiting) == News::Free);
  CHECK(c.lock(kSessionB, LockType::Exclusive) == LockResult::Granted);
  CHECK(c.lock(kSessionA, LockType::Shared) == LockResult::Taken);
}

TEST_CASE("who waits long is told to ask again, and has kept the place", "[locks]") {
  LockedCluster c;
  REQUIRE(c.lock(kSessionA, LockType::Exclusive, {0, 9}) == LockResult::Granted);
  const auto early = c.wait(kSessionB, LockType::Exclusive, 1, {0, 5});
  c.live(5s);
  const auto late = c.wait(kSessionB, LockType::Exclusive, 2, {0, 6});
  c.live(4s);
  CHECK(news_of(early) == News::StillTaken);
  const auto again = c.wait(kSessionB, LockType::Exclusive, 1, {0, 5});
  c.unlock(kSessionA);
  c.cluster->world().run_for(100ms);
  CHECK(news_of(again) == News::Free);
}

TEST_CASE("the next one is told if nobody takes a lock that is free", "[locks]") {
  LockedCluster c;
  REQUIRE(c.cluster->mount({3, 3}, {}).ok());
  REQUIRE(c.lock(kSessionA, LockType::Exclusive) == LockResult::Granted);
  const auto first = c.wait(kSessionB, LockType::Exclusive, 1);
  const auto second = c.wait({3, 3}, LockType::Exclusive, 1);
  c.unlock(kSessionA);
  c.cluster->world().run_for(100ms);
  CHECK(news_of(first) == News::Free);
  CHECK_FALSE(*second);
  c.cluster->world().run_for(1s);
  CHECK(news_of(second) == News::Free);
}

TEST_CASE("a wait that is over is answered, and holds nobody up", "[locks]") {
  LockedCluster c;
  REQUIRE(c.lock(kSessionA, LockType::Exclusive) == LockResult::Granted);
  const auto waiting = c.wait(kSessionB, LockType::Exclusive, 9);
  protocol::EndWaitRequest end;
  end.call.session = kSessionB;
  end.wait = 9;
  REQUIRE(c.cluster->call(end).ok());
  c.cluster->world().run_for(100ms);
  CHECK(news_of(waiting) == News::StillTaken);
}

TEST_CASE("a wait that could never end is refused", "[locks]") {
  LockedCluster c;
  REQUIRE(c.lock(kSessionA, LockType::Exclusive, {0, 0}) == LockResult::Granted);
  REQUIRE(c.lock(kSessionB, LockType::Exclusive, {1, 1}) == LockResult::Granted);
  const auto first = c.wait(kSessionA, LockType::Exclusive, 1);
  CHECK_FALSE(*first);
  CHECK(news_of(c.wait(kSessionB, LockType::Exclusive, 1)) == News::Deadlock);
  c.unlock(kSessionB);
  c.cluster->world().run_for(100ms);
  CHECK(news_of(first) == News::Free);
}

TEST_CASE("a power cut right after a grant keeps the lock, and nobody waits for claims", "[locks]") {
  LockedCluster c;
  c.live(1s);
  REQUIRE(c.lock(kSessionA, LockType::Exclusive, {0, 9}) == LockResult::Granted);
  c.cluster->cut_server_power();
  REQUIRE(c.cluster->start_server().ok());
  CHECK(c.lock(kSessionB, LockType::Exclusive, {0, 9}) == LockResult::Taken);
  CHECK(c.lock(kSessionB, LockType::Exclusive, {10, 19}) == LockResult::Granted);
}

TEST_CASE("after a restore nobody gets a lock before all mounts have said what they have", "[locks]") {
  LockedCluster c;
  c.live(1s);
  const Result<rpc::Value> checkpoint = c.cluster->call_by_hand("checkpoint.create");
  REQUIRE(checkpoint.ok());
  REQUIRE(c.lock(kSessionA, LockType::Exclusive) == LockResult::Granted);
  REQUIRE(c.cluster->call_by_hand("checkpoint.restore", {*checkpoint}).ok());
  (void)sim::run(c.cluster->world(), c.cluster->server().failed());
  c.cluster->kill_server();
  REQUIRE(c.cluster->start_server().ok());
  SECTION("in the same start") {}
  SECTION("after an ordinary start has followed") {
    c.cluster->kill_server();
    REQUIRE(c.cluster->start_server().ok());
  }
  c.claim(kSessionB, {});
  CHECK(c.lock(kSessionB, LockType::Exclusive) == LockResult::NotYet);
  c.claim(kSessionA, {{.owner = {}, .type = LockType::Exclusive, .bytes = {}, .pid = 0, .since = 0}});
  CHECK(c.lock(kSessionB, LockType::Exclusive) == LockResult::Taken);
}

TEST_CASE("a dead mount's lock is free once every dataserver has heard of its end", "[locks]") {
  LockedCluster c;
  REQUIRE(c.lock(kSessionA, LockType::Exclusive) == LockResult::Granted);
  SECTION("in this start of the metaserver") {}
  SECTION("in the next one") {
    c.cluster->kill_server();
    REQUIRE(c.cluster->start_server().ok());
    c.claim(kSessionB, {});
  }
  const Time began = c.cluster->world().now();
  while (c.lock(kSessionB, LockType::Exclusive) != LockResult::Granted) {
    REQUIRE(c.cluster->world().now() - began < 30s);
    c.cluster->live(kSessionB, 500ms);
  }
  CHECK(c.cluster->world().now() - began > 5s);
  for (std::size_t i = 0; i < 3; ++i) CHECK(c.cluster->node(i).fences.size() == 1);
}

TEST_CASE("a mount hears whether others have changed the file that it locks", "[locks]") {
  LockedCluster c;
  protocol::LockRequest request = c.request(kSessionA, LockType::Shared);
  const auto first = c.cluster->call(request);
  CHECK(first.reply.is_changed_elsewhere);
  CHECK(first.reply.attributes.inode == c.inode);
  const auto is_changed = [&] {
    request.call.sequence = c.sequence++;
    request.known = first.meta.as_of;
    request.known_epoch = first.meta.epoch;
    return c.cluster->call(request).reply.is_changed_elsewhere;
  };
  CHECK_FALSE(is_changed());
  c.unlock(kSessionA, true);
  CHECK_FALSE(is_changed());
  c.unlock(kSessionB, true);
  CHECK(is_changed());
}

TEST_CASE("a mount hears that others wait to append, and lets them go first", "[locks]") {
  constexpr protocol::LockKind kAppend = protocol::LockKind::Append;
  LockedCluster c;
  REQUIRE(c.append(kSessionA) == LockResult::Granted);
  protocol::ChangesRequest question;
  question.call.session = kSessionA;
  const auto first = c.cluster->call(question);
  question.epoch = first.meta.epoch;
  question.since = first.reply.up_to;
  const auto heard = c.begin(question);
  CHECK(c.append(kSessionB) == LockResult::Taken);
  CHECK_FALSE(*heard);
  const auto waiting = c.wait(kSessionB, LockType::Exclusive, 1, {}, kAppend);
  REQUIRE(*heard);
  CHECK((*heard)->recalls == std::vector<protocol::Recall>{{c.inode, protocol::Right::Append}});
  // No lock of a process is in the way, nor is there any to see.
  CHECK(c.lock(kSessionB, LockType::Exclusive) == LockResult::Granted);
  c.unlock(kSessionB);
  CHECK(c.cluster->call_by_hand("locks.list").value() == rpc::Value(rpc::Array()));
  c.unlock(kSessionA, true, kAppend);
  CHECK(c.append(kSessionA) == LockResult::Taken);
  c.cluster->world().run_for(10ms);
  CHECK(news_of(waiting) == News::Free);
  CHECK(c.append(kSessionB) == LockResult::Granted);
}

TEST_CASE("administrators see who has and who awaits a lock, and can have it given up", "[locks]") {
  LockedCluster c;
  REQUIRE(c.lock(kSessionA, LockType::Exclusive) == LockResult::Granted);
  const auto waiting = c.wait(kSessionB, LockType::Shared, 1);
  const Result<rpc::Value> listed = c.cluster->call_by_hand("locks.list");
  REQUIRE(listed.ok());
  const rpc::Array& entries = *listed->get<rpc::Array>();
  REQUIRE(entries.size() == 2);
  rpc::Struct held = *entries[0].get<rpc::Struct>();
  CHECK(held["path"] == rpc::Value("/db"));
  CHECK(held["inode"] == rpc::Value(std::to_string(c.inode)));
  CHECK(held["state"] == rpc::Value("held"));
  CHECK(held["kind"] == rpc::Value("fcntl"));
  CHECK(held["type"] == rpc::Value("exclusive"));
  CHECK(held["bytes"] == rpc::Value("0-end"));
  CHECK(held["client"] == rpc::Value("test"));
  CHECK(held["pid"] == rpc::Value(42));
  CHECK(entries[1].get<rpc::Struct>()->at("state") == rpc::Value("waiting"));

  CHECK(c.cluster->call_by_hand("locks.break", {rpc::Value("/nothing")}).code() != ErrorCode::Ok);
  CHECK(c.cluster->renew(kSessionA).reply.broken_locks.empty());
  Result<rpc::Value> broken = rpc::Value();
  struct Admin {
    static Task<void> break_lock(Cluster* cluster, Result<rpc::Value>* answer) {
      std::vector<rpc::Value> parameters = {rpc::Value("/db")};
      *answer = co_await rpc::call(cluster->world().process("client").env().network, Cluster::meta_address(),
                                   "locks.break", std::move(parameters), cluster->world().now() + 20s);
    }
  };
  c.scope.spawn(Admin::break_lock(c.cluster.get(), &broken));
  c.cluster->world().run_for(1s);
  CHECK(c.cluster->renew(kSessionB).reply.broken_locks.empty());
  CHECK(c.cluster->renew(kSessionA).reply.broken_locks == std::vector{c.inode});
  c.unlock(kSessionA);
  c.cluster->world().run_for(1s);
  CHECK(c.cluster->renew(kSessionA).reply.broken_locks.empty());
  CHECK(broken.value() == rpc::Value(1));
  CHECK(news_of(waiting) == News::Free);
}

}  // namespace mendfs::metaserver

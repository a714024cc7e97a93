// Each invariant can fail: a cluster that is well, and one step that must not happen.
#include "tests/sim/models/invariants.h"

#include <catch2/catch.hpp>

namespace mendfs::sim::invariants_test {
namespace {

using protocol::HolderPosition;

constexpr Range kRange{0};  // on data0, its primary, and data1
constexpr InodeNumber kFile = 77;
constexpr std::uint64_t kTerm = 5;
const WriteId kWrite{{1, 1}, 1};
const WriteId kOtherWrite{{2, 2}, 1};

/// Two dataservers in term 5, complete and synced.
struct Cluster {
  Cluster() {
    for (const Slot slot : {0u, 1u}) {
      ServerView& view = servers[slot];
      view.slot = slot;
      view.generation = view.boot = {slot + 1, 1};
      view.term = kTerm;
      view.term_for = {slot + 1, 2};
      view.position = view.durable = 100;
      view.ranges = {{kRange, true, kTerm, {kTerm, 1}, {kTerm, 1}}};
      invariants.see(view);
    }
    file.inode = kFile;
    file.layout.ring = 1;
    file.layout.slot_count = 2;
  }

  void step(Slot slot) { invariants.see(servers[slot]); }
  bool fails(const char* sentence) const { return invariants.violation().starts_with(sentence); }
  bool is_well() const { return invariants.violation().empty(); }

  HolderPosition place(Slot slot, std::uint64_t position) const {
    HolderPosition holder;
    holder.slot = slot;
    holder.boot = servers[slot].boot;
    holder.generation = servers[slot].generation;
    holder.position = position;
    return holder;
  }
  protocol::WriteRequest write(bool durable = false) const {
    protocol::WriteRequest request;
    request.id = kWrite;
    request.durable = durable;
    request.file = file;
    protocol::WritePart part;
    part.blocks = {0, 2, 1};
    request.parts = {part};
    return request;
  }
  void acknowledge(const protocol::WriteRequest& request, Version version, std::uint64_t position = 100) {
    invariants.see(Answered{0, Time(1), Time(2)}, request, {version, {place(0, position), place(1, position)}, {}});
  }
  void hold(Slot slot, Version version) {
    stored[slot].pieces = {{{0, 2, 1}, protocol::BlockState::Data, file.cuts.number(), version}};
  }
  void forward(const WriteId& writer, Version version, std::uint64_t cut = 0) {
    protocol::ForwardRequest request;
    request.range = kRange;
    request.runs.emplace_back();
    request.runs[0].header.writer = writer;
    request.runs[0].header.version = version;
    request.runs[0].header.cut = cut;
    invariants.see(request);
  }

  ServerView servers[2];
  Held stored[2];
  protocol::FileRef file;
  Invariants invariants{[this](Slot slot, InodeNumber, const BlockRun&) { return stored[slot]; }};
};

}  // namespace

TEST_CASE("a term of two starts is noticed", "[invariants]") {
  Cluster cluster;
  cluster.step(0);
  CHECK(cluster.is_well());
  cluster.servers[0].term_for = {1, 3};
  cluster.step(0);
  CHECK(cluster.fails(invariant::kTermOfOneStart));
}

TEST_CASE("a version of a term that nobody has confirmed is noticed", "[invariants]") {
  Cluster cluster;
  cluster.servers[1].ranges[0].newest = {kTerm + 1, 1};
  cluster.step(1);
  CHECK(cluster.fails(invariant::kTermIsConfirmed));
}

TEST_CASE("a holder that takes lower terms again is noticed", "[invariants]") {
  Cluster cluster;
  protocol::HandshakeReply reply;
  reply.generation = cluster.servers[1].generation;
  cluster.invariants.see(Answered{1, Time(1), Time(2)}, protocol::HandshakeRequest{0, kRange, kTerm}, reply);
  CHECK(cluster.is_well());
  cluster.servers[1].ranges[0].refused_below = kTerm - 1;
  SECTION("in an emptied store it may") {
    cluster.servers[1].generation = {9, 9};
    cluster.servers[1].term = 0;
    cluster.step(1);
    CHECK(cluster.is_well());
  }
  SECTION("after a power cut it may not") {
    cluster.servers[1].boot = {9, 9};
    cluster.step(1);
    CHECK(cluster.fails(invariant::kLowerTermsRefused));
  }
}

TEST_CASE("a version of two writes is noticed", "[invariants]") {
  Cluster cluster;
  cluster.forward(kWrite, {kTerm, 2});
  cluster.forward(kWrite, {kTerm, 2});
  cluster.forward(kOtherWrite, {kTerm, 3});
  CHECK(cluster.is_well());
  cluster.forward(kOtherWrite, {kTerm, 2});
  CHECK(cluster.fails(invariant::kVersionOfOneWrite));
}

TEST_CASE("an acknowledged write that a complete holder lacks is noticed", "[invariants]") {
  Cluster cluster;
  cluster.hold(0, {kTerm, 2});
  cluster.hold(1, {kTerm, 1});
  SECTION("at once") {
    CHECK_FALSE(cluster.invariants.range_that_lacks_write().has_value());
    cluster.acknowledge(cluster.write(), {kTerm, 2});
    CHECK(cluster.fails(invariant::kOnEveryHolder));
    CHECK((cluster.invariants.range_that_lacks_write() == kRange));
  }
  SECTION("when a holder says that it has been rebuilt") {
    cluster.servers[1].ranges[0].is_complete = false;
    cluster.step(1);
    cluster.acknowledge(cluster.write(), {kTerm, 2});
    CHECK(cluster.is_well());
    cluster.servers[1].ranges[0].is_complete = true;
    SECTION("and lacks it, but the file is deleted") {
      cluster.stored[0].cuts.deleted = true;
      cluster.step(1);
      CHECK(cluster.is_well());
    }
    SECTION("and lacks it") {
      cluster.step(1);
      CHECK(cluster.fails(invariant::kOnEveryHolder));
    }
    SECTION("and has it") {
      cluster.hold(1, {kTerm, 2});
      cluster.step(1);
      CHECK(cluster.is_well());
    }
    SECTION("and has nothing, because the file was cut") {
      cluster.hold(1, {});
      cluster.stored[1].cuts.cuts.add({1, 0});
      cluster.step(1);
      CHECK(cluster.is_well());
    }
  }
  SECTION("but not if all holders have lost power before it was synced") {
    cluster.hold(1, {kTerm, 2});
    cluster.acknowledge(cluster.write(), {kTerm, 2}, 101);
    for (const Slot slot : {0u, 1u}) {
      cluster.hold(slot, {kTerm, 1});
      cluster.servers[slot].boot = {9, slot};
      cluster.servers[slot].ranges[0].is_complete = false;
      cluster.step(slot);
    }
    for (const Slot slot : {0u, 1u}) {
      cluster.servers[slot].ranges[0].is_complete = true;
      cluster.step(slot);
    }
    CHECK(cluster.is_well());
  }
  SECTION("but not if the only one that had synced it was taken off the list before the other lost power") {
    cluster.hold(1, {kTerm, 2});
    cluster.acknowledge(cluster.write(), {kTerm, 2}, 101);
    cluster.servers[0].durable = cluster.servers[0].position = 200;
    cluster.step(0);
    const auto lose_power = [&] {
      cluster.hold(1, {kTerm, 1});
      cluster.servers[1].boot = {9, 1};
      ++cluster.servers[1].life;
      cluster.step(1);
    };
    HolderList list;
    list.range = kRange;
    list.number = 1;
    list.holders = {{1, 0}};
    SECTION("it was") {
      cluster.invariants.see(list);
      lose_power();
      CHECK(cluster.is_well());
    }
    SECTION("it was taken off just after that, which excuses no wiped disk") {
      const bool is_wiped = GENERATE(false, true);
      if (is_wiped) cluster.servers[1].generation = {9, 9};
      cluster.servers[1].term = 0;
      cluster.servers[1].ranges[0].is_complete = false;
      lose_power();
      cluster.invariants.see(list);
      cluster.servers[1].ranges[0].is_complete = true;
      cluster.step(1);
      CHECK((is_wiped ? cluster.fails(invariant::kOnEveryHolder) : cluster.is_well()));
    }
    SECTION("it was taken off after the other had caught up, so that the power cut excuses no later wipe") {
      const auto complete = [&] {
        cluster.servers[1].ranges[0].is_complete = true;
        cluster.step(1);
      };
      cluster.servers[1].term = 0;
      cluster.servers[1].ranges[0].is_complete = false;
      lose_power();
      cluster.hold(1, {kTerm, 2});
      complete();
      REQUIRE(cluster.is_well());
      cluster.servers[1].generation = {9, 9};
      cluster.servers[1].ranges[0].is_complete = false;
      lose_power();
      cluster.invariants.see(list);
      complete();
      CHECK(cluster.fails(invariant::kOnEveryHolder));
    }
    SECTION("it was taken off and is listed again, but has not caught up, which excuses no wiped disk") {
      const bool has_left = GENERATE(false, true);
      const bool is_wiped = GENERATE(false, true);
      list.holders = {{1, 0}, {0, 0}};
      cluster.invariants.see(list);
      list.number = 3;
      list.holders[1].since = has_left ? 3 : 0;
      cluster.invariants.see(list);
      if (is_wiped) cluster.servers[1].generation = {9, 9};
      cluster.servers[1].term = 0;
      lose_power();
      CHECK((has_left && !is_wiped ? cluster.is_well() : cluster.fails(invariant::kOnEveryHolder)));
    }
    SECTION("it was not") {
      lose_power();
      CHECK(cluster.fails(invariant::kOnEveryHolder));
    }
  }
}

TEST_CASE("a direct write counts as acknowledged when all holders have taken it", "[invariants]") {
  Cluster cluster;
  cluster.hold(0, {kTerm, 2});
  cluster.hold(1, {kTerm, 1});
  protocol::DirectWriteRequest request;
  request.id = kWrite;
  request.file = cluster.file;
  request.ranges = {{kRange, {{kTerm, 2}, {}}, cluster.write().parts}};
  for (const Slot slot : {0u, 1u}) {
    CHECK(cluster.is_well());
    cluster.invariants.see(Answered{slot, Time(1), Time(2)}, request, {cluster.place(slot, 100), {{kRange, {}}}});
  }
  CHECK(cluster.fails(invariant::kOnEveryHolder));
}

TEST_CASE("a dataserver that takes writes without an enforced fence is noticed", "[invariants]") {
  Cluster cluster;
  cluster.servers[0].fence = 3;
  cluster.servers[0].takes_writes = true;
  cluster.step(0);
  cluster.step(1);
  cluster.invariants.see_enforced(cluster.invariants.newest_fence());
  cluster.step(0);
  cluster.step(1);
  CHECK(cluster.is_well());
  cluster.servers[1].takes_writes = true;
  cluster.step(1);
  CHECK(cluster.fails(invariant::kFencedWritesNothing));
}

TEST_CASE("after a restore a dataserver may lack only the fences that were lost", "[invariants]") {
  Cluster cluster;
  cluster.servers[0].fence = 3;
  cluster.step(0);
  cluster.invariants.see_enforced(3);
  cluster.invariants.forget_fences(2);
  cluster.servers[1].fence = GENERATE(1u, 2u);
  cluster.servers[1].takes_writes = true;
  cluster.step(1);
  CHECK((cluster.servers[1].fence == 2 ? cluster.is_well() : cluster.fails(invariant::kFencedWritesNothing)));
}

TEST_CASE("a watermark above what is synced is noticed", "[invariants]") {
  Cluster cluster;
  ServerView& server = cluster.servers[0];
  server.position = 200;
  server.ranges[0].newest = {kTerm, 2};
  cluster.step(0);
  CHECK(cluster.is_well());
  server.ranges[0].watermark = {kTerm, 2};
  SECTION("synced") {
    server.durable = 200;
    cluster.step(0);
    CHECK(cluster.is_well());
  }
  SECTION("not synced") {
    cluster.step(0);
    CHECK(cluster.fails(invariant::kWatermarkIsDurable));
  }
}

TEST_CASE("a synced write that is not durable on a holder is noticed", "[invariants]") {
  Cluster cluster;
  cluster.hold(0, {kTerm, 2});
  cluster.hold(1, {kTerm, 2});
  cluster.acknowledge(cluster.write(true), {kTerm, 2}, 100);
  cluster.acknowledge(cluster.write(false), {kTerm, 2}, 101);
  CHECK(cluster.is_well());
  cluster.acknowledge(cluster.write(true), {kTerm, 2}, 101);
  CHECK(cluster.fails(invariant::kSyncedIsDurable));
}

TEST_CASE("a synced write is judged by the store that answered, if that was replaced since", "[invariants]") {
  Cluster cluster;
  cluster.hold(0, {kTerm, 2});
  protocol::WriteReply reply{{kTerm, 2}, {cluster.place(0, 100), cluster.place(1, 100)}, {}};
  ServerView& emptied = cluster.servers[1];
  emptied.generation = {9, 9};
  emptied.term = 0;
  emptied.position = emptied.durable = 10;
  emptied.ranges.clear();
  cluster.step(1);
  cluster.invariants.see(Answered{0, Time(1), Time(2)}, cluster.write(true), reply);
  CHECK(cluster.is_well());
  SECTION("the store before had not synced it") { reply.holders[1].position = 101; }
  SECTION("the new store has not synced it") { reply.holders[1] = cluster.place(1, 100); }
  cluster.invariants.see(Answered{0, Time(1), Time(2)}, cluster.write(true), reply);
  CHECK(cluster.fails(invariant::kSyncedIsDurable));
}

TEST_CASE("a request that does not know an earlier cut is noticed", "[invariants]") {
  Cluster cluster;
  const auto read = [&](Time asked) {
    cluster.invariants.see(Answered{0, asked, Time(10)}, protocol::ReadRequest{cluster.file, {}}, {}, {});
  };
  cluster.file.cuts.add({1, 0});
  read(Time(5));
  cluster.file.cuts = {};
  read(Time(5));  // on its way at the same time
  CHECK(cluster.is_well());
  read(Time(11));
  CHECK(cluster.fails(invariant::kCutsOnlyRise));
}

TEST_CASE("a byte that was cut off and is served is noticed", "[invariants]") {
  Cluster cluster;
  cluster.forward(kWrite, {kTerm, 2}, 0);
  cluster.file.cuts.add({1, 10});
  protocol::ReadRequest request;
  request.file = cluster.file;
  request.parts = {{protocol::ReadMode::Data, {0, 2, 1}}};
  protocol::ReadReply reply;
  reply.runs = {{0, {0, 2, 1}, protocol::BlockState::Data, {kTerm, 2}, {}}};
  std::vector<std::byte> bytes(kBlockSizeDefault);
  bytes[9] = std::byte{1};
  cluster.invariants.see(Answered{0, Time(1), Time(2)}, request, reply, bytes);
  CHECK(cluster.is_well());
  bytes[10] = std::byte{1};
  cluster.invariants.see(Answered{0, Time(1), Time(2)}, request, reply, bytes);
  CHECK(cluster.fails(invariant::kCutBytesAreDead));
}

}  // namespace mendfs::sim::invariants_test

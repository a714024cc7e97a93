#include "metaserver/raft/replica.h"

#include <catch2/catch.hpp>

#include "metaserver/log/segmented_log.h"
#include "metaserver/raft/founding.h"
#include "tests/sim/world/world.h"
#include "tests/unit/metaserver/raft/one_member.h"

namespace mendfs::raft {
namespace {

/// One process with a replica of a list of commands.
class Node : public StateMachine {
 public:
  using Send = std::function<void(Message)>;
  Node(sim::SimWorld& world, std::string name, Send send)
      : world_(world), process_(world.process(name)), name_(std::move(name)), send_(std::move(send)) {
    open();
  }

  void open() {
    const metaserver::SegmentedLog::World parts{
        .loop = process_.loop(), .disk = process_.disk(), .random = process_.random(), .log = process_.log()};
    log_ = std::move(*sim::run(world_, metaserver::SegmentedLog::open(parts, {})));
    const MemberStore::World store_parts{.disk = process_.disk(), .random = process_.random(), .log = *log_};
    store_ = std::move(*sim::run(world_, MemberStore::open(store_parts, name_)));
  }
  void found(const std::vector<Member>& members) {
    std::vector<Store> stores = {founding_store(kGroup, members)};
    REQUIRE(sim::run(world_, store_->perform(stores)).ok());
  }
  void start() {
    list.clear();
    Raft::Restored restored = std::move(*sim::run(world_, store_->restore(0)));
    Replica::World parts{
        .loop = process_.loop(), .random = process_.random(), .store = *store_, .machine = *this, .send = send_};
    replica_ = std::make_unique<Replica>(std::move(parts), Options{}, std::move(restored));
  }
  void cut_power() {
    replica_.reset();
    store_.reset();
    log_.reset();
    process_.power_cut();
    process_.start();
  }
  void receive(Message message) {
    if (replica_ && !is_deaf) replica_->receive(std::move(message));
  }
  bool is_running() const { return replica_ != nullptr; }
  Replica& replica() { return *replica_; }
  Member member() const { return {store_->id(), name_, true}; }

  Apply apply(Apply committed) override {
    if (is_cold) return committed;
    for (Entry& entry : committed.entries)
      if (entry.kind == EntryKind::Command) list.push_back(std::move(entry.bytes));
    applied = committed.first + committed.entries.size() - 1;
    return {};
  }
  Task<void> load() override { return sleep_for(process_.loop(), std::chrono::milliseconds(8)); }
  void on_standing(const Standing& now) override { standing = now; }
  void on_failure(const Error& error) override { FAIL(error.message); }
  Task<Result<Raft::SnapshotPiece>> read_piece(PieceWanted wanted) override {
    if (wanted.offset == 0) outgoing_ = {applied, pack(list)};
    Raft::SnapshotPiece piece{.index = outgoing_.first,
                              .offset = wanted.offset,
                              .bytes = outgoing_.second.substr(wanted.offset, 100),
                              .is_last = wanted.offset + 100 >= outgoing_.second.size()};
    co_await load();
    co_return piece;
  }
  Result<void> write_piece(Store::Piece piece) override {
    if (piece.offset == 0) incoming_.clear();
    incoming_ += piece.bytes;
    return {};
  }
  Task<Result<void>> sync_pieces() override { co_return Result<void>(); }
  Task<Result<void>> install(SnapshotMark mark) override {
    list = *unpack<std::vector<std::string>>(incoming_);
    applied = mark.last.index;
    co_return Result<void>();
  }

  std::vector<std::string> list;
  Index applied = 0;
  Standing standing;
  bool is_cold = false;  // no entry can be applied
  bool is_deaf = false;

 private:
  sim::SimWorld& world_;
  sim::SimProcess& process_;
  std::string name_;
  Send send_;
  std::unique_ptr<metaserver::SegmentedLog> log_;
  std::unique_ptr<MemberStore> store_;
  std::unique_ptr<Replica> replica_;
  std::pair<Index, std::string> outgoing_;
  std::string incoming_;
};

/// Three founders and one more.
class Nodes {
 public:
  Nodes() {
    for (const char* name : {"a", "b", "c", "d"})
      nodes_.push_back(std::make_unique<Node>(world_, name, [this](Message m) { carry(std::move(m)); }));
    nodes_[0]->found({nodes_[0]->member(), nodes_[1]->member(), nodes_[2]->member()});
    for (const auto& node : nodes_) node->start();
  }
  ~Nodes() { nodes_.clear(); }

  Node& operator[](std::size_t i) { return *nodes_[i]; }
  sim::SimWorld& world() { return world_; }
  Node& leader() {
    Node* leader = nullptr;
    REQUIRE(world_.run_until([&] {
      for (const auto& node : nodes_)
        if (node->is_running() && node->standing.leads) leader = node.get();
      return leader != nullptr;
    }));
    return *leader;
  }
  bool wait_for_lists(const std::vector<std::string>& list, std::size_t count) {
    return world_.run_until([&] {
      return std::all_of(nodes_.begin(), nodes_.begin() + static_cast<std::ptrdiff_t>(count),
                         [&](const auto& node) { return node->list == list; });
    });
  }

 private:
  void carry(Message message) {
    world_.after(std::chrono::microseconds(100), [this, bytes = encode(message)] {
      const Result<Message> arrived = decode_message(bytes);
      for (const auto& node : nodes_)
        if (node->is_running() && node->member().id == arrived->to) node->receive(*arrived);
    });
  }
  sim::SimWorld world_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

}  // namespace

TEST_CASE("replicas with real logs apply the same commands, through a power cut of the leader", "[replica]") {
  Nodes nodes;
  Node& first = nodes.leader();
  REQUIRE(first.replica().propose({"one", "two"}).ok());
  REQUIRE(nodes.wait_for_lists({"one", "two"}, 3));
  CHECK(sim::run(nodes.world(), first.replica().read()).ok());

  first.cut_power();
  first.standing = {};
  Node& second = nodes.leader();
  REQUIRE(second.replica().propose({"three"}).ok());
  first.open();
  first.start();
  CHECK(nodes.wait_for_lists({"one", "two", "three"}, 3));
  CHECK(sim::run(nodes.world(), first.replica().read()).code() == ErrorCode::Unavailable);
}

TEST_CASE("replicas that wait for their disks keep their leader, which answers reads meanwhile", "[replica]") {
  Nodes nodes;
  Node& leader = nodes.leader();
  const Standing before = leader.standing;
  for (std::size_t i = 0; i < 3; ++i) nodes[i].is_cold = true;
  REQUIRE(leader.replica().propose({"one", "two"}).ok());
  nodes.world().run_for(std::chrono::seconds(5));
  REQUIRE(leader.replica().propose({"three"}).ok());
  nodes.world().run_for(std::chrono::seconds(1));
  CHECK(sim::run(nodes.world(), leader.replica().read()).ok());
  CHECK(leader.list.empty());
  leader.is_cold = false;
  nodes.world().run_for(std::chrono::seconds(1));
  CHECK(leader.list == std::vector<std::string>{"one", "two", "three"});
  CHECK(leader.standing == before);
}

TEST_CASE("a new leader serves only when it has applied all that was committed", "[replica]") {
  Nodes nodes;
  Node& first = nodes.leader();
  for (std::size_t i = 0; i < 3; ++i) nodes[i].is_cold = &nodes[i] != &first;
  REQUIRE(first.replica().propose({"one"}).ok());
  nodes.world().run_for(std::chrono::seconds(1));
  first.cut_power();
  first.standing = {};
  nodes.world().after(std::chrono::seconds(5), [&] {
    for (std::size_t i = 0; i < 3; ++i) nodes[i].is_cold = false;
  });
  CHECK(nodes.leader().list == std::vector<std::string>{"one"});
}

TEST_CASE("a replica installs a snapshot only after the entries that wait for its disk", "[replica]") {
  Nodes nodes;
  Node& leader = nodes.leader();
  Node& late = nodes[&leader == &nodes[0] ? 1 : 0];
  REQUIRE(leader.replica().propose({"one"}).ok());
  REQUIRE(nodes.wait_for_lists({"one"}, 3));
  late.is_cold = true;
  REQUIRE(leader.replica().propose({"two"}).ok());
  nodes.world().run_for(std::chrono::seconds(1));
  late.is_deaf = true;
  REQUIRE(leader.replica().propose({"three"}).ok());
  nodes.world().run_for(std::chrono::seconds(1));
  REQUIRE(sim::run(nodes.world(), leader.replica().trim(leader.applied)).ok());
  late.is_deaf = false;
  nodes.world().run_for(std::chrono::seconds(2));
  late.is_cold = false;
  nodes.world().run_for(std::chrono::seconds(2));
  CHECK(late.list == std::vector<std::string>{"one", "two", "three"});
}

TEST_CASE("a new replica begins with a snapshot when the log no longer has everything", "[replica]") {
  Nodes nodes;
  Node& leader = nodes.leader();
  std::vector<std::string> list;
  for (int i = 0; i < 50; ++i) list.push_back("command " + std::to_string(i));
  REQUIRE(leader.replica().propose(list).ok());
  REQUIRE(nodes.wait_for_lists(list, 3));
  REQUIRE(sim::run(nodes.world(), leader.replica().trim(leader.applied)).ok());

  const Member added = nodes[3].member();
  REQUIRE(leader.replica().ask([&](Raft& raft) { return raft.add_member(added.id, added.address); }).ok());
  REQUIRE(nodes.wait_for_lists(list, 4));
  const auto votes = [&] {
    const std::vector<MemberStatus> members = leader.replica().status().members;
    return members.size() == 4 && members.back().member.votes;
  };
  CHECK(nodes.world().run_until(votes));
  REQUIRE(leader.replica().propose({"last"}).ok());
  list.emplace_back("last");
  CHECK(nodes.wait_for_lists(list, 4));
}

}  // namespace mendfs::raft

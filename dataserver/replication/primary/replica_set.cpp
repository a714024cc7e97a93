#include "dataserver/replication/primary/replica_set.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"
#include "dataserver/replication/primary/forwarder.h"
#include "dataserver/replication/repair/handshake.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

struct ReplicaSet::Peer {
  Peer(ReplicaSet& set, Slot slot)
      : forwarder(
            set.node_, set.range_, slot, set.versions_, [&set] { return set.committed(); },
            [this] { return handshake.is_current(); },
            [&set](std::uint64_t id, const protocol::HolderPosition& position) { set.on_delivered(id, position); }),
        handshake(
            set.node_, set.range_, slot,
            [this, &set] {
              forwarder.resume();
              set.node_.changed.notify_all();
            },
            [&set, slot](const Run& run) { set.pass_on(run, slot); }) {}
  Slot slot() const { return forwarder.holder(); }
  std::string name() const { return "dataserver " + std::to_string(slot()); }

  Forwarder forwarder;
  Handshake handshake;
};

ReplicaSet::ReplicaSet(Node& node, Range range, const Versions& versions)
    : node_(node), range_(range), versions_(versions), write_min_(node.list(range)->write_min) {}

ReplicaSet::~ReplicaSet() = default;

void ReplicaSet::begin(std::uint64_t term) {
  MENDFS_ASSERT(peers_.empty() && node_.is_primary(range_));
  begun_ = node_.env.loop.now();
  for (const Slot slot : node_.other_holders(range_)) peers_.push_back(std::make_unique<Peer>(*this, slot));
  for (const auto& peer : peers_) peer->handshake.begin(term);
}

void ReplicaSet::end() {
  peers_.clear();
  forwarded_.clear();
}

std::vector<Slot> ReplicaSet::slots() const {
  std::vector<Slot> slots;
  slots.reserve(peers_.size());
  for (const auto& peer : peers_) slots.push_back(peer->slot());
  return slots;
}

Result<void> ReplicaSet::check_ready() const {
  if (peers_.size() + 1 < write_min_)
    return Error{ErrorCode::Unavailable,
                 "waiting for " + std::to_string(write_min_) + " replicas of this placement group"};
  for (const auto& peer : peers_) {
    if (peer->handshake.was_done()) continue;
    if (peer->handshake.lacks_space())
      return Error{ErrorCode::NoSpace, "a disk is too full to get in step with " + peer->name()};
    return Error{ErrorCode::Unavailable, "waiting for the handshake with " + peer->name()};
  }
  return {};
}

Version ReplicaSet::committed() const { return check_ready() && !is_passing_on() ? versions_.committed() : Version(); }

bool ReplicaSet::has_complete_one() const {
  return std::ranges::any_of(peers_, [](const auto& peer) { return peer->handshake.holder_is_complete(); });
}

Result<void> ReplicaSet::check_space() const {
  for (const auto& peer : peers_) {
    if (peer->forwarder.is_full()) return Error{ErrorCode::NoSpace, "the disk of " + peer->name() + " is full"};
    if (peer->forwarder.data_size() > timing::kForwardBytesMax)
      return Error{ErrorCode::Unavailable, "too much is waiting for " + peer->name()};
  }
  return {};
}

Result<void> ReplicaSet::check_progress(const WriteOperation& operation) const {
  if (operation.waits_for.empty() || node_.env.loop.now() - operation.appended_at < timing::kBlockedAfter) return {};
  for (const auto& peer : peers_)
    if (operation.waits_for.contains(peer->slot()) && peer->forwarder.is_stuck())
      return Error{ErrorCode::PartlyStored, "the disk of " + peer->name() + " is full"};
  return {};
}

BlockedWrites ReplicaSet::blocked() const {
  BlockedWrites blocked;
  const Time now = node_.env.loop.now();
  for (const auto& [id, operation] : forwarded_) {
    const Duration waited = now - operation->appended_at;
    if (waited < timing::kBlockedAfter || operation->waits_for.empty()) continue;
    blocked.count += 1;
    if (waited > blocked.longest) {
      blocked.longest = waited;
      blocked.on = *operation->waits_for.begin();
    }
  }
  // Then the handshakes wait for this server itself.
  if (node_.has_returned(range_)) return blocked;
  // A missing handshake blocks writes too, before they begin.
  for (const auto& peer : peers_) {
    const Duration waited = now - begun_;
    if (peer->handshake.was_done() || waited < timing::kBlockedAfter || waited <= blocked.longest) continue;
    blocked.longest = waited;
    blocked.on = peer->slot();
  }
  return blocked;
}

void ReplicaSet::forward(const std::shared_ptr<WriteOperation>& operation, const protocol::WriteRequest& request,
                         const std::vector<Run>& runs) {
  MENDFS_ASSERT(operation->id == request.id && versions_.is_outstanding(operation->version));
  const std::uint64_t entry_id = next_entry_id_++;
  if (!peers_.empty()) forwarded_.emplace(entry_id, operation);
  for (const auto& peer : peers_) {
    MENDFS_ASSERT(peer->handshake.was_done());
    ForwardQueue::Entry entry;
    entry.id = entry_id;
    entry.writer = request.id;
    entry.answered_below = request.answered_below;
    entry.durable = request.durable;
    entry.cuts = request.file.cuts;
    entry.runs = runs;
    if (request.file.is_elsewhere() || !request.file.below.empty()) entry.file = request.file;
    peer->forwarder.add(std::move(entry));
  }
}

void ReplicaSet::pass_on(const Run& run, Slot source) {
  const Result<store::FileCuts> known = node_.store.cuts(run.header.inode);
  if (!known || run.header.kind == RunKind::Lost) return;
  const ForwardQueue::Entry entry{
      .id = next_entry_id_++, .writer = run.header.writer, .cuts = known->cuts, .runs = {run}};
  for (const auto& peer : peers_) {
    if (peer->slot() == source) continue;
    passed_on_.insert(entry.id);
    peer->forwarder.add(entry);
  }
}

void ReplicaSet::on_delivered(std::uint64_t entry_id, const protocol::HolderPosition& position) {
  if (const auto passed = passed_on_.find(entry_id); passed != passed_on_.end()) passed_on_.erase(passed);
  const auto found = forwarded_.find(entry_id);
  if (found == forwarded_.end()) return;
  WriteOperation& operation = *found->second;
  operation.waits_for.erase(position.slot);
  operation.positions.push_back(position);
  operation.changed.notify_all();
  if (operation.waits_for.empty()) forwarded_.erase(found);
}

}  // namespace mendfs::replication

#include "tests/sim/cluster/copy_audit.h"

#include <fmt/core.h>

#include "block/placement.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "protocol/control/control.h"
#include "rpc/client.h"
#include "tests/members.h"

namespace mendfs::sim {
namespace {

constexpr auto kPatience = 10s;
constexpr int kDifferencesNamed = 5;

}  // namespace

Task<std::string> CopyAudit::compare(protocol::Attributes attributes) {
  const Layout layout = attributes.layout;
  std::string differences;
  int count = 0;
  const HolderTable lists = cluster_.lists();
  for (const Range range : all_ranges(layout)) {
    const HolderList* list = lists.find(range);
    if (list == nullptr) co_return fmt::format("nobody knows who holds column {}", column_of(range));
    if (list->holders.size() != layout.copy_count)
      co_return fmt::format("column {} has {} holders, not {}", column_of(range), list->holders.size(),
                            layout.copy_count);
    std::optional<Copies> first;
    for (const Slot slot : list->slots()) {
      std::string unreachable = co_await connect(slot);
      if (!unreachable.empty()) co_return unreachable;
      Copies copies;
      protocol::FileRef file = protocol::ref_of(attributes);
      file.lists = lists.newest();
      std::string failure = co_await read(std::move(file), range, slot, &copies);
      if (!failure.empty()) co_return failure;
      for (const auto& [block, copy] : copies)
        if (copy.state == protocol::BlockState::Bad) damaged_.emplace(attributes.inode, block, slot);
      if (!first) {
        first = std::move(copies);
        continue;
      }
      for (const auto& [block, one] : *first) {
        const Copy& other = copies.at(block);
        if (one == other) continue;
        // No read comes by there. specification/faults.md: "A read verifies only the blocks that it returns [...] Each
        // dataserver therefore scrubs".
        const bool is_unread = block * layout.block_size >= attributes.size && one.version == other.version &&
                               (one.state == protocol::BlockState::Bad || other.state == protocol::BlockState::Bad);
        if (journal_.excuse(is_unread, "a damaged copy lies beyond the end of its file")) continue;
        const bool is_on_primary = is_unacknowledged(one, other);
        if (journal_.excuse(is_on_primary || is_unacknowledged(other, one),
                            "a damaged copy is of a write that was never acknowledged")) {
          damaged_.erase({attributes.inode, block, is_on_primary ? list->primary() : slot});
          journal_.needed_holders.insert(is_on_primary ? slot : list->primary());
          continue;
        }
        if (++count > kDifferencesNamed) continue;
        differences += fmt::format("block {}: {} on data{}, {} on data{}{}; ", block, describe(one), list->primary(),
                                   describe(other), slot, one.version == other.version ? ", digests differ" : "");
      }
    }
  }
  if (count > 0) differences += fmt::format("{} in all", count);
  co_return differences;
}

/// specification/faults.md: "The only copy of a write that was never acknowledged is damaged. [...] The damaged copy
/// stays". If the write was acknowledged after all, the readers find the older bytes.
bool CopyAudit::is_unacknowledged(const Copy& damaged, const Copy& other) {
  using enum protocol::BlockState;
  return damaged.state == Bad && damaged.version > other.version &&
         (other.state == Data || other.state == Absent || other.state == Hole);
}

std::string CopyAudit::describe(const Copy& copy) {
  constexpr const char* kStates[] = {"data", "absent", "a hole", "unknown", "lost", "bad"};
  return fmt::format("{} of version {}.{}", kStates[static_cast<std::size_t>(copy.state)], copy.version.term,
                     copy.version.count);
}

Task<std::string> CopyAudit::connect(Slot slot) {
  std::unique_ptr<protocol::Channel>& channel = channels_[slot];
  if (channel == nullptr) {
    protocol::HelloRequest hello;
    hello.role = protocol::Role::Tool;
    hello.cluster = cluster_.cluster_id();
    hello.ring = cluster_.ring();
    hello.to_slot = slot;
    channel = std::make_unique<protocol::Channel>(env_.loop, env_.network, cluster_.data_address(slot),
                                                  [hello] { return hello; });
  }
  const bool up = co_await channel->until_up(env_.loop.now() + kPatience);
  co_return up ? std::string() : fmt::format("data{} does not answer", slot);
}

Task<std::string> CopyAudit::read(protocol::FileRef file, Range range, Slot slot, Copies* copies) {
  constexpr std::uint64_t kBlocksLooked = 256;
  protocol::ReadPart part;
  part.mode = protocol::ReadMode::Digest;
  part.blocks = share_of(0, kBlocksLooked, range, file.layout);
  if (part.blocks.count == 0) co_return std::string();
  protocol::ReadRequest request;
  request.file = std::move(file);
  request.parts.push_back(part);
  // Another dataserver may have heard of new lists first. This one refuses until its next heartbeat.
  const Time heard_by = env_.loop.now() + 2 * timing::kHeartbeatEvery;
  Result<protocol::Answer<protocol::ReadRequest>> answer = Error{ErrorCode::Unavailable, "it was not asked"};
  for (;;) {
    protocol::ReadRequest asked = request;
    std::vector<Buffer> no_data;
    answer = co_await channels_[slot]->call(std::move(asked), std::move(no_data), env_.loop.now() + kPatience);
    if (answer.code() != ErrorCode::Unavailable || env_.loop.now() >= heard_by) break;
    co_await sleep_for(env_.loop, 100ms);
  }
  if (!answer.ok()) co_return fmt::format("data{}: {}", slot, answer.error().message);
  for (const protocol::ReadRun& run : answer->reply.runs)
    for (std::uint32_t i = 0; i < run.blocks.count; ++i) {
      Copy copy{run.state, run.version, std::nullopt};
      if (run.state == protocol::BlockState::Data) copy.digest = run.digests.at(i);
      copies->insert_or_assign(run.blocks.at(i), copy);
    }
  for (std::uint32_t i = 0; i < part.blocks.count; ++i)
    if (!copies->contains(part.blocks.at(i)))
      co_return fmt::format("data{} says nothing of block {}", slot, part.blocks.at(i));
  co_return std::string();
}

Task<std::string> scrub_all(Env& env, Cluster& cluster, Time deadline) {
  const HolderTable lists = cluster.lists();
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (lists.ranges_of(slot).empty()) continue;
    // One that was under way may have passed the damage before it was done.
    for (const char* method : {"scrub.status", "scrub.start"}) {
      for (;; method = "scrub.status") {
        std::vector<rpc::Value> nothing;
        const Result<rpc::Value> status =
            co_await rpc::call(env.network, cluster.data_address(slot), method, std::move(nothing), deadline);
        if (!status.ok()) co_return fmt::format("the scrub of data{}: {}", slot, status.error().message);
        if (!rpc::flag(*status->get<rpc::Struct>(), "running")) break;
        co_await sleep_for(env.loop, 100ms);
      }
    }
  }
  co_return std::string();
}

}  // namespace mendfs::sim

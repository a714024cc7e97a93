#include "metaserver/cluster/stale_metadata.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "base/assert.h"

namespace mendfs::metaserver {
namespace {

/// Older directories keep the accepted loss in this file, as a decimal number, and not in an AcceptLoss command.
constexpr const char* kAcceptedLossName = "accepted-loss";

}  // namespace

Result<void> StaleMetadata::load() {
  MENDFS_TRY(const AcceptedLoss accepted, leading_.names.accepted_loss());
  accepted_loss_ = accepted.told;
  if (accepted_loss_ > 0) return {};
  const Result<std::string> text = read_small_file(leading_.env.disk, kAcceptedLossName, 32);
  if (text.code() == ErrorCode::NotFound) return {};
  if (!text.ok()) return text.error();
  const auto [rest, error] = std::from_chars(text->data(), text->data() + text->size(), accepted_loss_);
  if (error == std::errc{} && rest == text->data() + text->size()) return {};
  return Error{ErrorCode::Corruption, fmt::format("{} holds no number: delete it", kAcceptedLossName)};
}

bool StaleMetadata::is_behind(const protocol::LeadReply& reply) {
  if (is_behind(reply.durable_index)) return true;
  // Once a loss is accepted, the changes of all leaders before it are given up.
  const Result<AcceptedLoss> accepted = leading_.names.accepted_loss();
  if (reply.durable_index <= accepted_loss_ || !accepted.ok() || reply.leader.epoch < accepted->epoch) return false;
  const Result<std::optional<Uuid>> start = leading_.names.start_of(reply.leader.epoch);
  if (!start.ok() || *start != reply.leader.start) return false;
  const Result<bool> is_kept = leading_.names.has_kept(reply.durable_index, reply.leader.epoch);
  return is_kept.ok() && !*is_kept;
}

void StaleMetadata::compare_with_told(Slot slot, LogIndex told) {
  if (is_behind(told)) refuse_changes(slot, told);
}

void StaleMetadata::compare_with_told(Slot slot, const protocol::LeadReply& reply) {
  if (is_behind(reply)) refuse_changes(slot, reply.durable_index);
}

void StaleMetadata::refuse_changes(Slot slot, LogIndex told) {
  if (leading_.read_only.is_on()) return;
  leading_.read_only.turn_on(fmt::format(
      "metadata older than data: dataserver {} was told of change {}, this metaserver {}; its directory is an "
      "old backup. {}",
      slot, told, is_behind(told) ? fmt::format("knows {}", leading_.incarnation.recovered) : "lacks it",
      kOldMetadataAdvice));
  leading_.env.log.error("{}", leading_.read_only.reason());
}

Task<Result<void>> StaleMetadata::begin_after_loss(Poll poll) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  // Find the highest epoch that any dataserver knows. The numbers of lists carry the epoch, as terms do.
  std::uint64_t highest = std::max(leading_.incarnation.epoch, ring ? ring->lists->newest() >> kEpochShift : 0);
  LogIndex told = 0;
  std::uint64_t fence = 0;
  for (const auto& answer : poll.answers) {
    if (!answer) continue;
    // Terms carry the epoch as inodes do, and there are epochs in which no inode was made.
    highest = std::max({highest, answer->inode_high >> kEpochShift, answer->term >> kEpochShift, answer->leader.epoch});
    told = std::max(told, answer->durable_index);
    fence = std::max(fence, answer->fence);
  }
  leading_.incarnation.epoch = highest + 1;
  leading_.submitter.set_epoch(leading_.incarnation.epoch);
  Command::Body body = BeginEpoch{.start = leading_.incarnation.start, .fence_last = fence};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  leading_.feed.begin(leading_.incarnation.epoch, leading_.names.applied_index());
  MENDFS_CO_TRY_VOID(co_await log_loss(told, false));
  MENDFS_ASSERT(!is_behind(told));  // or the next heartbeat would stop all changes again
  leading_.read_only.turn_off();
  leading_.env.log.warn("old metadata is accepted: changes since the backup are lost epoch={}",
                        leading_.incarnation.epoch);
  co_return Result<void>();
}

Task<Result<void>> StaleMetadata::log_loss(LogIndex told, bool is_late) {
  accepted_loss_ = std::max(accepted_loss_, told);
  Command::Body body = AcceptLoss{.told = accepted_loss_, .is_late = is_late};
  co_return co_await leading_.commit(std::move(body));
}

}  // namespace mendfs::metaserver

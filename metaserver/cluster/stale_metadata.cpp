#include "metaserver/cluster/stale_metadata.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "base/assert.h"

namespace mendfs::metaserver {
namespace {

/// In the directory of a metaserver that noted it before it was a command: a decimal number (AcceptLoss).
constexpr const char* kAcceptedLossName = "accepted-loss";

}  // namespace

Result<void> StaleMetadata::load() {
  MENDFS_TRY(const AcceptedLoss accepted, submitter_.checked(names_.accepted_loss()));
  accepted_loss_ = accepted.told;
  if (accepted_loss_ > 0) return {};
  const Result<std::string> text = read_small_file(env_.disk, kAcceptedLossName, 32);
  if (text.code() == ErrorCode::NotFound) return {};
  if (!text.ok()) return text.error();
  const auto [rest, error] = std::from_chars(text->data(), text->data() + text->size(), accepted_loss_);
  if (error == std::errc{} && rest == text->data() + text->size()) return {};
  return Error{ErrorCode::Corruption, fmt::format("{} holds no number: delete it", kAcceptedLossName)};
}

void StaleMetadata::compare_with_told(Slot slot, LogIndex told) {
  if (read_only_.is_on() || !is_behind(told)) return;
  read_only_.turn_on(fmt::format(
      "metadata older than data: dataserver {} was told of change {}, this metaserver knows {}; its directory is an "
      "old backup. {}",
      slot, told, incarnation_.recovered, kOldMetadataAdvice));
  env_.log.error("{}", read_only_.reason());
}

Task<Result<void>> StaleMetadata::begin_after_loss(Poll poll) {
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  // That some dataserver knows. Lists are numbered as terms are.
  std::uint64_t highest = std::max(incarnation_.epoch, ring ? ring->lists->newest() >> kEpochShift : 0);
  LogIndex told = 0;
  std::uint64_t fence = 0;
  for (const auto& answer : poll.answers) {
    if (!answer) continue;
    // Terms carry the epoch as inodes do, and there are epochs in which no inode was made.
    highest = std::max({highest, answer->inode_high >> kEpochShift, answer->term >> kEpochShift, answer->leader.epoch});
    told = std::max(told, answer->durable_index);
    fence = std::max(fence, answer->fence);
  }
  incarnation_.epoch = highest + 1;
  submitter_.set_epoch(incarnation_.epoch);
  Command::Body body = BeginEpoch{.start = incarnation_.start, .fence_last = fence};
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  feed_.begin(incarnation_.epoch, names_.applied_index());
  MENDFS_CO_TRY_VOID(co_await log_loss(told, false));
  MENDFS_ASSERT(!is_behind(told));  // or the next heartbeat would stop all changes again
  read_only_.turn_off();
  env_.log.warn("old metadata is accepted: changes since the backup are lost epoch={}", incarnation_.epoch);
  co_return Result<void>();
}

Task<Result<void>> StaleMetadata::log_loss(LogIndex told, bool is_late) {
  accepted_loss_ = std::max(accepted_loss_, told);
  Command::Body body = AcceptLoss{.told = accepted_loss_, .is_late = is_late};
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(body));
  co_return refusal_of(outcome);
}

}  // namespace mendfs::metaserver

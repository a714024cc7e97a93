#include "client/state/unsynced_attributes.h"

#include <algorithm>

#include "client/base/errors.h"

namespace mendfs::client {

void UnsyncedAttributes::add(const Change& change) {
  if (change.index == 0) return;
  std::uint64_t& last = last_by_epoch_[change.epoch];
  last = std::max(last, change.index);
}

void UnsyncedAttributes::forget_durable(const MetaClient& meta) {
  std::erase_if(last_by_epoch_, [&meta](const auto& last) { return meta.is_durable({last.first, last.second}); });
}

bool UnsyncedAttributes::are_durable(const MetaClient& meta) const {
  const auto is_durable = [&meta](const auto& last) { return meta.is_durable({last.first, last.second}); };
  return !lost_ && std::all_of(last_by_epoch_.begin(), last_by_epoch_.end(), is_durable);
}

Change UnsyncedAttributes::oldest() const {
  if (lost_) return *lost_;
  if (last_by_epoch_.empty()) return {};
  return {last_by_epoch_.begin()->first, last_by_epoch_.begin()->second};
}

Task<Result<void>> UnsyncedAttributes::sync(MetaClient& meta) {
  const std::map<std::uint64_t, std::uint64_t> asked = last_by_epoch_;
  // While this waits, another sync may tell of the same loss, and forget it.
  bool is_lost = lost_.has_value();
  for (const auto& last : asked) {
    const Change change{last.first, last.second};
    const Result<void> kept = co_await meta.make_durable(change);
    if (!kept && kept.code() != ErrorCode::Stale) co_return kept;
    if (!kept) lost_ = change;
    is_lost = is_lost || !kept;
    const auto own = last_by_epoch_.find(change.epoch);
    if (own != last_by_epoch_.end() && *own == last) last_by_epoch_.erase(own);
  }
  if (is_lost) co_return lost_in_a_power_cut();
  co_return Result<void>();
}

}  // namespace mendfs::client

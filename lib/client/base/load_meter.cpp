#include "client/base/load_meter.h"

#include <chrono>
#include <utility>

namespace mendfs::client {

LoadMeter::Call LoadMeter::begin(const protocol::LoadUser& user) {
  auto found = entries_.find(user);
  if (found == entries_.end()) {
    const bool fits = entries_.size() < protocol::kLoadUsersMax && user.account.size() <= protocol::kLoadAccountSizeMax;
    found = entries_.try_emplace(fits ? user : protocol::LoadUser()).first;
  }
  Call call;
  call.entry_ = &found->second;
  call.period_ = period_;
  ++call.entry_->open_count;
  ++call.entry_->moved_count;
  return call;
}

void LoadMeter::advance(Call& call, std::uint64_t read_bytes, std::uint64_t write_bytes) {
  if (std::exchange(call.period_, period_) != period_) ++call.entry_->moved_count;
  call.entry_->recent.read_bytes += read_bytes;
  call.entry_->recent.write_bytes += write_bytes;
}

void LoadMeter::end(Call call, Duration waited) {
  Entry& entry = *call.entry_;
  if (call.period_ == period_) --entry.moved_count;
  --entry.open_count;
  ++entry.recent.calls;
  entry.recent.wait_ns += static_cast<std::uint64_t>(std::chrono::nanoseconds(waited).count());
}

/// The amounts of evicted users move to the entry for all others, so the client's total stays right.
void LoadMeter::make_room() {
  Entry& others = entries_[protocol::LoadUser()];
  for (auto next = entries_.begin(); next != entries_.end();) {
    const Entry& entry = next->second;
    const bool goes = &entry != &others && entry.open_count == 0 && entry.recent.calls == 0;
    if (goes) others.before += entry.before;
    next = goes ? entries_.erase(next) : std::next(next);
  }
}

protocol::LoadReport LoadMeter::take(Duration period) {
  if (entries_.size() >= protocol::kLoadUsersMax) make_room();
  protocol::LoadReport report;
  report.period_ns = static_cast<std::uint64_t>(std::chrono::nanoseconds(period).count());
  report.users.reserve(entries_.size());
  for (auto& [user, entry] : entries_) {
    entry.before += entry.recent;
    const std::uint32_t waiting = entry.open_count - std::exchange(entry.moved_count, 0);
    report.users.push_back({user, std::exchange(entry.recent, {}), entry.before, waiting});
  }
  ++period_;
  return report;
}

}  // namespace mendfs::client

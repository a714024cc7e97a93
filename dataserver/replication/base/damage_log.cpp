#include "dataserver/replication/base/damage_log.h"

#include <algorithm>
#include <utility>

#include "protocol/common/fields.h"

namespace mendfs::replication {

bool DamageLog::is_known(const DamageEvent& event) const {
  const auto last = std::find_if(events_.rbegin(), events_.rend(), [&](const DamageEvent& known) {
    return known.inode == event.inode && known.first == event.first;
  });
  return last != events_.rend() && !last->source;
}

void DamageLog::add(DamageEvent event) {
  const bool is_mended = event.source.has_value();
  const bool is_new = !is_known(event);
  if (!is_mended && !is_new) return;
  if (is_new) found_ += event.count;
  if (!is_mended) given_up_ += event.count;
  // Milliseconds since 1970 are more than any number that an earlier store has given.
  const auto since_1970 = static_cast<std::uint64_t>(std::max<WallTime>(event.found, 0) / 1'000'000);
  event.number = last_ = std::max(last_ + 1, since_1970);
  events_.push_back(std::move(event));
  if (events_.size() > kCountMax) events_.pop_front();
}

std::string DamageLog::save() const { return pack(std::vector<DamageEvent>(events_.begin(), events_.end())); }

void DamageLog::load(const std::string& saved) {
  const Result<std::vector<DamageEvent>> events = unpack<std::vector<DamageEvent>>(saved);
  if (!events || events->empty()) return;
  events_.assign(events->begin(), events->end());
  last_ = events_.back().number;
}

std::vector<DamageEvent> DamageLog::after(std::uint64_t number, std::size_t count_max) const {
  auto first =
      std::find_if(events_.begin(), events_.end(), [&](const DamageEvent& event) { return event.number > number; });
  const auto count = static_cast<std::size_t>(events_.end() - first);
  if (count > count_max) first += static_cast<std::ptrdiff_t>(count - count_max);
  return {first, events_.end()};
}

}  // namespace mendfs::replication

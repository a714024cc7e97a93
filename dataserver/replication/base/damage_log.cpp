#include "dataserver/replication/base/damage_log.h"

#include <algorithm>
#include <utility>

#include "protocol/common/fields.h"

namespace mendfs::replication {

DamageEvent* DamageLog::find_unmended(const DamageEvent& event) {
  const auto last = std::find_if(events_.rbegin(), events_.rend(), [&](const DamageEvent& known) {
    return known.inode == event.inode && known.first == event.first;
  });
  return last != events_.rend() && !last->source ? &*last : nullptr;
}

void DamageLog::add(DamageEvent event) {
  const bool is_mended = event.source.has_value();
  // Milliseconds since 1970 are more than any number that an earlier store has given.
  const auto since_1970 = static_cast<std::uint64_t>(std::max<WallTime>(event.found, 0) / 1'000'000);
  event.number = last_ = std::max(last_ + 1, since_1970);
  DamageEvent* const known = find_unmended(event);
  if (!is_mended && known != nullptr) {
    known->found_again = event.number;
    return;
  }
  if (known == nullptr) found_ += event.count;
  if (!is_mended) given_up_ += event.count;
  events_.push_back(std::move(event));
  if (events_.size() > kCountMax) make_room();
}

void DamageLog::make_room() {
  const auto is_mended = [](const DamageEvent& event) { return event.source.has_value(); };
  const bool are_most_mended = static_cast<std::size_t>(std::ranges::count_if(events_, is_mended)) > kCountMax / 2;
  const DamageEvent oldest = *std::ranges::find(events_, are_most_mended, is_mended);
  // An earlier event of its place would seem to be the last word on that.
  std::erase_if(events_, [&](const DamageEvent& event) {
    return event.inode == oldest.inode && event.first == oldest.first && event.number <= oldest.number;
  });
}

std::vector<DamageEvent> DamageLog::unmended_after(std::uint64_t number) const {
  std::vector<DamageEvent> found;
  for (const DamageEvent& event : events_)
    if (!event.source && event.count > 0 && std::max(event.number, event.found_again) > number) found.push_back(event);
  return found;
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

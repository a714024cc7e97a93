#include "client/cache/forgetting.h"

#include <algorithm>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

constexpr Duration kMoment = std::chrono::milliseconds(1);
/// More would make a long question.
constexpr std::size_t kToldMax = 4096;

}  // namespace

std::function<void()> Forgetting::begin(InodeNumber inode, Time until) {
  if (until <= loop_.now()) return [] {};
  const std::uint64_t number = state_->next++;
  state_->items[number] = {inode, until};
  return [weak = std::weak_ptr(state_), number] {
    const std::shared_ptr<State> state = weak.lock();
    if (state != nullptr && state->items.erase(number) > 0) state->ended.notify_all();
  };
}

std::vector<InodeNumber> Forgetting::left() {
  const Time now = loop_.now();
  std::erase_if(state_->items, [now](const auto& item) { return item.second.until <= now; });
  std::vector<InodeNumber> inodes;
  for (const auto& [number, item] : state_->items) inodes.push_back(item.inode);
  std::sort(inodes.begin(), inodes.end());
  inodes.erase(std::unique(inodes.begin(), inodes.end()), inodes.end());
  return inodes;
}

Task<void> Forgetting::settle() {
  const Time soon = loop_.now() + kMoment;
  for (;;) {
    const std::size_t count = left().size();
    const Time now = loop_.now();
    if (count == 0 || (count <= kToldMax && now >= soon)) co_return;
    auto ended = state_->ended.next();
    (void)co_await ended.until(std::max(soon, now + kMoment));
  }
}

}  // namespace mendfs::client

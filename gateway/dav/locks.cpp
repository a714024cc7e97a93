#include "gateway/dav/locks.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace mendfs::gateway::dav {

bool Tokens::is_beyond(const Lock& lock, std::string_view path) const {
  for (auto one = closed.lower_bound({lock.account, ""}); one != closed.end() && one->first == lock.account; ++one)
    if (path.starts_with(one->second)) return true;
  return false;
}

std::vector<const Lock*> Locks::on(std::string_view path) const {
  std::vector<const Lock*> found;
  const Time now = loop_.now();
  for (std::size_t size = path.size(); size > 0 && !by_root_.empty(); --size) {
    if (path[size - 1] != '/') continue;
    const auto [begin, end] = by_root_.equal_range(path.substr(0, size));
    for (auto one = begin; one != end; ++one)
      if (one->second.end > now && one->second.covers(path)) found.push_back(&one->second);
  }
  return found;
}

std::vector<const Lock*> Locks::within(std::string_view path, Reach reach) const {
  std::vector<const Lock*> found = on(path);
  if (reach == Reach::Itself) return found;
  const Time now = loop_.now();
  for (auto one = by_root_.upper_bound(path); one != by_root_.end() && one->first.starts_with(path); ++one)
    if (one->second.end > now) found.push_back(&one->second);
  return found;
}

/// If several shared locks cover a path, the token of any one of them will do.
const Lock* Locks::in_the_way(std::string_view path, Reach reach, const Tokens& shown) const {
  const std::vector<const Lock*> locks = within(path, reach);
  std::vector<const Lock*> own;
  std::copy_if(locks.begin(), locks.end(), std::back_inserter(own), [&](const Lock* one) { return shown.open(*one); });
  for (const Lock* lock : locks) {
    if (shown.is_beyond(*lock, path)) continue;
    const std::string_view place = lock->root.size() > path.size() ? std::string_view(lock->root) : path;
    if (std::none_of(own.begin(), own.end(), [&](const Lock* one) { return one->covers(place); })) return lock;
  }
  return nullptr;
}

const Lock* Locks::rival_of(const Lock& wanted, const Tokens& shown) const {
  for (const Lock* lock : within(wanted.root, wanted.is_deep ? Reach::WithAllBelow : Reach::Itself))
    if ((lock->is_exclusive || wanted.is_exclusive) && !shown.is_beyond(*lock, wanted.root)) return lock;
  return nullptr;
}

Result<void> Locks::add(Lock lock) {
  std::erase_if(by_root_, [now = loop_.now()](const auto& one) { return one.second.end <= now; });
  const auto count = std::count_if(by_root_.begin(), by_root_.end(),
                                   [&](const auto& one) { return one.second.account == lock.account; });
  if (by_root_.size() >= kCountMax || static_cast<std::size_t>(count) >= kCountOfAccountMax)
    return Error{ErrorCode::NoSpace, "a user has at most 1000 locks, and a gateway 10000"};
  std::string root = lock.root;
  by_root_.emplace(std::move(root), std::move(lock));
  return {};
}

Locks::Table::iterator Locks::place_of(const Lock& lock) {
  const auto [begin, end] = by_root_.equal_range(lock.root);
  const auto found = std::find_if(begin, end, [&](const auto& one) { return one.second.token == lock.token; });
  return found == end ? by_root_.end() : found;
}

void Locks::renew(const Lock& lock, Time end) {
  if (const auto place = place_of(lock); place != by_root_.end()) place->second.end = end;
}

void Locks::remove(const Lock& lock) {
  if (const auto place = place_of(lock); place != by_root_.end()) by_root_.erase(place);
}

void Locks::remove_below(std::string_view path, Root root) {
  auto one = root == Root::Too ? by_root_.lower_bound(path) : by_root_.upper_bound(path);
  while (one != by_root_.end() && one->first.starts_with(path)) one = by_root_.erase(one);
}

Locks::Change::Change(Locks& locks, std::string path) : locks_(locks), number_(locks.change_count_++) {
  locks_.changes_.emplace(number_, std::move(path));
}

Locks::Change::~Change() {
  locks_.changes_.erase(number_);
  locks_.change_ended_.notify_all();
}

Task<void> Locks::until_changed(std::string path) {
  const std::uint64_t first_later = change_count_;
  const auto overlaps = [&path](const auto& one) {
    return path.starts_with(one.second) || one.second.starts_with(path);
  };
  while (std::any_of(changes_.begin(), changes_.lower_bound(first_later), overlaps)) {
    auto ended = change_ended_.next();
    (void)co_await ended;
  }
}

}  // namespace mendfs::gateway::dav

#include "metaserver/commit/change_feed.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kCostMax = 16u << 20;
constexpr std::size_t kChangeCost = sizeof(protocol::NameState) * 2;
/// Of one answer: more go with the next.
constexpr std::size_t kItemsMax = 4096;
/// So many changes are looked through for those of one inode: some 10 us.
constexpr std::ptrdiff_t kLookedThroughMax = 4096;

}  // namespace

void ChangeFeed::begin(std::uint64_t epoch, std::uint64_t index) {
  epoch_ = epoch;
  base_ = last_ = begun_ = index;
}

void ChangeFeed::add(std::uint64_t index, const SessionId& origin, const protocol::Touched& touched, bool is_shown) {
  MENDFS_ASSERT(index > last_);  // changes are searched by it
  last_ = index;
  changed_.notify_all();
  Change change;
  change.index = index;
  change.origin = origin;
  change.inodes = touched.gone;
  for (const protocol::Attributes& attributes : touched.inodes) change.inodes.push_back(attributes.inode);
  change.names = touched.names;
  change.cost = kChangeCost + change.inodes.size() * sizeof(InodeNumber);
  for (protocol::NameState& name : change.names) {
    name.inode = 0;
    change.cost += sizeof name + name.name.size();
  }
  if (!change.inodes.empty() || !change.names.empty()) {
    std::vector<SessionId> awaited;
    if (is_shown) awaited = audience_.change(index, origin, inodes_of(change), loop_.now());
    for (Waiter& waiter : waiters_) {
      if (waiter.session == origin) continue;
      waiter.wake.set({});
      if (std::find(awaited.begin(), awaited.end(), waiter.session) != awaited.end()) waiter.hurry.set({});
    }
    cost_ += change.cost;
    changes_.push_back(std::move(change));
  }
  // The reply tells them.
  if (!origin.is_zero())
    for (const protocol::Attributes& attributes : touched.inodes) audience_.tell(origin, attributes.inode, index);
  for (const InodeNumber inode : touched.gone) audience_.forget(inode);
  for (Waiter& waiter : waiters_)
    if (!waiter.wake.is_set()) waiter.seen = index;
  while (cost_ > kCostMax) {
    MENDFS_ASSERT(!changes_.empty());
    cost_ -= changes_.front().cost;
    base_ = changes_.front().index;
    changes_.pop_front();
  }
}

/// Those that have changed, and the directories of names.
std::vector<InodeNumber> ChangeFeed::inodes_of(const Change& change) {
  std::vector<InodeNumber> inodes = change.inodes;
  for (const protocol::NameState& name : change.names)
    if (std::find(inodes.begin(), inodes.end(), name.parent) == inodes.end()) inodes.push_back(name.parent);
  return inodes;
}

std::deque<ChangeFeed::Change>::const_iterator ChangeFeed::after(std::uint64_t index) const {
  return std::upper_bound(changes_.begin(), changes_.end(), index,
                          [](std::uint64_t value, const Change& change) { return value < change.index; });
}

bool ChangeFeed::is_changed_elsewhere(const SessionId& session, InodeNumber inode, std::uint64_t epoch,
                                      std::uint64_t since) const {
  if (epoch != epoch_ || since < base_ || since > last_) return true;
  const auto first = after(since);
  if (changes_.cend() - first > kLookedThroughMax) return true;
  return std::any_of(first, changes_.cend(), [&](const Change& change) {
    return change.origin != session &&
           std::find(change.inodes.begin(), change.inodes.end(), inode) != change.inodes.end();
  });
}

protocol::ChangedNamesRequest::Answer ChangeFeed::changed_names(InodeNumber directory,
                                                                protocol::FeedPosition since) const {
  protocol::ChangedNamesRequest::Answer answer;
  answer.up_to = {epoch_, last_};
  answer.is_known = since.epoch == epoch_ && since.index >= base_ && since.index <= last_;
  if (!answer.is_known) return answer;
  std::set<std::string_view> told;
  for (auto change = after(since.index); change != changes_.cend(); ++change) {
    if (told.size() >= protocol::kDirectoryPageMax) {
      answer.up_to.index = change->index - 1;
      answer.has_more = true;
      break;
    }
    for (const protocol::NameState& name : change->names)
      if (name.parent == directory && told.insert(name.name).second) answer.names.push_back({name.name, 0});
  }
  return answer;
}

Task<void> ChangeFeed::until_seen(std::uint64_t index, SessionId origin, std::vector<InodeNumber> inodes) {
  for (;;) {
    const std::optional<Time> until = index > begun_ ? audience_.waits_until(index, loop_.now())
                                                     : audience_.old_waits_until(origin, inodes, loop_.now());
    if (!until) co_return;
    auto heard = heard_.next();
    (void)co_await heard.until(*until);
  }
}

Task<void> ChangeFeed::until_seen(SessionId asking, std::vector<InodeNumber> inodes, std::uint64_t as_of) {
  while (const std::optional<Time> until = audience_.waits_until(asking, inodes, as_of, loop_.now())) {
    auto heard = heard_.next();
    (void)co_await heard.until(*until);
  }
}

void ChangeFeed::recall(const SessionId& session, const protocol::Recall& what) {
  audience_.recall(session, what);
  for (Waiter& waiter : waiters_) {
    if (waiter.session != session) continue;
    waiter.wake.set({});
    waiter.hurry.set({});
  }
}

Task<void> ChangeFeed::until_changed(Time limit) {
  auto changed = changed_.next();
  (void)co_await changed.until(limit);
}

Task<protocol::ChangesRequest::Answer> ChangeFeed::wait(protocol::ChangesRequest question) {
  const SessionId session = question.call.session;
  std::uint64_t since = question.since;
  audience_.hear(session, question, question.epoch == epoch_, loop_.now());
  heard_.notify_all();
  protocol::ChangesRequest::Answer answer;
  answer.up_to = last_;
  answer.unknown = question.epoch != epoch_ || since < base_ || since > last_;
  if (answer.unknown) co_return answer;

  const bool is_told_now =
      audience_.has_recalls(session) ||
      std::any_of(after(since), changes_.cend(), [&](const auto& c) { return c.origin != session; });
  if (!is_told_now) {
    auto [wake, woken] = make_promise<Unit>(loop_);
    auto [hurry, hurried] = make_promise<Unit>(loop_);
    const auto waiter = waiters_.insert(waiters_.end(), Waiter{session, last_, wake, hurry});
    struct Leave {
      std::list<Waiter>& waiters;
      std::list<Waiter>::iterator waiter;
      ~Leave() { waiters.erase(waiter); }
    } leave{waiters_, waiter};
    const Duration wait_max =
        question.unfinished.empty() ? Duration(timing::kChangesWaitMax) : timing::kForgetLookEvery;
    const std::optional<Unit> is_woken = co_await woken.until(loop_.now() + wait_max);
    since = waiter->seen;
    // What comes in the next moment goes into the same answer: a busy neighbour costs one call for many changes.
    if (is_woken) (void)co_await hurried.until(loop_.now() + timing::kChangesGather);
    answer.unknown = since < base_;
  }
  answer.recalls = audience_.take_recalls(session);
  answer.up_to = last_;
  std::size_t items = 0;
  for (auto next = after(since); next != changes_.cend() && !answer.unknown; ++next) {
    const Change& change = *next;
    if (change.origin == session) continue;
    if (items >= page_size(kItemsMax)) {
      answer.up_to = change.index - 1;
      break;
    }
    items += change.inodes.size() + change.names.size();
    answer.newest = change.index;
    answer.inodes.insert(answer.inodes.end(), change.inodes.begin(), change.inodes.end());
    answer.names.insert(answer.names.end(), change.names.begin(), change.names.end());
  }
  co_return answer;
}

}  // namespace mendfs::metaserver

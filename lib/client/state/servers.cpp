#include "client/state/servers.h"

#include <algorithm>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// A connection that takes longer is made in the background: the server may be away.
constexpr auto kConnectWaitMax = std::chrono::milliseconds(200);

}  // namespace

void Servers::add(Address address) {
  protocol::HelloRequest hello = hello_;
  hello.to_slot = count();
  Server server;
  server.durable.slot = hello.to_slot;
  server.channel = std::make_unique<protocol::Channel>(loop_, network_, std::move(address), [hello] { return hello; });
  servers_.push_back(std::move(server));
  scope_.spawn(watch(hello.to_slot));
}

Task<void> Servers::watch(Slot slot) {
  protocol::Channel& watched = channel(slot);
  bool was_down = false;
  for (;;) {
    auto changed = watched.changed().next();
    (void)co_await changed;
    if (watched.is_down()) was_down = servers_[slot].is_suspect = true;
    if (!watched.is_up()) continue;
    servers_[slot].is_suspect = false;
    if (std::exchange(was_down, false)) on_return_();
  }
}

void Servers::follow(const protocol::RingInfo& ring) {
  if (!ring.slots.empty()) {
    digest_ = ring.digest;
    update(ring.slots);
  }
  if (ring.lists.empty()) return;
  for (const Slot slot : learn(ring.lists)) channel(slot).abandon_calls();
  lists_changed_.notify_all();
}

void Servers::update(const std::vector<protocol::SlotInfo>& slots) {
  bool has_returned = false;
  for (Slot slot = 0; slot < slots.size(); ++slot) {
    const protocol::SlotInfo& told = slots[slot];
    // Of one that has left for good there is no address any more.
    Result<Address> parsed = parse_address(told.address);
    Address address = parsed ? std::move(*parsed) : Address();
    const bool is_new = slot >= count();
    if (is_new)
      add(std::move(address));
    else
      channel(slot).move_to(std::move(address));
    Server& server = servers_[slot];
    // Each start of a dataserver gets a new term. So the mount hears of it without a connection.
    const bool has_restarted = !is_new && (told.term != server.told.term || told.generation != server.told.generation);
    if (is_new || has_restarted || told.reachable != server.told.reachable) server.is_suspect = !told.reachable;
    has_returned = has_returned || has_restarted;
    server.told = told;
  }
  if (has_returned) on_return_();
}

/// Who has left some list.
std::set<Slot> Servers::learn(const std::vector<HolderList>& told) {
  // The metaserver repeats lists only if it tells all. A restore may have lost some that are known here, and no
  // dataserver serves a mount that names those.
  const bool is_all =
      std::ranges::any_of(told, [&](const HolderList& list) { return list.number <= lists_->newest(); });
  auto lists = is_all ? std::make_shared<HolderTable>() : std::make_shared<HolderTable>(*lists_);
  std::set<Slot> left;
  for (const HolderList& list : told) {
    const bool is_known = std::all_of(list.holders.begin(), list.holders.end(),
                                      [this](const Holder& holder) { return holder.slot < count(); });
    if (!is_known || !lists->update(list)) continue;
    const HolderList* before = find(list.range);
    if (before == nullptr) continue;
    for (const Holder& holder : before->holders) {
      const Holder* now = list.find(holder.slot);
      if (now == nullptr || now->since > before->number) left.insert(holder.slot);
    }
  }
  // A range that was known stays so, as requests under way count on it. Any list of the metaserver replaces this one.
  for (HolderList list : is_all ? lists_->all() : std::vector<HolderList>()) {
    list.number = 0;
    lists->update(std::move(list));
  }
  lists_ = std::move(lists);
  return left;
}

std::vector<Slot> Servers::slots_of(Range range) const {
  const HolderList* list = find(range);
  return list == nullptr ? std::vector<Slot>() : list->slots();
}

Task<void> Servers::await(Slot slot) {
  expect_new_lists();
  const Time end = loop_.now() + timing::kListsLookEvery;
  if (slot < count()) {
    (void)co_await channel(slot).until_up(end);
  } else {
    auto changed = lists_changed_.next();
    (void)co_await changed.until(end);
  }
}

Task<void> Servers::connect(Slot slot) {
  protocol::Channel& wanted = channel(slot);
  wanted.want();
  const Time end = wanted.since() + kConnectWaitMax;
  while (wanted.is_connecting() && loop_.now() < end) {
    auto changed = wanted.changed().next();
    (void)co_await changed.until(end);
  }
}

std::vector<protocol::Channel::Use> Servers::use(const HolderList& list) {
  std::vector<protocol::Channel::Use> uses;
  uses.reserve(list.holders.size());
  for (const Holder& holder : list.holders) uses.emplace_back(channel(holder.slot));
  return uses;
}

bool Servers::is_quick(Slot slot) {
  if (is_reachable(slot)) return loop_.now() >= servers_[slot].slow_until;
  if (slot < count()) channel(slot).want();
  return false;
}

void Servers::record_slow(Slot slot) { servers_[slot].slow_until = loop_.now() + timing::kPeerSilentMax; }

WaitLog::Blame Servers::blame(const std::vector<Slot>& slots, const std::string& last_answer) const {
  if (slots.empty())
    return {std::nullopt, meta_.metaservers().front(), "it has not said yet which dataservers have the file"};
  auto down = std::find_if(slots.begin(), slots.end(), [&](Slot slot) { return is_down(slot); });
  if (down == slots.end())
    down = std::find_if(slots.begin(), slots.end(), [&](Slot slot) { return servers_[slot].channel->is_connecting(); });
  const Slot slot = down != slots.end() ? *down : slots.front();
  const protocol::Channel& channel = *servers_[slot].channel;
  std::string reason = last_answer;
  if (down != slots.end())
    reason = (channel.last_error() ? channel.last_error()->message : "not connected") + "; start it again";
  return {slot, channel.address(), std::move(reason)};
}

void Servers::record_durable(const protocol::HolderPosition& position) {
  if (position.slot >= servers_.size()) return;
  protocol::HolderPosition& known = servers_[position.slot].durable;
  if (is_same_life(known, position))
    known.position = std::max(known.position, position.position);
  else
    known = position;
}

std::optional<protocol::HolderPosition> Servers::durable(Slot slot) const {
  if (slot >= count()) return std::nullopt;
  const Server& server = servers_[slot];
  // Without a connection, or attempts to make one, a new store would not have been noticed.
  const bool is_watched = server.channel->is_up() || server.channel->is_down();
  if (!is_watched || server.channel->peer().generation != server.durable.generation) return std::nullopt;
  return server.durable;
}

}  // namespace mendfs::client

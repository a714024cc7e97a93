#include "client/state/servers.h"

#include <algorithm>

#include "protocol/common/timing.h"

namespace mendfs::client {

Servers::Servers(Mount& mount, protocol::HelloRequest hello) : mount_(mount), hello_(std::move(hello)) {}

void Servers::add(Address address) {
  protocol::HelloRequest hello = hello_;
  hello.to_slot = count();
  Server server;
  server.durable.slot = hello.to_slot;
  server.channel = std::make_unique<protocol::Channel>(mount_.loop, mount_.network, std::move(address),
                                                       [hello = std::move(hello)] { return hello; });
  servers_.push_back(std::move(server));
}

void Servers::follow(const protocol::RingInfo& ring) {
  for (Slot slot = 0; slot < ring.slots.size(); ++slot) {
    // Of one that has left for good there is no address any more.
    Result<Address> parsed = parse_address(ring.slots[slot].address);
    Address address = parsed ? std::move(*parsed) : Address();
    if (slot < count())
      channel(slot).move_to(std::move(address));
    else
      add(std::move(address));
  }
  if (ring.lists.empty()) return;
  for (const Slot slot : learn(ring.lists)) channel(slot).abandon_calls();
}

/// Who has left some list.
std::set<Slot> Servers::learn(const std::vector<HolderList>& newer) {
  std::set<Slot> left;
  auto lists = std::make_shared<HolderTable>(*lists_);
  for (const HolderList& list : newer) {
    const bool is_known = std::all_of(list.holders.begin(), list.holders.end(),
                                      [this](const Holder& holder) { return holder.slot < count(); });
    if (!is_known || list.holders.empty() || !lists->update(list)) continue;
    const HolderList* before = find(list.range);
    if (before == nullptr) continue;
    for (const Holder& holder : before->holders) {
      const Holder* now = list.find(holder.slot);
      if (now == nullptr || now->since > before->number) left.insert(holder.slot);
    }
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
  const Time end = mount_.loop.now() + timing::kListsLookEvery;
  if (slot < count())
    (void)co_await channel(slot).until_up(end);
  else
    co_await sleep_until(mount_.loop, end);
}

void Servers::record_slow(Slot slot) { servers_[slot].slow_until = mount_.loop.now() + timing::kPeerSilentMax; }

WaitLog::Blame Servers::blame(const std::vector<Slot>& slots, const std::string& last_answer) const {
  if (slots.empty())
    return {std::nullopt, mount_.meta.metaservers().front(), "it has not said yet which dataservers have the file"};
  const auto down = std::find_if(slots.begin(), slots.end(), [&](Slot slot) { return !is_up(slot); });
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

}  // namespace mendfs::client

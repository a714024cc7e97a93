#include "dataserver/service/adoption.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "dataserver/rebuild/taken_lists.h"
#include "protocol/common/timing.h"

namespace mendfs::dataserver {
namespace {

/// Of sessions that ended long ago only the newest are remembered: their clients have given up.
constexpr std::size_t kFencedMax = 4096;

Error refused(std::string message) { return {ErrorCode::Refused, std::move(message)}; }

/// Metadata that was restored may have a lower level for a moment.
Result<void> check_level(std::uint32_t level) {
  if (level < kPromisedLevel) return refusal_of_earlier_metaserver();
  return check_release("this dataserver", own_release(), std::max<std::uint32_t>(level, level_in_use()));
}

bool is_kept_for_other(const std::optional<Reservation>& reservation, const ClusterId& cluster, Time now) {
  return reservation && now < reservation->until && reservation->cluster != cluster;
}

Error kept_for_other(const Reservation& reservation, Time now) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(reservation.until - now).count();
  return refused(
      fmt::format("another metaserver is creating its filesystem with this dataserver (cluster {}): try again in {} s",
                  to_string(reservation.cluster), seconds));
}

Error belongs_to_other(const store::Superblock& superblock) {
  return refused(fmt::format(
      "this dataserver belongs to another filesystem (cluster {}), whose metaserver was at {}. Keep its directory: it "
      "may have the only copy of the files. Start that metaserver with its old directory, or, if that is lost, use "
      "\"mend checkpoint restore --from-dataservers HOST:PORT\" with any dataserver: see "
      "\"Restore from the dataservers\" in backup.md",
      to_string(superblock.cluster), superblock.leader.address));
}

bool is_own(const OwnLine& line, Slot slot) { return line.index == slot || line.index == protocol::kAnySlot; }

Result<void> check_shape(const OwnLine& line, const protocol::HeartbeatRequest& request) {
  const auto is_there = [&](Slot slot) { return slot < request.addresses.size(); };
  const auto can_be_called = [&](const Holder& holder) {
    return is_there(holder.slot) && !request.addresses[holder.slot].empty();
  };
  for (const HolderList& list : request.lists)
    if (!std::all_of(list.holders.begin(), list.holders.end(), can_be_called))
      return refused("the metaserver names replicas on dataservers that do not exist");
  if (!is_there(request.slot)) return refused("the metaserver names a server ID that does not exist");
  if (is_own(line, request.slot)) return {};
  return refused(fmt::format("this dataserver was started as number {}, the metaserver takes it for number {}",
                             line.index, request.slot));
}

void adopt(store::Superblock& superblock, const protocol::HeartbeatRequest& request) {
  superblock.adopted = true;
  superblock.cluster = request.cluster;
  superblock.ring = request.ring;
  superblock.slot = request.slot;
}

/// Terms only rise, and only those granted to this very start count.
bool apply_term(store::Superblock& superblock, const protocol::HeartbeatRequest& request, const Uuid& start_id,
                HeartbeatEffects& effects) {
  if (request.term_for != start_id) return false;
  bool changed = false;
  if (request.term_granted > superblock.term_granted) {
    superblock.term_granted = request.term_granted;
    superblock.term_for = request.term_for;
    changed = true;
  }
  const bool is_this_starts = superblock.term_for == start_id && superblock.term_granted == request.term_granted;
  if (!request.term_confirmed || !is_this_starts) return changed;
  effects.term_to_confirm = request.term_granted;
  if (superblock.term_confirmed != request.term_granted) changed = true;
  superblock.term_confirmed = request.term_granted;
  return changed;
}

bool apply_fences(store::Superblock& superblock, const protocol::HeartbeatRequest& request, HeartbeatEffects& effects) {
  if (request.fences.empty()) return false;
  const std::set<SessionId> known(superblock.fenced.begin(), superblock.fenced.end());
  for (const protocol::Fence& fence : request.fences) {
    if (fence.number <= superblock.fence_number) {
      // This store may have its number from metadata that a restore has given up, so the session decides. The first
      // call of a start brings all fences, also old ones that were forgotten here and would push newer ones out.
      if (known.contains(fence.session) || superblock.fence_number - fence.number >= kFencedMax / 2) continue;
    }
    superblock.fence_number = std::max(superblock.fence_number, fence.number);
    superblock.fenced.push_back(fence.session);
    effects.fenced.push_back(fence.session);
  }
  if (superblock.fenced.size() > kFencedMax)
    superblock.fenced.erase(superblock.fenced.begin(), superblock.fenced.end() - kFencedMax);
  return !effects.fenced.empty();
}

template <class T>
bool replace(T& present, const T& value) {
  if (present == value) return false;
  present = value;
  return true;
}

}  // namespace

Error refusal_of_earlier_metaserver() {
  // The sentence names no level of the filesystem, because this dataserver may be blank or belong to another one.
  return refused(
      fmt::format("the metaserver runs an earlier version, and this dataserver runs version {}, which needs format "
                  "version {}: install the newer version of mendfs on all servers",
                  own_release().version, oldest_level()));
}

protocol::NodeIdentity identity_of(const store::Superblock& superblock, const OwnLine& line) {
  protocol::NodeIdentity identity;
  identity.index = line.index == protocol::kAnySlot && superblock.adopted ? superblock.slot : line.index;
  identity.slot_count = line.slot_count;
  identity.blank = !superblock.adopted;
  identity.cluster = superblock.cluster;
  identity.ring = superblock.ring;
  identity.generation = superblock.generation;
  return identity;
}

protocol::KnownRingReply known_ring(const store::Superblock& superblock) {
  protocol::KnownRingReply known;
  if (!superblock.adopted) return known;
  known.level = superblock.level;
  known.leader = superblock.leader;
  known.durable_index = superblock.metadata_index;
  known.addresses = superblock.addresses;
  known.lists = superblock.lists.all();
  known.lost = superblock.lost;
  known.slot = superblock.slot;
  known.confirmed_generation = superblock.confirmed.generation;
  known.confirmed_term = superblock.confirmed.term;
  return known;
}

Result<void> check_store(const store::Superblock& superblock, const OwnLine& line, const std::string& directory) {
  if (!superblock.adopted) return {};
  if (is_own(line, superblock.slot)) return {};
  return refused(fmt::format("{} is of dataserver {}, not of {}: start it as that one, or choose another --dir",
                             directory, superblock.slot, line.index));
}

Result<void> check_reserve(const store::Superblock& superblock, const std::optional<Reservation>& reservation,
                           const protocol::ReserveRequest& request, Time now) {
  MENDFS_TRY_VOID(check_level(request.level));
  if (superblock.adopted && superblock.cluster != request.cluster) return belongs_to_other(superblock);
  if (is_kept_for_other(reservation, request.cluster, now)) return kept_for_other(*reservation, now);
  return {};
}

Result<void> check_heartbeat(const store::Superblock& superblock, const OwnLine& line,
                             const std::optional<Reservation>& reservation, const protocol::HeartbeatRequest& request,
                             Time now) {
  MENDFS_TRY_VOID(check_level(request.level));
  MENDFS_TRY_VOID(check_shape(line, request));
  if (!superblock.adopted) {
    if (is_kept_for_other(reservation, request.cluster, now)) return kept_for_other(*reservation, now);
    // That is for the one that was here before: this one may be about to join.
    if (request.addresses[request.slot].empty()) return refused("the dataserver that was called here has left");
    return {};
  }
  if (superblock.cluster != request.cluster) return belongs_to_other(superblock);
  if (superblock.ring != request.ring)
    return refused(fmt::format("the first stripe set of this dataserver is {}, not {}", superblock.ring, request.ring));
  // One that has joined has no number on its command line, and may be where another one was.
  if (superblock.slot != request.slot)
    return refused(fmt::format("this is dataserver {}, not {}", superblock.slot, request.slot));
  return {};
}

bool has_left(const store::Superblock& superblock) {
  return superblock.slot < superblock.addresses.size() && superblock.addresses[superblock.slot].empty();
}

HeartbeatEffects apply_heartbeat(store::Superblock& superblock, const protocol::HeartbeatRequest& request,
                                 const Uuid& start_id) {
  HeartbeatEffects effects;
  if (!superblock.adopted) {
    adopt(superblock, request);
    effects.save = true;
  }
  effects.save |= replace(superblock.addresses, request.addresses);
  superblock.slot_count = static_cast<std::uint32_t>(request.addresses.size());
  effects.save |= replace(superblock.metaserver, request.metaserver);
  // Metadata that was restored may know less.
  if (request.confirmed_term >= superblock.confirmed.term)
    effects.save |= replace(superblock.confirmed, {request.confirmed_generation, request.confirmed_term});
  // Lists come above those that were answered last, so maybe by another store of this slot; and whether this one is out
  // of date shows only until it has a new term. One that has left for good is not asked first.
  if (request.heard_start == start_id || has_left(superblock)) {
    effects.lists_changed = rebuild::take_lists(superblock, request);
    // Of other servers' ranges it hears again after a restart, before it is asked for anything.
    for (const Range range : effects.lists_changed) effects.save |= superblock.range_state(range) != nullptr;
    effects.save |= apply_term(superblock, request, start_id, effects);
  }
  effects.save |= apply_fences(superblock, request, effects);
  effects.save |= replace(superblock.metadata_epoch, std::max(superblock.metadata_epoch, request.epoch));
  // No promise rests on these, so replication::MetadataGuard says when they are saved.
  superblock.metadata_index = std::max(superblock.metadata_index, request.durable_index);
  superblock.inode_high = std::max(superblock.inode_high, request.inode_high);
  return effects;
}

std::optional<Time> write_grant(const protocol::HeartbeatRequest& request, const Uuid& start_id, Time now) {
  if (request.heard_start != start_id) return std::nullopt;
  const Time heard(request.heard_clock);
  // A moment that is yet to come was not told by this process.
  if (heard > now || heard < Time(0)) return std::nullopt;
  return heard + timing::kWriteGrant;
}

}  // namespace mendfs::dataserver

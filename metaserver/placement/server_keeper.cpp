#include "metaserver/placement/server_keeper.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// So many are looked at before others have their turn.
constexpr std::size_t kInodesAtOnce = 256;

Error refused(std::string message) { return {ErrorCode::Refused, std::move(message)}; }

/// Whether the dataserver that was found at `address` may join.
Result<void> check_new_server(const std::string& address, const protocol::NodeIdentity& found, const RingState& ring) {
  if (found.blank && (found.index == protocol::kAnySlot || found.index == ring.slots.size())) return {};
  if (found.blank)
    return refused(
        fmt::format("the dataserver at {} was started as number {}: start it with --join METASERVER, and it "
                    "takes the number that it gets",
                    address, found.index));
  if (found.cluster != ring.cluster.cluster)
    return refused(
        fmt::format("the dataserver at {} belongs to another filesystem (cluster {}): start it with an "
                    "empty --dir",
                    address, to_string(found.cluster)));
  const bool has_left = found.index < ring.slots.size() && ring.cluster.addresses[found.index].empty();
  if (has_left)
    return refused(
        fmt::format("the dataserver at {} has left this filesystem for good. Keep its directory until its log says "
                    "that it can be stopped. Only then start it with an empty --dir and --join",
                    address));
  return refused(
      fmt::format("the dataserver at {} is dataserver {} of this filesystem: say where it is now with \"mend server "
                  "move {} {}\", or start it with an empty --dir and --join",
                  address, found.index, found.index, address));
}

}  // namespace

std::vector<Slot> servers_for_new_rings(const RingState& ring) {
  std::vector<Slot> servers;
  for (Slot slot = 0; slot < ring.slots.size(); ++slot)
    if (!ring.cluster.addresses[slot].empty() && !ring.leaving.contains(slot) && ring.slots[slot].confirmed_term != 0)
      servers.push_back(slot);
  return servers;
}

Result<RingState> ServerKeeper::state() {
  MENDFS_TRY(const SharedRing ring, map_.state());
  if (!ring) return Error{ErrorCode::Unavailable, "there is no filesystem yet: the first mount makes it"};
  return *ring;
}

Result<RingState> ServerKeeper::state_with(Slot slot) {
  MENDFS_TRY(RingState ring, state());
  if (slot < ring.slots.size() && !ring.cluster.addresses[slot].empty()) return ring;
  return Error{ErrorCode::InvalidArgument,
               fmt::format("there is no dataserver {}: mend server list shows all of them", slot)};
}

Task<Result<Slot>> ServerKeeper::add(std::string address) {
  MENDFS_CO_TRY(const Slot joined, co_await join(std::move(address)));
  MENDFS_CO_TRY_VOID(co_await renew_rings());
  co_return joined;
}

Task<Result<void>> ServerKeeper::renew_rings() {
  MENDFS_CO_TRY(const RingState ring, state());
  Command::Body body = RenewRings{servers_for_new_rings(ring)};
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  heartbeats_.call_all_now();
  co_return Result<void>();
}

/// It has joined, and nobody has heard that: it was away then, or the metaserver was killed.
Result<Slot> ServerKeeper::find_unused(const std::string& address) {
  MENDFS_TRY(const RingState ring, state());
  MENDFS_TRY(const std::vector<RingRecord> rings, submitter_.checked(names_.rings()));
  const std::vector<Slot>& used = rings.back().servers;
  for (Slot slot = 0; slot < ring.slots.size(); ++slot) {
    const bool is_unused = !ring.leaving.contains(slot) && std::find(used.begin(), used.end(), slot) == used.end();
    if (ring.cluster.addresses[slot] == address && is_unused) return slot;
  }
  return Error{ErrorCode::NotFound, "no such dataserver has joined"};
}

Task<Result<Slot>> ServerKeeper::join(std::string address) {
  Result<Slot> joined = find_unused(address);
  if (!joined.ok()) joined = co_await admit(address);
  if (!joined.ok()) co_return joined;
  const Time deadline = env_.loop.now() + timing::kRingCreationMax;
  for (;;) {
    MENDFS_CO_TRY(const RingState ring, state());
    if (ring.slots[*joined].confirmed_term != 0) co_return joined;
    if (env_.loop.now() >= deadline)
      co_return Error{
          ErrorCode::Unavailable,
          fmt::format("dataserver {} at {} has joined, and does not answer any more: once it does, have new "
                      "files use it with: mend server add {}",
                      *joined, address, address)};
    auto changed = map_.changed().next();
    (void)co_await changed.until(deadline);
  }
}

Task<Result<Slot>> ServerKeeper::admit(std::string address) {
  MENDFS_CO_TRY(const RingState before, state());
  const std::vector<std::string>& known = before.cluster.addresses;
  if (const auto found = std::find(known.begin(), known.end(), address); found != known.end())
    co_return refused(fmt::format("{} is dataserver {} of this filesystem already", address, found - known.begin()));
  if (servers_for_new_rings(before).size() >= kSlotCountMax)
    co_return refused(fmt::format("a filesystem has at most {} dataservers", kSlotCountMax));
  MENDFS_CO_TRY(Address server, parse_address(address));
  protocol::ReserveRequest request;
  request.cluster = before.cluster.cluster;
  const Result<protocol::ReserveReply> found = co_await protocol::call_control<protocol::ReserveRequest>(
      env_.network, std::move(server), std::move(request), env_.loop.now() + timing::kHeartbeatTimeout);
  if (found.code() == ErrorCode::NotFound) co_return refused(fmt::format("the server at {} is no dataserver", address));
  if (!found.ok()) co_return Error{found.code(), fmt::format("no dataserver joins: {}", found.error().message)};
  MENDFS_CO_TRY_VOID(check_new_server(address, found->identity, before));

  Command::Body body = AddServer{{.address = address, .generation = found->identity.generation}};
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  MENDFS_CO_TRY(const SlotReply reply, unpack<SlotReply>(outcome->body));
  env_.log.info("a dataserver joins slot={} address={}", reply.slot, address);
  co_return reply.slot;
}

/// Rings outlive their files. Those with more copies than `server_count` must do with fewer, if nothing is left in
/// them.
Task<Result<void>> ServerKeeper::limit_copies(std::uint32_t server_count) {
  MENDFS_CO_TRY(const RingState ring, state());
  const auto has_more = [&](const auto& known) { return known.second.copy_count > server_count; };
  if (std::none_of(ring.lists->lists().begin(), ring.lists->lists().end(), has_more)) co_return Result<void>();
  for (InodeNumber after = 0;;) {
    MENDFS_CO_TRY(const std::vector<protocol::Attributes> inodes,
                  submitter_.checked(names_.inodes(after, kInodesAtOnce)));
    if (inodes.empty()) break;
    // A dataserver may have joined meanwhile, and with it new rings.
    MENDFS_CO_TRY(const std::shared_ptr<const HolderTable> lists, submitter_.checked(names_.lists()));
    for (const protocol::Attributes& found : inodes) {
      if (!S_ISREG(found.mode) && !S_ISDIR(found.mode)) continue;
      const std::uint32_t copies = lists->lists().at(range_at(0, found.layout.ring)).copy_count;
      if (copies <= server_count) continue;
      const Result<std::string> path = S_ISDIR(found.mode) ? names_.path_of(found.inode) : Error{};
      const std::string what = path.ok() ? fmt::format("the folder {}/", *path) : fmt::format("inode {}", found.inode);
      co_return refused(fmt::format(
          "{} needs {} dataserver{} for its copies, and {} would be left. Add one first (mend server add HOST:PORT), "
          "or keep fewer "
          "copies (mend set --copies N FOLDER) and wait until the files are migrated",
          what, copies, copies == 1 ? "" : "s", server_count));
    }
    after = inodes.back().inode;
    co_await turn_for_long(env_.loop);
  }
  Command::Body body = LimitCopies{server_count};
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(body));
  heartbeats_.call_all_now();
  co_return refusal_of(outcome);
}

Task<Result<void>> ServerKeeper::drain(Slot slot) {
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  MENDFS_CO_TRY(const RingState ring, state_with(slot));
  // A new leader has not reached anybody yet.
  const SlotView& view = map_.watch()->view(slot);
  const bool is_away = !view.reachable && !view.trouble.empty();
  const SetLeaving leaving{
      .slot = slot, .is_leaving = true, .heir = is_away ? LeavingRecord::kAnybodyAtOnce : LeavingRecord::kAnybody};
  if (const auto known = ring.leaving.find(slot); known != ring.leaving.end()) {
    if (!is_away || known->second.heir != LeavingRecord::kAnybody) co_return Result<void>();
    co_return co_await set_leaving(leaving);
  }
  std::vector<Slot> others = servers_for_new_rings(ring);
  std::erase(others, slot);
  const bool has_space = std::any_of(others.begin(), others.end(), [&](Slot other) {
    const auto& last = map_.watch()->view(other).last;
    return last && last->free_bytes >= last->total_bytes / 10;
  });
  if (!has_space && !others.empty())
    co_return refused(
        fmt::format("dataserver {} cannot be emptied: the disks of the others are full. Add one first: "
                    "mend server add HOST:PORT",
                    slot));
  const Result<void> limited = co_await limit_copies(static_cast<std::uint32_t>(others.size()));
  if (!limited.ok())
    co_return Error{limited.code(), fmt::format("dataserver {} cannot be emptied: {}", slot, limited.error().message)};
  co_return co_await set_leaving(leaving);
}

Task<Result<void>> ServerKeeper::keep(Slot slot) {
  MENDFS_CO_TRY_VOID(state_with(slot));
  const SetLeaving staying{.slot = slot, .is_leaving = false, .heir = LeavingRecord::kAnybody};
  co_return co_await set_leaving(staying);
}

Task<Result<Slot>> ServerKeeper::replace(Slot slot, std::string address) {
  MENDFS_CO_TRY_VOID(state_with(slot));
  MENDFS_CO_TRY(const Slot heir, co_await join(std::move(address)));
  if (heir == slot) co_return refused(fmt::format("dataserver {} cannot take its own place", slot));
  MENDFS_CO_TRY(const RingState ring, state());
  const SetLeaving leaving{.slot = slot, .is_leaving = true, .heir = heir};
  MENDFS_CO_TRY_VOID(co_await set_leaving(leaving));
  // Others have taken its place already: then there is nothing to hand on, and new files use the new one.
  if (ring.lists->ranges_of(slot).empty()) MENDFS_CO_TRY_VOID(co_await renew_rings());
  co_return heir;
}

Task<Result<void>> ServerKeeper::set_leaving(SetLeaving command) {
  Command::Body body = command;
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  map_.changed().notify_all();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver

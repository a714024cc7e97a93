#include "metaserver/placement/server_keeper.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "metaserver/placement/drain_plan.h"
#include "metaserver/placement/space_meter.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// So many are looked at before others have their turn.
constexpr std::size_t kInodesAtOnce = 256;
constexpr int kTriesToStop = 8;
constexpr auto kLookAtCallsEvery = std::chrono::milliseconds(10);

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
        fmt::format("the dataserver at {} belongs to another filesystem (cluster {}): keep its directory, "
                    "and start another dataserver with --join and a new --dir",
                    address, to_string(found.cluster)));
  const bool has_left = found.index < ring.slots.size() && ring.cluster.addresses[found.index].empty();
  if (has_left)
    return refused(
        fmt::format("the dataserver at {} has left this filesystem for good. Keep its directory until its log says "
                    "that it can be stopped. Only then start it with an empty --dir and --join",
                    address));
  return refused(
      fmt::format("the dataserver at {} is dataserver {} of this filesystem: say where it is now with \"mend server "
                  "move {} {}\". To add one, start another with --join and a new --dir",
                  address, found.index, found.index, address));
}

/// One that has joined, and stays.
std::optional<Slot> find_joined(const std::string& address, const RingState& ring) {
  for (Slot slot = 0; slot < ring.slots.size(); ++slot) {
    const bool has_joined = ring.slots[slot].born_generation.is_zero() && !ring.leaving.contains(slot);
    if (ring.cluster.addresses[slot] == address && has_joined) return slot;
  }
  return std::nullopt;
}

/// Names a dataserver whose free space the leader does not know, so that nobody deletes files without need.
std::string advice_on_unheard(const RingState& ring, const RingWatch& watch) {
  for (const Slot slot : ring.holders())
    if (!ring.leaving.contains(slot) && !watch.view(slot).last)
      return fmt::format(
          "dataserver {} does not answer, so its space is not known. Start it, and try again. If it is gone for good, "
          "replace it, or drain both with one command. Without it ",
          slot);
  return "";
}

/// Dataservers that are lost together are given up one at a time, and each may be the only other place for a copy of
/// the next. So that they do not refuse each other in turn, it is enough that the rest has room for all of them.
bool fits_without_unheard(const PlanOptions& options, RingState ring, const RingWatch& watch, Time now,
                          double trash_part) {
  for (Slot slot = 0; slot < ring.slots.size(); ++slot)
    if (!ring.cluster.addresses[slot].empty() && !watch.view(slot).last) ring.leaving.try_emplace(slot);
  return !space_missing(options, ring, watch, now, trash_part);
}

Error cannot_be_emptied(const std::vector<Slot>& slots, const Error& why) {
  return {why.code, why.reason,
          fmt::format("dataserver{} {} cannot be emptied: {}", slots.size() == 1 ? "" : "s", fmt::join(slots, ", "),
                      why.message)};
}

/// Rounded up.
std::string space_in_words(std::uint64_t bytes) {
  const std::uint64_t mebibytes = (bytes >> 20) + 1;
  return mebibytes < 10'000 ? fmt::format("{} MiB", mebibytes) : fmt::format("{} GiB", (mebibytes >> 10) + 1);
}

}  // namespace

Result<RingState> ServerKeeper::state() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) return Error{ErrorCode::Unavailable, "there is no filesystem yet: the first mount makes it"};
  return *ring;
}

Result<RingState> ServerKeeper::state_with(const std::vector<Slot>& slots) {
  MENDFS_TRY(RingState ring, state());
  for (const Slot slot : slots)
    if (slot >= ring.slots.size() || ring.cluster.addresses[slot].empty())
      return Error{ErrorCode::InvalidArgument,
                   fmt::format("there is no dataserver {}: mend server list shows all of them", slot)};
  return ring;
}

Task<Result<Slot>> ServerKeeper::add(std::string address) {
  MENDFS_CO_TRY(const RingState ring, state());
  // It has joined, and nobody has heard that: it was away then, or the metaserver was killed.
  std::optional<Slot> unused = find_joined(address, ring);
  if (unused && !ring.lists->ranges_of(*unused).empty()) unused.reset();
  MENDFS_CO_TRY(const Slot joined, co_await join(std::move(address), unused));
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  MENDFS_CO_TRY_VOID(co_await pools_.grow_all());
  co_return joined;
}

Task<Result<Slot>> ServerKeeper::join(std::string address, std::optional<Slot> joined_before) {
  Result<Slot> joined = joined_before.value_or(0);
  if (!joined_before) joined = co_await admit(address);
  if (!joined.ok()) co_return joined;
  const Time deadline = leading_.loop.now() + timing::kRingCreationMax;
  for (;;) {
    MENDFS_CO_TRY(const RingState ring, state());
    MENDFS_ASSERT(*joined < ring.slots.size());
    if (ring.slots[*joined].confirmed_term != 0) co_return joined;
    if (leading_.loop.now() >= deadline)
      co_return Error{
          ErrorCode::Unavailable,
          fmt::format("dataserver {} at {} has joined, and does not answer any more: new files use it once it does",
                      *joined, address)};
    auto changed = leading_.map.changed().next();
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
      leading_.env.network, std::move(server), std::move(request), leading_.loop.now() + timing::kHeartbeatTimeout);
  if (found.code() == ErrorCode::NotFound) co_return refused(fmt::format("the server at {} is no dataserver", address));
  if (!found.ok()) co_return Error{found.code(), fmt::format("no dataserver joins: {}", found.error().message)};
  MENDFS_CO_TRY_VOID(check_new_server(address, found->identity, before));

  Command::Body body =
      AddServer{{.address = address, .generation = found->identity.generation, .location = found->location}};
  const Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  MENDFS_CO_TRY(const SlotReply reply, unpack<SlotReply>(outcome->body));
  leading_.env.log.info("a dataserver joins slot={} address={}", reply.slot, address);
  co_return reply.slot;
}

/// Rings with more copies than `server_count` must do with fewer, if nothing is left in them. They may not end soon.
Task<Result<void>> ServerKeeper::limit_copies(std::uint32_t server_count) {
  MENDFS_CO_TRY(const RingState ring, state());
  const auto has_more = [&](const auto& known) { return known.second.copy_count > server_count; };
  if (std::none_of(ring.lists->lists().begin(), ring.lists->lists().end(), has_more)) co_return Result<void>();
  MENDFS_CO_TRY(const TrashTotals trash, leading_.names.trash_totals());
  MENDFS_CO_TRY(const SnapshotTotals snapshots, leading_.names.snapshot_totals());
  std::uint32_t copies_in_trash = 0;
  for (InodeNumber after = 0;;) {
    const auto read_page = [&] { return leading_.names.inodes(after, page_size(kInodesAtOnce)); };
    MENDFS_CO_TRY(const InodePage inodes, co_await leading_.names.without_blocking(read_page));
    if (inodes.last == 0) break;
    for (const protocol::Attributes& found : inodes) {
      if (!S_ISREG(found.mode) && !S_ISDIR(found.mode)) continue;
      MENDFS_CO_TRY(const Redundancy setting, leading_.names.setting_of(found.layout));
      const std::uint32_t copies = setting.copy_count;
      if (copies <= server_count) continue;
      // Told last: nobody should empty the trash in vain.
      if (found.link_count == 0 && (trash.count > 0 || snapshots.count > 0)) {
        copies_in_trash = std::max(copies_in_trash, copies);
        continue;
      }
      const Result<std::string> path = S_ISDIR(found.mode) ? leading_.names.path_of(found.inode) : Error{};
      const std::string what = path.ok() ? fmt::format("the folder {}/", *path) : fmt::format("inode {}", found.inode);
      co_return refused(
          fmt::format("{} needs {} dataserver{} for its copies, and {} would be left. Add one first (mend join, or for "
                      "servers started by hand mend server add HOST:PORT), or keep fewer copies (mend set --copies N "
                      "FOLDER) and wait until the files are migrated",
                      what, copies, copies == 1 ? "" : "s", server_count));
    }
    after = inodes.last;
    co_await turn_for_long(leading_.loop);
  }
  if (copies_in_trash > 0)
    co_return refused(
        fmt::format("deleted files or snapshots need {} dataserver{} for their copies, and {} would be left. Add one "
                    "first (mend join, or for servers started by hand mend server add HOST:PORT), or drop them for "
                    "good (mend trash empty /, and the snapshots of mend snapshot list /) and try again in a minute",
                    copies_in_trash, copies_in_trash == 1 ? "" : "s", server_count));
  Command::Body body = LimitCopies{server_count};
  co_return co_await log(std::move(body));
}

/// A new leader knows nothing yet of the disks. And one of `slots` may have died since its last heartbeat.
Task<void> ServerKeeper::until_all_called(std::vector<Slot> slots) {
  Time asked = leading_.loop.now();
  // A call may go through another dataserver first, and then directly.
  const Time deadline = asked + 2 * timing::kHeartbeatTimeout + timing::kHeartbeatEvery;
  const auto is_known = [&](Slot slot) {
    const SlotView& view = leading_.map.watch()->view(slot);
    const bool is_doubted = view.reachable && view.answered <= asked && std::ranges::count(slots, slot) > 0;
    return view.was_called() && !is_doubted;
  };
  const auto are_all_known = [&] {
    const Result<SharedRing> ring = leading_.map.state();
    return !ring.ok() || !*ring || std::ranges::all_of((*ring)->holders(), is_known);
  };
  // The first answer may have been on its way already. Only the second one shows that its sender is still alive.
  for (int round = 0; round < 2; ++round) {
    asked = leading_.loop.now();
    heartbeats_.call_all_now();
    while (leading_.loop.now() < deadline && !are_all_known()) co_await sleep_for(leading_.loop, kLookAtCallsEvery);
  }
}

Result<void> ServerKeeper::check_space(const SetManyLeaving& command) {
  MENDFS_TRY(RingState ring, state());
  for (const SetLeaving& server : command.servers) {
    MENDFS_ASSERT(server.is_leaving && server.slot < ring.slots.size() && server.heir != server.slot);
    ring.leaving[server.slot] = {.heir = server.heir};
  }
  const RingWatch& watch = *leading_.map.watch();
  MENDFS_TRY(const double trash_part, part_in_trash(leading_.names, gate_, DiskUse(ring, watch)));
  const std::optional<std::uint64_t> missing = space_missing(options_, ring, watch, leading_.loop.now(), trash_part);
  if (!missing) return {};
  // A refusal would keep files unreadable until somebody has bought a disk. Their copies are missing either way.
  const auto is_up = [&](const SetLeaving& server) { return watch.view(server.slot).is_up; };
  if (std::ranges::none_of(command.servers, is_up) && unblocks_files(options_, ring, watch, leading_.loop.now()))
    return {};
  const auto is_unheard = [&](const SetLeaving& server) { return !watch.view(server.slot).last; };
  if (std::ranges::all_of(command.servers, is_unheard) &&
      fits_without_unheard(options_, ring, watch, leading_.loop.now(), trash_part))
    return {};
  return refused(
      fmt::format("{}the disks of the others are too full, and {} of space is missing. Delete files, or add a "
                  "dataserver first: mend join, or for servers started by hand mend server add HOST:PORT",
                  advice_on_unheard(ring, watch), space_in_words(*missing)));
}

Task<Result<void>> ServerKeeper::drain(std::vector<Slot> slots) {
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  co_await until_all_called(slots);
  MENDFS_CO_TRY(const RingState ring, state_with(slots));
  std::vector<Slot> others = servers_for_new_rings(ring);
  SetManyLeaving command;
  bool is_one_more = false;
  for (const Slot slot : slots) {
    std::erase(others, slot);
    // It has had the time to answer, even if a new leader's first call is not over yet.
    const bool is_away = !leading_.map.watch()->view(slot).is_up;
    const auto known = ring.leaving.find(slot);
    is_one_more = is_one_more || known == ring.leaving.end();
    if (known != ring.leaving.end() && (!is_away || known->second.heir != LeavingRecord::kAnybody)) continue;
    const Slot heir = is_away ? LeavingRecord::kAnybodyAtOnce : LeavingRecord::kAnybody;
    command.servers.push_back({.slot = slot, .is_leaving = true, .heir = heir});
  }
  if (command.servers.empty()) co_return Result<void>();
  if (is_one_more) {
    Result<void> possible = co_await limit_copies(static_cast<std::uint32_t>(others.size()));
    if (possible.ok()) possible = check_space(command);
    if (!possible.ok()) co_return cannot_be_emptied(slots, possible.error());
  }
  Command::Body body = std::move(command);
  co_return co_await log(std::move(body));
}

Task<Result<void>> ServerKeeper::keep(std::vector<Slot> slots) {
  MENDFS_CO_TRY(const RingState before, state_with(slots));
  std::erase_if(slots, [&](Slot slot) { return !before.leaving.contains(slot); });
  SetManyLeaving staying;
  for (const Slot slot : slots)
    staying.servers.push_back({.slot = slot, .is_leaving = false, .heir = LeavingRecord::kAnybody});
  Command::Body body = std::move(staying);
  MENDFS_CO_TRY_VOID(co_await log(std::move(body)));
  // Holders say a moment later that they are complete under a list that has just changed.
  for (int tries = 0; tries < kTriesToStop; ++tries) {
    MENDFS_CO_TRY(const RingState ring, state());
    if (SetHolders command{without_half_made(ring, *leading_.map.watch(), slots)}; !command.changes.empty()) {
      rare_branch<"drain: it is stopped with copies half made">();
      Command::Body dropping = std::move(command);
      (void)co_await log(std::move(dropping));
    }
    MENDFS_CO_TRY(const SharedRing after, leading_.map.state());
    const auto is_moving = [&](const auto& known) {
      const auto is_holder = [&](Slot slot) { return known.second.has(slot); };
      return known.second.holders.size() > known.second.copy_count && std::ranges::any_of(slots, is_holder);
    };
    if (std::ranges::none_of(after->lists->lists(), is_moving)) break;
    co_await sleep_for(leading_.loop, timing::kListsLookEvery);
  }
  co_return Result<void>();
}

Task<Result<Slot>> ServerKeeper::replace(Slot slot, std::string address) {
  // Or rings would be made with both of them.
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  const std::vector<Slot> slots(1, slot);
  MENDFS_CO_TRY(const RingState before, state_with(slots));
  // The last one to join may have done so for this, and have been away since.
  std::optional<Slot> last = find_joined(address, before);
  if (last && *last + 1 < before.slots.size() && !before.lists->ranges_of(*last).empty()) last.reset();
  MENDFS_CO_TRY(const Slot heir, co_await join(std::move(address), last));
  if (heir == slot) co_return refused(fmt::format("dataserver {} cannot take its own place", slot));
  // A new leader first has to hear of the others' space.
  const auto was_called = [this](Slot other) { return leading_.map.watch()->view(other).was_called(); };
  if (!std::ranges::all_of(before.holders(), was_called)) co_await until_all_called(slots);
  SetManyLeaving command;
  command.servers.push_back({.slot = slot, .is_leaving = true, .heir = heir});
  if (const Result<void> fits = check_space(command); !fits.ok())
    co_return Error{
        ErrorCode::Refused, fits.error().reason,
        fmt::format("dataserver {} has joined, but {}", heir, cannot_be_emptied(slots, fits.error()).message)};
  Command::Body body = std::move(command);
  MENDFS_CO_TRY_VOID(co_await log(std::move(body)));
  // Others have taken its place already: then there is nothing to hand on, and new files use the new one.
  if (before.lists->ranges_of(slot).empty()) MENDFS_CO_TRY_VOID(co_await pools_.grow_all());
  co_return heir;
}

Task<Result<void>> ServerKeeper::log(Command::Body command) {
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(command)));
  leading_.map.changed().notify_all();
  heartbeats_.call_all_now();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver

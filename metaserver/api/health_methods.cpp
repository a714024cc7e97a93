#include "metaserver/api/health_methods.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "base/page_size.h"
#include "metaserver/cluster/topology.h"
#include "metaserver/health/file_loss.h"
#include "metaserver/health/hosts.h"
#include "metaserver/placement/drain_plan.h"
#include "metaserver/placement/own_settings.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/undo/trash_status.h"
#include "protocol/control/method_adder.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kMemberSilentAfter = std::chrono::seconds(3);
constexpr std::uint64_t kCountWaitSecondsMax = 60;
constexpr std::size_t kWalksMax = 16;
// These limit one answer.
constexpr std::size_t kDamagedListedMax = 500;
constexpr std::size_t kPagesForOneAnswer = 64;
constexpr std::size_t kPlacesNamedMax = 1000;
/// Other calls wait while so many files are examined.
constexpr std::size_t kFilesSimulatedAtOnce = 256;
constexpr std::size_t kTrashExaminedAtOnce = 256;

Health::Dataserver health_of(Slot slot, const RingState& ring, const SlotView& view, std::string host) {
  const SlotRecord& record = ring.slots[slot];
  Health::Dataserver server;
  server.slot = slot;
  server.address = ring.cluster.addresses[slot];
  server.answers = view.reachable;
  server.is_taken_out = view.is_taken_out;
  server.takes_writes = record.granted_term != 0 && record.confirmed_term == record.granted_term;
  server.is_leaving = ring.leaving.contains(slot);
  server.host = std::move(host);
  server.is_volatile = record.location.is_volatile;
  if (view.waits_for_disk) server.disk_trouble = view.trouble;
  server.is_starting = !view.reachable && view.is_starting;
  if (!view.reachable && view.is_another) server.refusal = view.trouble;
  if (!view.reachable) return server;
  if (view.last->boot != Uuid{}) server.boot = to_string(view.last->boot);
  for (const protocol::RangeProgress& progress : view.last->ranges) {
    server.is_filling |= !progress.complete;
    server.blocks_left += progress.complete ? 0 : progress.blocks_left;
  }
  server.total_bytes = view.last->total_bytes;
  server.free_bytes = view.last->free_bytes;
  server.writes_blocked = view.last->writes_blocked;
  server.blocked_on = view.last->blocked_on;
  server.blocked_ms = view.last->blocked_ms;
  server.slow_disk = view.last->slow_disk;
  return server;
}

answers::Verdict describe_verdict(const Verdict& verdict, const Health& health) {
  answers::Verdict told;
  told.is_well = verdict.is_well();
  told.headline = verdict.headline();
  for (const Finding& finding : verdict.findings)
    told.findings.push_back({name_of(finding.level), finding.about, finding.title, finding.advice});
  told.ranges_sharing_a_host = count_sharing_a_host(health);
  told.nearly_full_dataservers = count_nearly_full(health);
  told.unreadable_files = health.unreadable_files;
  told.unreadable_in_trash = health.unreadable_in_trash;
  return told;
}

const char* reason_of(Harm harm) {
  if (harm == Harm::Away) return "away";
  return harm == Harm::Lost ? "lost" : "damaged";
}

answers::DamagedFile describe_harmed(const std::string& path, const protocol::Attributes& file, Harm harm) {
  return {.path = path, .inode = file.inode, .size = file.size, .reason = reason_of(harm)};
}

/// The key is the copies and the write minimum.
using LossTallies = std::map<std::pair<std::uint32_t, std::uint32_t>, answers::LossTally>;

void tally_loss(const protocol::Attributes& file, const std::set<Slot>& gone, const RingState& ring,
                const Topology& topology, const RingWatch& watch, LossTallies& tallies) {
  if (!S_ISREG(file.mode)) return;
  const HolderList* first = ring.lists->find(range_of(0, file.layout));
  if (first == nullptr) return;
  const auto left_of = [&](std::vector<Slot> slots) {
    std::erase_if(slots, [&](Slot slot) { return gone.contains(slot); });
    return slots;
  };
  bool is_lost = false;
  bool is_read_only = false;
  for (const FileColumn& column : columns_of(file.layout, file.size)) {
    const HolderList& list = *ring.lists->find(column.range);
    is_lost |= left_of(readable_holders(list, watch)).empty();
    const std::vector<Slot> left = left_of(list.slots());
    is_read_only |= left.size() < list.write_min || !topology.keeps_hosts(list, left);
  }
  answers::LossTally& tally = tallies[{first->copy_count, first->write_min}];
  tally.copies = first->copy_count;
  tally.write_min = first->write_min;
  if (is_lost)
    ++tally.lost;
  else
    ++(is_read_only ? tally.read_only : tally.unaffected);
}

}  // namespace

void HealthMethods::add_to(rpc::MethodTable& methods) {
  const auto add = protocol::method_adder(methods, this);
  add("ns.damaged", "S:,S:s",
      "ns.damaged([next]): a page of the files that cannot be read, each with a reason: away (its "
      "dataservers), lost or damaged. Go on with 'next' until that is empty. Example: ns.damaged() -> "
      "{'files': [{'path': '/a', 'inode': '1099511627777', 'size': 12, 'reason': 'lost'}], 'next': ''}",
      &HealthMethods::damaged);
  add("ns.damaged_trash", "S:,S:s",
      "ns.damaged_trash([next]): as ns.damaged, of the files in the trash, each with the path that it "
      "had. Example: ns.damaged_trash() -> {'files': [], 'next': ''}",
      &HealthMethods::damaged_trash);
  add("ns.block_paths", "A:A",
      "ns.block_paths(events): for each of at most 1000 events of events.list, a file that has its "
      "blocks, if one is found within 4 s. kept_in: file, snapshot, trash, or past: the file at that path "
      "no longer has them. Example: ns.block_paths([{'inode': '1099511627777', 'first': 3, 'blocks': 1}]) "
      "-> [{'path': '/docs/.snap/monday/a.txt', 'kept_in': 'snapshot'}]",
      &HealthMethods::block_paths);
  add("ns.loss", "S:A,S:As",
      "ns.loss(servers [, next]): what would become of a page of the files without these dataservers. Go "
      "on with 'next' until that is empty, and add up. Example: ns.loss([1, 2]) -> {'kinds': "
      "[{'copies': 2, 'write_min': 2, 'lost': 7, 'read_only': 2, 'unaffected': 1}], 'next': ''}",
      &HealthMethods::loss);
}

Result<void> HealthMethods::gather_space(const RingState& ring, Health& health) const {
  const DiskUse disks(ring, *leading_.map.watch());
  MENDFS_TRY(const double trash_part, part_in_trash(leading_.names, gate_, disks));
  for (Health::Dataserver& server : health.dataservers) {
    const double used = disks.used(server.slot);
    server.trash_bytes = static_cast<std::uint64_t>(used * trash_part);
    if (disks.is_member(server.slot)) server.live_share = used * (1 - trash_part) / disks.size(server.slot);
  }
  MENDFS_TRY(const std::vector<PoolRecord> pools, leading_.names.pools());
  const std::optional<Space> space = shown_space(ring, disks, pools);
  if (space && space->used > 0 && !space->is_partial) {
    const auto used = static_cast<double>(space->used);
    health.live_share = used * (1 - trash_part) / (used + static_cast<double>(space->free));
  }
  const RepairWaits waits = holders_.waits();
  health.repair_lacks_room = !waits.requests.empty();
  health.is_repair_at_limit = waits.is_at_limit;
  return {};
}

std::uint64_t HealthMethods::drain_space_missing(const RingState& ring) const {
  const RingWatch& watch = *leading_.map.watch();
  if (ring.leaving.empty()) return 0;
  // Nobody knows what a dataserver that is away could take, and its absence is a finding of its own.
  const auto is_known = [&](Slot slot) { return ring.leaving.contains(slot) || watch.view(slot).reachable; };
  if (!std::ranges::all_of(ring.holders(), is_known)) return 0;
  const Result<double> trash_part = part_in_trash(leading_.names, gate_, DiskUse(ring, watch));
  const std::optional<std::uint64_t> missing =
      space_missing(plan_, ring, watch, leading_.loop.now(), trash_part.ok() ? *trash_part : 0);
  return missing ? ((*missing >> 20) + 1) << 20 : 0;
}

Result<answers::SnapshotsStatus> HealthMethods::describe_snapshots() {
  MENDFS_TRY(answers::SnapshotsStatus status, snapshots_.describe());
  MENDFS_TRY(status.received, arrivals_.describe());
  return status;
}

Result<Health> HealthMethods::gather() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  Health found;
  found.read_only = leading_.read_only.reason();
  if (gate_.is_closed()) found.restore_hours_left = std::chrono::ceil<std::chrono::hours>(gate_.time_left()).count();
  if (const Result<DiskSpace> space = leading_.env.disk.space(); space.ok()) found.free_bytes = space->free_bytes;
  for (const raft::MemberStatus& member : leading_.member.replica()->status().members) {
    const bool answers = member.is_self || (member.silent_for && *member.silent_for < kMemberSilentAfter);
    found.metaservers.push_back({member.member.address, answers, member.member.votes, member.is_replaced});
  }
  if (!ring) return found;
  if (const std::optional<SnapshotBytes>& held = snapshots_.held()) found.held_by_snapshots = held->total;
  MENDFS_TRY(found.held_by_orphans, orphan_bytes_max(leading_.names));
  found.space_missing = drain_space_missing(*ring);
  MENDFS_TRY(const TrashReach trash, trash_reach(leading_.names, leading_.map, leading_.loop.wall_now()));
  found.rescue = rescue_.status();
  if (const std::optional<protocol::RescueCopy> undone = rescue_.newest_undone()) {
    MENDFS_TRY(const AcceptedLoss accepted, leading_.names.accepted_loss());
    found.undone_copy = undone->id;
    found.is_undone_by_restore = undone->end.epoch < accepted.epoch;
  }
  // The dataservers' units are unknown until they have answered this leader, and a host without systemd has none.
  found.is_set_up_by_join = is_installed_ || disk_names_.are_set_up_by_join();
  found.jobs = leading_.jobs.states();
  MENDFS_TRY(found.single_copy_folders, count_single_copy_folders(leading_.names));
  found.restore_keeps_hold = gate_.keeps_held_snapshot();
  found.is_trash_short = trash.is_short();
  found.crowded = trash.crowded;
  const RingWatch& watch = *leading_.map.watch();
  const std::vector<std::string> hosts = host_names(*ring);
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    if (ring->cluster.addresses[slot].empty()) continue;
    found.dataservers.push_back(health_of(slot, *ring, watch.view(slot), hosts[slot]));
    const DiskNames::Names names = disk_names_.of(slot, *ring);
    found.dataservers.back().directory = names.directory.value_or("");
    found.dataservers.back().unit = names.unit.value_or("");
    if (const std::optional<Duration> rest = holders_.rest_left(slot); rest && !ring->leaving.contains(slot))
      found.dataservers.back().rest_seconds = static_cast<std::uint64_t>(*rest / std::chrono::seconds(1)) + 1;
  }
  for (const auto& [range, list] : ring->lists->lists()) {
    Health::Copies& copies = found.ranges.emplace_back();
    copies.holders = list.slots();
    copies.wanted = list.copy_count;
    copies.write_min = list.write_min;
    for (const Slot slot : copies.holders) copies.complete += watch.is_source(slot, list, *ring) ? 1U : 0U;
    copies.has_no_source = watch.is_without_source(range, *ring);
  }
  MENDFS_TRY_VOID(gather_space(*ring, found));
  return found;
}

Task<Result<answers::Verdict>> HealthMethods::verdict(std::uint64_t seconds) {
  const std::chrono::seconds wait(static_cast<std::int64_t>(std::min(seconds, kCountWaitSecondsMax)));
  const Time deadline = leading_.loop.now() + wait;
  const DamageSurvey::Count count = co_await survey_.count(deadline);
  // The verdict does not depend on it.
  co_await snapshots_.count(std::min(deadline, leading_.loop.now() + std::chrono::seconds(1)));
  MENDFS_CO_TRY_VOID(co_await arrivals_.read_all());
  MENDFS_CO_TRY(Health found, gather());
  MENDFS_CO_TRY(const auto received, arrivals_.describe());
  if (received) found.received = *received;
  found.unreadable_snapshots = arrivals_.unreadable_count();
  found.unreadable_files = count.files;
  found.unreadable_in_trash = count.in_trash;
  found.unreadable_in_held_snapshots = count.in_held_snapshots;
  found.unchecked = count.unchecked;
  co_return describe_verdict(judge(found), found);
}

Task<Result<rpc::Value>> HealthMethods::damaged(Parameters parameters) {
  std::optional<TreeWalk> walk;
  if (parameters.empty()) {
    MENDFS_CO_TRY(const bool has_suspects, co_await survey_.look_for_suspects());
    if (has_suspects) walk.emplace(leading_.names, TreeWalk::Snapshots::Walked);
  } else {
    MENDFS_CO_TRY(const std::uint64_t next, rpc::as_integer(parameters, 0, "next"));
    auto kept = walks_.extract(next);
    if (kept.empty()) co_return Error{ErrorCode::StaleHandle, "this list has been given up: ask from the beginning"};
    walk.emplace(std::move(kept.mapped()));
  }
  answers::DamagedPage page;
  for (std::size_t i = 0; walk && !walk->is_done() && i < page_size(kPagesForOneAnswer) &&
                          page.files.size() < page_size(kDamagedListedMax);
       ++i)
    MENDFS_CO_TRY_VOID(co_await list_page(&*walk, &page.files));
  if (walk && !walk->is_done()) {
    // No other leader has given this number.
    const std::uint64_t next = (leading_.incarnation.epoch << kEpochShift) + ++last_walk_;
    if (walks_.size() >= kWalksMax) walks_.erase(walks_.begin());
    walks_.emplace(next, std::move(*walk));
    page.next = std::to_string(next);
  }
  co_return rpc::to_value(page);
}

Task<Result<void>> HealthMethods::list_page(TreeWalk* walk, std::vector<answers::DamagedFile>* listed) {
  co_await turn_for_long(leading_.loop);
  co_await walk->load();
  const Result<std::vector<TreeWalk::Entry>> entries = walk->next();
  if (entries.code() == ErrorCode::StaleHandle) co_return Result<void>();
  if (!entries.ok()) co_return entries.error();
  std::vector<protocol::Attributes> files;
  for (const TreeWalk::Entry& entry : *entries) files.push_back(entry.attributes);
  MENDFS_CO_TRY(const std::vector<Harm> harms, co_await survey_.examine(std::move(files)));
  for (std::size_t i = 0; i < harms.size(); ++i) {
    if (harms[i] == Harm::None) continue;
    const TreeWalk::Entry& entry = (*entries)[i];
    listed->emplace_back(describe_harmed(entry.path, entry.attributes, harms[i]));
  }
  co_return Result<void>();
}

Task<Result<rpc::Value>> HealthMethods::damaged_trash(Parameters parameters) {
  std::uint64_t after = 0;
  bool goes_on = true;
  if (parameters.empty()) {
    MENDFS_CO_TRY(goes_on, co_await survey_.look_for_suspects());
  } else {
    MENDFS_CO_TRY(after, rpc::as_integer(parameters, 0, "next"));
  }
  answers::DamagedPage page;
  for (std::size_t i = 0;
       goes_on && i < page_size(kPagesForOneAnswer) && page.files.size() < page_size(kDamagedListedMax); ++i) {
    co_await turn_for_long(leading_.loop);
    const auto read_page = [&] { return leading_.names.trash_after(after, page_size(kTrashExaminedAtOnce)); };
    const auto read_more = [&](const TrashRecord& entry) { return leading_.names.attributes(entry.inode); };
    MENDFS_CO_TRY(const std::vector<TrashRecord> entries,
                  co_await leading_.names.without_blocking(read_page, read_more));
    goes_on = !entries.empty();
    std::vector<protocol::Attributes> files;
    for (const TrashRecord& entry : entries) {
      after = entry.id;
      MENDFS_CO_TRY(files.emplace_back(), leading_.names.attributes(entry.inode));
    }
    MENDFS_CO_TRY(const std::vector<Harm> harms, co_await survey_.examine(files));
    const auto read_path = [&](const TrashRecord& entry) { return former_path(leading_.names, entry); };
    co_await leading_.names.load_each(entries, read_path);
    for (std::size_t k = 0; k < harms.size(); ++k)
      if (harms[k] != Harm::None)
        page.files.push_back(describe_harmed(former_path(leading_.names, entries[k]), files[k], harms[k]));
  }
  page.next = goes_on ? std::to_string(after) : std::string();
  co_return rpc::to_value(page);
}

Task<Result<rpc::Value>> HealthMethods::block_paths(Parameters parameters) {
  const rpc::Array* events = parameters.size() == 1 ? parameters[0].get<rpc::Array>() : nullptr;
  if (events == nullptr || events->size() > kPlacesNamedMax)
    co_return Error{ErrorCode::InvalidArgument, "ns.block_paths takes a list of at most 1000 events"};
  std::vector<BlockPaths::Place> places;
  for (const rpc::Value& value : *events) {
    const auto event = rpc::from_value<answers::BlockPlace>(value);
    if (!event.ok()) co_return Error{ErrorCode::InvalidArgument, "an event is a struct: inode, first, blocks"};
    places.push_back({event->inode, event->first, event->blocks});
  }
  const std::vector<std::optional<BlockPaths::Owner>> owners = co_await block_paths_.find(std::move(places));
  std::vector<answers::BlockOwner> told;
  for (const std::optional<BlockPaths::Owner>& owner : owners) {
    answers::BlockOwner& members = told.emplace_back();
    if (owner) {
      members.path = owner->path;
      members.kept_in = name_of(owner->kept_in);
    }
  }
  co_return rpc::to_value(told);
}

Task<Result<rpc::Value>> HealthMethods::loss(Parameters parameters) {
  const rpc::Array* slots = parameters.empty() ? nullptr : parameters[0].get<rpc::Array>();
  if (slots == nullptr) co_return Error{ErrorCode::InvalidArgument, "ns.loss takes a list of server IDs"};
  std::set<Slot> gone;
  for (std::size_t i = 0; i < slots->size(); ++i) {
    MENDFS_CO_TRY(const std::uint64_t slot, rpc::as_integer(*slots, i, "server ID"));
    gone.insert(static_cast<Slot>(std::min<std::uint64_t>(slot, UINT32_MAX)));
  }
  InodeNumber after = 0;
  if (parameters.size() > 1) {
    MENDFS_CO_TRY(after, rpc::as_integer(parameters, 1, "next"));
  }
  LossTallies tallies;
  bool is_done = false;
  for (std::size_t i = 0; i < page_size(kPagesForOneAnswer) && !is_done; ++i) {
    co_await turn_for_long(leading_.loop);
    const auto read_page = [&] { return leading_.names.inodes(after, page_size(kFilesSimulatedAtOnce)); };
    const auto read_more = [&](const protocol::Attributes& file) { return leading_.names.has_a_path(file); };
    MENDFS_CO_TRY(const InodePage files, co_await leading_.names.without_blocking(read_page, read_more));
    MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
    is_done = !ring || files.last == 0;
    if (is_done) break;
    after = files.last;
    const Topology topology(*ring);
    for (const protocol::Attributes& file : files) {
      MENDFS_CO_TRY(const bool has_a_path, leading_.names.has_a_path(file));
      if (has_a_path) tally_loss(file, gone, *ring, topology, *leading_.map.watch(), tallies);
    }
  }
  answers::LossPage page;
  for (const auto& [kind, tally] : tallies) page.kinds.push_back(tally);
  page.next = is_done ? std::string() : std::to_string(after);
  co_return rpc::to_value(page);
}

}  // namespace mendfs::metaserver

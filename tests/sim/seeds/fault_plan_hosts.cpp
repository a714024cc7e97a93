// The part of the fault plan in which whole hosts fail, and hosts and dataservers come and go.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "dataserver/rebuild/taken_lists.h"
#include "tests/sim/seeds/fault_plan.h"
#include "tests/sim/seeds/host_audit.h"

namespace mendfs::sim {
namespace {

/// An operator logs each answer that makes it wait.
std::string describe_busy(SimProcess& human) {
  const auto& lines = human.log().lines();
  return fmt::format("the {} is busy ({}), ", human.name(), lines.empty() ? "no answer yet" : lines.back().text);
}

/// What keeps Operator::switch_off_left() waiting for this dataserver.
std::string describe_leaving(Cluster& cluster, Slot slot, const HolderTable& lists) {
  store::BlockStore* const store = cluster.store(slot);
  if (store == nullptr) return "";
  std::vector<std::uint32_t> kept;
  for (const store::RangeState& state : store->superblock().ranges) {
    const HolderList* const list = lists.find(state.range);
    if (list == nullptr || !list->has(slot)) kept.push_back(static_cast<std::uint32_t>(state.range));
  }
  if (kept.empty()) return "";
  return fmt::format("the operator waits for {} to free the ranges {} (it knows that it has left {} of them), ",
                     cluster.data(slot).name(), fmt::join(kept, " "), rebuild::left_ranges(store->superblock()).size());
}

}  // namespace

std::string FaultPlan::describe_waiting() {
  std::string text;
  if (meta_operator_.is_busy()) text += describe_busy(world_.process("meta operator"));
  if (operator_.is_busy()) text += describe_busy(world_.process("operator"));
  const HolderTable lists = cluster_.lists();
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) text += describe_leaving(cluster_, slot, lists);
  if (upgrader_ && !upgrader_->is_done()) text += "the upgrade is not done, ";
  return text;
}

void FaultPlan::allow_host_faults() {
  allow(Ingredient::AddHost);
  if (shape_.host_count() == 1) return;
  allow(Ingredient::KillHost);
  allow(Ingredient::UnplugHost);
  allow(Ingredient::DrainHost);
}

std::size_t FaultPlan::any_host() {
  const std::vector<std::size_t> hosts = cluster_.hosts();
  return hosts[random_.below(hosts.size())];
}

/// The members of a group of metaservers stand on the first hosts, on disks that are never lost.
std::vector<SimProcess*> FaultPlan::processes_on(std::size_t host) {
  std::vector<SimProcess*> processes;
  for (const Slot slot : cluster_.slots_on(host)) processes.push_back(&cluster_.data(slot));
  if (cluster_.member_count() > 1 && host < cluster_.member_count()) processes.push_back(&cluster_.meta(host));
  return processes;
}

void FaultPlan::stop_host(bool loses_power) {
  const std::size_t host = any_host();
  count(loses_power ? Ingredient::PowerCutHost : Ingredient::KillHost);
  log_.debug("{} host{}", loses_power ? "power cut" : "kill", host);
  if (loses_power) reset(cluster_.slots_on(host));
  const std::vector<SimProcess*> processes = processes_on(host);
  for (SimProcess* process : processes) loses_power ? process->power_cut() : process->kill();
  restart_later(processes);
}

/// Its processes still reach each other.
void FaultPlan::unplug_host() {
  const std::size_t host = any_host();
  const std::vector<SimProcess*> inside = processes_on(host);
  std::vector<std::pair<ProcessId, ProcessId>> pairs;
  for (const auto& other : world_.processes())
    if (std::find(inside.begin(), inside.end(), other.get()) == inside.end())
      for (const SimProcess* process : inside) pairs.emplace_back(process->id(), other->id());
  const Duration length = some_absence(3s);
  count(Ingredient::UnplugHost);
  log_.debug("unplug host{} for {} ms", host, length / 1ms);
  for (const auto& [a, b] : pairs) world_.network().block_both_ways(a, b);
  world_.after(length, [this, pairs] {
    for (const auto& [a, b] : pairs) {
      world_.network().unblock(a, b);
      world_.network().unblock(b, a);
    }
  });
}

/// If each write had to reach two hosts, it must be. Otherwise it is, once the copies have moved apart.
bool FaultPlan::is_dispensable(std::size_t host) {
  const std::string within = find_range_within(cluster_, host);
  if (!within.empty() && keeps_hosts_apart()) journal_.fail(within);
  return within.empty();
}

void FaultPlan::wipe_host() {
  const std::size_t host = any_host();
  if (operator_.is_busy() || !cluster_.healthy() || !is_dispensable(host)) return;
  count(Ingredient::WipeHost);
  log_.debug("wipe host{}", host);
  const std::vector<Slot> slots = cluster_.slots_on(host);
  reset(slots);
  const std::vector<SimProcess*> processes = processes_on(host);
  for (SimProcess* process : processes) process->power_cut();
  for (const Slot slot : slots) cluster_.data(slot).wipe();
  restart_later(processes);
}

/// It burns, or is unplugged for good: others hear nothing of it again. It is drained, or replaced by a new one.
void FaultPlan::lose_host() {
  operator_.switch_off_left();
  const std::size_t host = any_host();
  if (operator_.is_busy() || !may_grow() || !cluster_.healthy() || !is_dispensable(host)) return;
  const std::vector<Slot> slots = cluster_.slots_on(host);
  // No metaserver would begin to lead again. specification/faults.md: "The leader serves once half of the dataservers
  // answer".
  std::set<Slot> holders;
  const HolderTable table = cluster_.lists();
  for (const auto& [range, list] : table.lists())
    for (const Holder& holder : list.holders) holders.insert(holder.slot);
  const auto is_lost = [&](Slot slot) { return cluster_.seat(slot).host == host; };
  if (2 * static_cast<std::size_t>(std::ranges::count_if(holders, is_lost)) > holders.size()) return;
  // With fewer hosts than a write needs, nobody could give up its copies.
  const bool is_drained = cluster_.hosts().size() > cluster_.redundancy().write_min && random_.one_in(2);
  count(Ingredient::LoseHost);
  log_.debug("lose host{}, and {} it", host, is_drained ? "drain" : "replace");
  reset(slots);
  for (const Slot slot : slots) {
    cluster_.data(slot).power_cut();
    cluster_.retire(slot);
  }
  operator_.give_up_host(slots, is_drained);
}

bool FaultPlan::may_grow() const {
  constexpr std::size_t kServersAddedMax = 4;
  return cluster_.slot_count() < shape_.seats.size() + kServersAddedMax;
}

void FaultPlan::add_host() {
  if (operator_.is_busy() || !may_grow()) return;
  std::vector<Cluster::Seat> seats(random_.between(1, 2));
  for (Cluster::Seat& seat : seats) seat = {cluster_.next_host(), shape_.any_disk_size(random_)};
  count(Ingredient::AddHost);
  log_.debug("add host{} with {} disks", cluster_.next_host(), seats.size());
  operator_.add(std::move(seats));
}

void FaultPlan::add_server() {
  if (operator_.is_busy() || !may_grow()) return;
  const Cluster::Seat seat{any_host(), shape_.any_disk_size(random_)};
  count(Ingredient::AddServer);
  log_.debug("add a server to host{}", seat.host);
  operator_.add({seat});
}

void FaultPlan::drain(std::vector<Slot> slots, Ingredient fault) {
  if (operator_.is_busy()) return;
  count(fault);
  for (const Slot slot : slots) {
    log_.debug("drain {}", cluster_.data(slot).name());
    drained_.insert(slot);
  }
  if (!shape_.has(Ingredient::StopDrain) || random_.one_in(2)) return operator_.drain(std::move(slots));
  operator_.drain_for(std::move(slots), some_time(3s), [this] { count(Ingredient::StopDrain); });
}

/// by-hand.md: `mend server move` "tells the cluster a dataserver's new address, if a restart with that address was not
/// enough".
void FaultPlan::move_server() {
  const auto slot = static_cast<Slot>(random_.below(cluster_.slot_count()));
  if (operator_.is_busy() || cluster_.is_retired(slot)) return;
  count(Ingredient::MoveServer);
  log_.debug("{} gets another address", cluster_.data(slot).name());
  cluster_.move_data(slot);
  cluster_.start(cluster_.data(slot));
  operator_.tell_address(slot, some_time(3s));
}

void FaultPlan::declare_lost(const Ranges& ranges) {
  for (const Range range : ranges)
    operator_.ask_once("ring.declare_lost", rpc::Value(static_cast<std::uint32_t>(range)),
                       [this](const Result<rpc::Value>& answer) {
                         if (answer.ok() || answer.code() == ErrorCode::Refused) count(Ingredient::DeclareLost);
                       });
}

bool FaultPlan::keeps_hosts_apart() const {
  std::set<std::size_t> hosts;
  for (Slot slot = 0; slot < shape_.seats.size(); ++slot)
    if (!drained_.contains(slot) && !cluster_.is_retired(slot)) hosts.insert(shape_.seats[slot].host);
  return hosts.size() > 1 && cluster_.redundancy().write_min > 1;
}

/// Its disk burns. Another one takes its place.
void FaultPlan::lose_server() {
  operator_.switch_off_left();
  if (operator_.is_busy() || cluster_.is_retired(victim_) || !cluster_.healthy()) return;
  count(Ingredient::LoseServer);
  log_.debug("lose {}", cluster_.data(victim_).name());
  reset({victim_});
  cluster_.retire(victim_);
  operator_.replace(victim_);
}

/// One that was replaced or drained is switched on for a while, with all that it had.
void FaultPlan::return_server() {
  const HolderTable lists = cluster_.lists();
  if (operator_.is_busy() || lists.lists().empty()) return;
  operator_.switch_off_left();
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
    SimProcess& process = cluster_.data(slot);
    if (!cluster_.is_retired(slot) || process.alive() || !lists.ranges_of(slot).empty()) continue;
    count(Ingredient::ReturnServer);
    log_.debug("{} returns", process.name());
    cluster_.start_retired(slot);
    world_.after(some_time(10s), [&process] { process.kill(); });
  }
}

void FaultPlan::set_redundancy() {
  // Each setting has rings of its own, which cost time.
  if (operator_.is_busy() || counts_[static_cast<std::size_t>(Ingredient::SetRedundancy)] == 2) return;
  const auto copies = static_cast<std::uint32_t>(random_.between(2, std::min(4u, cluster_.slot_count())));
  const std::uint32_t block_size = kBlockSizeDefault << random_.below(3);
  count(Ingredient::SetRedundancy);
  const std::uint64_t stripe_size = std::uint64_t{block_size} * shape_.any_stripe_blocks(random_);
  journal_.settings.emplace(copies, block_size, stripe_size);
  log_.debug("keep {} copies in blocks of {} bytes and stripes of {}", copies, block_size, stripe_size);
  operator_.set({copies, block_size, stripe_size});
}

void FaultPlan::set_first() {
  random_ = shape_.random_of(Ingredient::Stripes, "first size");
  operator_.set({.stripe_size = std::uint64_t{kBlockSizeDefault} * shape_.any_stripe_blocks(random_),
                 .audit = !shape_.has(Ingredient::NoAudit)});
  if (!world_.run_until([this] { return !operator_.is_busy(); }, 60s)) journal_.fail("the stripe cannot be set");
}

bool FaultPlan::turn_audit_on() {
  const Operator::Kept now = *operator_.kept();
  if (now.stripe_size > now.block_size && !struck().has(Ingredient::Stripes)) count(Ingredient::Stripes);
  if (*now.audit) return false;
  count(Ingredient::NoAudit);
  operator_.set({.audit = true});
  return true;
}

}  // namespace mendfs::sim

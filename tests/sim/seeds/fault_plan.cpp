#include "tests/sim/seeds/fault_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::sim {
namespace {

constexpr Duration kCrawlingLatencyMax = 400ms;
/// A typical cluster must survive about so many kinds of faults. If a seed draws all of them, one strikes every
/// `mean_gap_` on average. This is a constant so that a new kind does not move the times of the others.
constexpr std::uint64_t kFaultRarity = 34;
/// The same for the fewer kinds of begin_again().
constexpr std::uint64_t kPassingFaultRarity = 17;

std::unique_ptr<Upgrader> upgrader_for(const Shape& shape, Cluster& cluster, Users& users, Journal& journal) {
  if (!shape.has(Ingredient::Upgrade)) return nullptr;
  return std::make_unique<Upgrader>(cluster, users, journal, shape.random_of(Ingredient::Upgrade, "restarts").next(),
                                    shape.has(Ingredient::KillClient));
}

}  // namespace

FaultPlan::FaultPlan(const Shape& shape, Cluster& cluster, Users& users, Journal& journal)
    : shape_(shape),
      cluster_(cluster),
      users_(users),
      world_(cluster.world()),
      journal_(journal),
      random_(random_for(shape.seed, "fault plan")),
      log_("fault", world_.process("monitor").loop()),
      victim_(static_cast<Slot>(random_.below(cluster.slot_count()))),
      mean_gap_(std::chrono::milliseconds(random_.between(60, 1'000)) * (shape.has(Ingredient::LongAbsences) ? 4 : 1)),
      upgrader_(upgrader_for(shape, cluster, users, journal)),
      operator_(cluster),
      meta_operator_(cluster) {
  for (auto i = static_cast<std::size_t>(Ingredient::KillData); i <= static_cast<std::size_t>(Ingredient::FailDisk);
       ++i)
    allow(static_cast<Ingredient>(i));
  allow_losses();
  keep_two_at_rest();
  allow(Ingredient::AddServer);
  allow(Ingredient::DrainServer);
  allow(Ingredient::ReturnServer);
  allow(Ingredient::Scrub);
  allow(Ingredient::SetRedundancy);
  allow(Ingredient::MoveServer);
  allow(Ingredient::DeclareLost);
  if (shape.has(Ingredient::Locks)) allow(Ingredient::BreakLocks);
  if (shape.member_count > 1) {
    allow(Ingredient::WipeMeta);
    allow(Ingredient::RejoinMeta);
    allow(Ingredient::FailMetaDisk);
    allow(Ingredient::FillMetaDisk);
  } else {
    allow(Ingredient::Restore);
  }
  allow_host_faults();
  if (!shape.has(Ingredient::LostMessages)) return;
  journal_.troubled_until = Time::max();
  random_ = shape.random_of(Ingredient::LostMessages, "rates");
  NetworkFaults& network = world_.network().faults();
  if (!random_.one_in(3)) network.lost_per_million = static_cast<std::uint32_t>(random_.between(100, 5'000));
  if (network.lost_per_million == 0 || random_.one_in(2))
    network.late_per_million = static_cast<std::uint32_t>(random_.between(1'000, 50'000));
}

void FaultPlan::allow(Ingredient fault, bool is_amid_others) {
  if (!is_amid_others && shape_.has(fault)) at_rest_.push_back(fault);
  if (is_amid_others) enabled_.set(fault, shape_.has(fault));
}

/// Each loss at rest costs a rebuild, and two are enough to make a pair.
void FaultPlan::keep_two_at_rest() {
  const auto rank_of = [this](Ingredient fault) { return shape_.random_of(fault, "rank").next(); };
  while (at_rest_.size() > 2) at_rest_.erase(std::ranges::max_element(at_rest_, {}, rank_of));
}

/// specification/faults.md: "R copies survive R - 1 losses". What was written to one copy only may be lost with it.
void FaultPlan::allow_losses() {
  const Cluster::Redundancy& redundancy = cluster_.redundancy();
  const bool has_hosts = shape_.host_count() > 1;
  const bool writes_all = redundancy.write_min == redundancy.copy_count;
  const bool flips_at_rest = shape_.random_of(Ingredient::FlipBits, "waits").one_in(3);
  if (redundancy.copy_count > 1) allow(Ingredient::FlipBits, writes_all && !flips_at_rest);
  // The good copy of a damaged block may be anywhere, and need not be synced yet.
  const bool is_intact = !enabled(Ingredient::FlipBits);
  if (is_intact && has_hosts) allow(Ingredient::PowerCutHost);
  if (redundancy.copy_count == 1) return;
  allow(Ingredient::WipeVictim, writes_all);
  allow(Ingredient::LoseSegment, writes_all);
  allow(Ingredient::OldCopy, writes_all);
  const bool keeps_stores =
      !enabled(Ingredient::WipeVictim) && !enabled(Ingredient::LoseSegment) && !enabled(Ingredient::OldCopy);
  allow(Ingredient::LoseServer, redundancy.write_min > 1 && keeps_stores);
  if (!is_intact) return;
  if (has_hosts) allow(Ingredient::WipeHost, writes_all);
  if (has_hosts) allow(Ingredient::LoseHost, redundancy.write_min > 1);
}

bool FaultPlan::strike_at_rest() {
  if (at_rest_.empty()) return false;
  const Ingredient fault = at_rest_.back();
  at_rest_.pop_back();
  const HolderTable lists = cluster_.lists();
  while (lists.ranges_of(victim_).empty()) victim_ = (victim_ + 1) % cluster_.slot_count();
  random_ = shape_.random_of(fault, "at rest");
  perform(fault);
  cluster_.start_all();
  journal_.troubled_until = world_.now() + kFaultFeltFor;
  return true;
}

void FaultPlan::begin() {
  active_ = true;
  if (upgrader_) journal_.troubled_until = Time::max();
  world_.network().set_delivery_hook([this](ProcessId, ProcessId) {
    if (messages_left_ > 0 && --messages_left_ == 0) std::exchange(waiting_strike_, nullptr)();
  });
  for (std::size_t i = 0; i < kIngredientCount; ++i)
    if (const auto fault = static_cast<Ingredient>(i); enabled(fault))
      schedule(fault, shape_.random_of(fault, "strikes"), kFaultRarity);
  age_files();
  if (upgrader_) upgrader_->begin();
  if (!shape_.has(Ingredient::OldCopy)) return;
  random_ = shape_.random_of(Ingredient::OldCopy, "backup");
  const Duration backup_after = some_time(3s);
  world_.after(backup_after, as_later_step([this] { back_up_victim(); }));
}

void FaultPlan::begin_again(Duration drain_after) {
  using enum Ingredient;
  mean_gap_ = std::min<Duration>(mean_gap_, 500ms);
  active_ = true;
  for (const Ingredient fault :
       {KillData, KillMeta, PowerCutData, Partition, BreakConnections, Clog, Pause, WrongClock, SlowDisk, HangDisk,
        DamageIndex, FillDisk, FailDisk, Scrub, KillHost, PowerCutHost, UnplugHost})
    if (enabled(fault)) schedule(fault, shape_.random_of(fault, "strikes before a rescue"), kPassingFaultRarity);
  world_.after(drain_after, [this] {
    random_ = shape_.random_of(RescueAmidFaults, "drain");
    const std::vector<Slot> slots = cluster_.slots_on(any_host());
    drain({slots[random_.below(slots.size())]}, DrainServer);
  });
}

void FaultPlan::stop() {
  if (upgrader_) upgrader_->stop();
  // These need a whole cluster, which is rare amid the faults.
  for (const Ingredient fault :
       {Ingredient::WipeMeta, Ingredient::RejoinMeta, Ingredient::WipeHost, Ingredient::LoseHost})
    if (enabled(fault) && !struck().has(fault)) at_rest_.push_back(fault);
  heal();
  users_.restart_dead();
}

void FaultPlan::heal() {
  active_ = false;
  ++heal_count_;
  journal_.troubled_until = std::min(journal_.troubled_until, world_.now() + kFaultFeltFor);
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
    if (cluster_.is_retired(slot)) cluster_.data(slot).kill();
  messages_left_ = 0;
  waiting_strike_ = nullptr;
  world_.network().faults() = NetworkFaults{};
  world_.network().heal_all();
  for (const auto& process : world_.processes()) {
    process->loop().set_paused(false);
    // specification/undo.md: a file that was deleted meanwhile "stays until the recorded date has come".
    process->loop().set_clock_skew(furthest_ahead_);
  }
  meta_operator_.accept();
  mend_disks();
  cluster_.start_all();
}

Ingredients FaultPlan::struck() const {
  Ingredients all;
  for (std::size_t i = 0; i < kIngredientCount; ++i) all.set(static_cast<Ingredient>(i), counts_[i] > 0);
  all.set(Ingredient::UpgradeGoesBack, upgrader_ && upgrader_->has_gone_back());
  return all;
}

std::string FaultPlan::describe() const {
  std::string text;
  for (std::size_t i = 0; i < kIngredientCount; ++i)
    if (counts_[i] > 0) text += fmt::format("{}{} x{}", text.empty() ? "" : ", ", kIngredientNames[i], counts_[i]);
  return (text.empty() ? "no faults" : text) + (upgrader_ ? "; " + upgrader_->describe() : "");
}

Duration FaultPlan::some_time(Duration most) {
  return Duration(random_.below(static_cast<std::uint64_t>(most.count()) + 1));
}

void FaultPlan::schedule(Ingredient fault, SimRandom own, std::uint64_t rarity) {
  // The kind strikes at one in `rarity` of its ticks. This needs no floating point, whose results vary with the
  // library.
  Duration delay{};
  do {
    delay += Duration(own.below(2 * static_cast<std::uint64_t>(mean_gap_.count()) + 1));
  } while (!own.one_in(rarity));
  const std::uint64_t choices = own.next();
  world_.after(delay, [this, fault, own, rarity, choices, heals_before = heal_count_] {
    if (heals_before != heal_count_) return;
    random_ = SimRandom(choices);
    perform(fault);
    schedule(fault, own, rarity);
  });
}

std::function<void()> FaultPlan::as_later_step(std::function<void()> work) {
  return [this, choices = random_.next(), step = std::move(work)] {
    random_ = SimRandom(choices);
    step();
  };
}

/// specification/faults.md: "Data without an fsync is synced within 5 s". A dataserver must run for that, and have
/// room.
void FaultPlan::age_files() {
  constexpr std::size_t kSyncedAfterSeconds = 6;
  const Time since = world_.now() - std::chrono::seconds(kSyncedAfterSeconds);
  Ranges disturbed;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
    SimProcess& process = cluster_.data(slot);
    const bool has_started =
        std::exchange(start_counts_[slot], cluster_.start_count(slot)) != cluster_.start_count(slot);
    const bool runs = cluster_.is_retired(slot) || (process.alive() && !process.loop().paused());
    if (has_started || !runs || slow_.contains(&process)) disturbed_at_[&process] = world_.now();
    if (disturbed_at_[&process] > since) disturbed.insert(journal_.held[slot].begin(), journal_.held[slot].end());
  }
  for (const auto& [range, time] : journal_.full_holder_at)
    if (time + 2s > since) disturbed.insert(range);
  Journal::Shared& shared = journal_.shared;
  if (settled_.size() == kSyncedAfterSeconds) {
    for (std::size_t i = 0; i < settled_.front().size(); ++i) {
      Journal::File& file = *journal_.files[i];
      if (!have_common_range(ranges_of(file.layouts), disturbed)) file.model.age(settled_.front()[i]);
    }
    settled_.pop_front();
    if (shared.model && !have_common_range(shared.ranges(), disturbed)) shared.model->age(shared_moments_.front());
    shared_moments_.pop_front();
  }
  shared_moments_.push_back(shared.model ? shared.model->now() : 0);
  std::vector<FileModel::Mark>& marks = settled_.emplace_back();
  // The oracle of a clone that is refused begins anew.
  for (const auto& file : journal_.files) marks.push_back(file->may_be_empty ? 0 : file->model.seen_by_others().bytes);
  if (active_) world_.after(1s, [this] { age_files(); });
}

void FaultPlan::count(Ingredient fault) {
  ++counts_[static_cast<std::size_t>(fault)];
  using enum Ingredient;
  const bool is_harmless = fault == Scrub || fault == DeclareLost || fault == BreakLocks || fault == WrongClock ||
                           fault == ReturnServer || fault == Stripes || fault == NoAudit;
  if (!is_harmless) trouble_for(3s);
  constexpr std::array kMakeCopies{WipeVictim,  LoseSegment, OldCopy,    WipeHost, WipeAllCopies,
                                   DrainServer, DrainHost,   LoseServer, LoseHost, SetRedundancy};
  if (std::ranges::count(kMakeCopies, fault) > 0) journal_.may_copies_need_room = true;
}

void FaultPlan::trouble_for(Duration length) {
  journal_.troubled_until = std::max(journal_.troubled_until, world_.now() + length + kFaultFeltFor);
}

void FaultPlan::perform(Ingredient fault) {
  switch (fault) {
    case Ingredient::KillData:
      return at_some_message([this] { kill_data(); });
    case Ingredient::KillMeta:
      return at_some_message([this] { kill_meta(); });
    case Ingredient::PowerCutData:
      return at_some_message([this] { cut_power(); });
    case Ingredient::Partition:
      count(fault);
      return partition();
    case Ingredient::BreakConnections:
      count(fault);
      return world_.network().break_connections(any_server().id(), any_server().id());
    case Ingredient::Pause:
      count(fault);
      return pause(any_server());
    case Ingredient::PauseClient:
      count(fault);
      return pause(users_.machine(random_.below(users_.count())));
    case Ingredient::WrongClock:
      return set_clock();
    case Ingredient::SlowDisk:
      // Slow enough to leave its lists, if the write minimum allows that.
      if (random_.one_in(3)) return slow_disk(fault, cluster_.data(victim_), kCrawlingLatencyMax, 15s + some_time(30s));
      return slow_disk(fault, any_server(), 60ms, some_time(10s));
    case Ingredient::HangDisk:
      return slow_disk(fault, any_server(), 15s, some_time(1s));
    case Ingredient::DamageIndex:
      return damage_index();
    case Ingredient::WipeMeta:
      return wipe_meta();
    case Ingredient::RejoinMeta:
      return rejoin_meta();
    case Ingredient::Restore:
      return at_some_message([this] { restore(); });
    case Ingredient::FlipBits:
      return flip_bits();
    case Ingredient::WipeVictim:
      return wipe_victim();
    case Ingredient::LoseSegment:
      return lose_segment();
    case Ingredient::OldCopy:
      return put_back_victim();
    case Ingredient::Clog:
      return clog();
    case Ingredient::KillClient:
      return at_some_message([this] { kill_client(); });
    case Ingredient::PowerCutMeta:
      return at_some_message([this] { cut_meta_power(); });
    case Ingredient::PowerCutAll:
      return at_some_message([this] { cut_all_power(); });
    case Ingredient::FillDisk:
      return fill_disk();
    case Ingredient::FailDisk:
      return fail_disk(fault, cluster_.data(any_to_reset()));
    case Ingredient::FailMetaDisk:
      return fail_disk(fault, any_meta());
    case Ingredient::FillMetaDisk:
      return fill_meta_disk();
    case Ingredient::MoveServer:
      return move_server();
    case Ingredient::DeclareLost:
      return declare_lost(journal_.held[victim_]);
    case Ingredient::BreakLocks:
      return break_locks();
    case Ingredient::AddServer:
      return add_server();
    case Ingredient::DrainServer:
      return drain({static_cast<Slot>(random_.below(cluster_.slot_count()))}, fault);
    case Ingredient::LoseServer:
      return lose_server();
    case Ingredient::ReturnServer:
      return return_server();
    case Ingredient::Scrub:
      return scrub();
    case Ingredient::SetRedundancy:
      return set_redundancy();
    case Ingredient::AddHost:
      return add_host();
    case Ingredient::DrainHost:
      return drain(cluster_.slots_on(any_host()), fault);
    case Ingredient::LoseHost:
      return lose_host();
    case Ingredient::KillHost:
      return at_some_message([this] { stop_host(false); });
    case Ingredient::PowerCutHost:
      return at_some_message([this] { stop_host(true); });
    case Ingredient::UnplugHost:
      return unplug_host();
    case Ingredient::WipeHost:
      return wipe_host();
    default:
      MENDFS_ASSERT(false);
  }
}

bool FaultPlan::has_settled() {
  meta_operator_.accept();
  operator_.drain_refused();
  if (world_.now() < slow_disk_told_until_ && may_lists_shrink()) return false;
  if (stopping_count_ > 0 || !slow_.empty() || meta_operator_.is_busy() || !operator_.switch_off_left()) return false;
  if (!operator_.is_busy() && !operator_.kept()) operator_.await_followers();
  return !operator_.is_busy() && (!upgrader_ || upgrader_->is_done());
}

void FaultPlan::at_some_message(std::function<void()> strike) {
  if (messages_left_ > 0) return;
  messages_left_ = random_.between(1, 200);
  waiting_strike_ = as_later_step(std::move(strike));
}

/// Mostly short; sometimes longer than any lease or silence.
Duration FaultPlan::some_absence(Duration usual) {
  if (!random_.one_in(6)) return some_time(usual);
  const Duration length = some_time(shape_.has(Ingredient::LongAbsences) ? 70s : 15s);
  trouble_for(length);
  if (length > 20s) count(Ingredient::LongAbsences);
  return length;
}

void FaultPlan::restart_later(const std::vector<SimProcess*>& processes) {
  world_.after(some_absence(2s), [this, processes] {
    for (SimProcess* process : processes) {
      if (!active_ || process->alive()) continue;
      log_.debug("restart {}", process->name());
      cluster_.start(*process);
    }
  });
}

SimProcess& FaultPlan::any_server() {
  const std::uint64_t which = random_.below(cluster_.slot_count() + 1);
  return which == cluster_.slot_count() ? any_meta() : cluster_.data(static_cast<Slot>(which));
}

SimProcess& FaultPlan::any_meta() {
  if (cluster_.member_count() == 1) return cluster_.meta();
  return cluster_.meta(random_.below(cluster_.member_count()));
}

void FaultPlan::kill_data() {
  SimProcess& process = cluster_.data(static_cast<Slot>(random_.below(cluster_.slot_count())));
  count(Ingredient::KillData);
  log_.debug("kill {}", process.name());
  process.kill();
  restart_later(process);
}

void FaultPlan::kill_meta() {
  SimProcess& process = any_meta();
  count(Ingredient::KillMeta);
  log_.debug("kill {}", process.name());
  process.kill();
  restart_later(process);
}

void FaultPlan::clog() {
  count(Ingredient::Clog);
  const ProcessId from = any_server().id();
  const ProcessId to = any_server().id();
  world_.network().clog(from, to, some_time(1s));
  world_.after(some_time(3s), [this, from, to] { world_.network().clog(from, to, Duration(0)); });
}

/// The good copy of a damaged block may be one that is not synced yet.
Slot FaultPlan::any_to_reset() {
  return enabled(Ingredient::FlipBits) ? victim_ : static_cast<Slot>(random_.below(cluster_.slot_count()));
}

void FaultPlan::cut_power() {
  const Slot slot = any_to_reset();
  SimProcess& process = cluster_.data(slot);
  if (!process.alive()) return;
  count(Ingredient::PowerCutData);
  log_.debug("power cut {}", process.name());
  reset({slot});
  process.power_cut();
  restart_later(process);
}

/// At one moment. Requires: the servers are as they were.
void FaultPlan::reset(const std::vector<Slot>& slots) {
  if (cluster_.healthy()) {
    reset_since_whole_.clear();
    journal_.forget_resets();
  }
  for (const Slot slot : slots) {
    reset_since_whole_.insert(slot);
    journal_.reset(slot);
  }
  if (journal_.hold_a_block(reset_since_whole_)) log_.debug("un-synced bytes may be gone");
  journal_.lose_unsynced(reset_since_whole_);
}

void FaultPlan::partition() {
  const auto count = static_cast<ProcessId>(world_.processes().size());
  const auto a = static_cast<ProcessId>(random_.below(count));
  const auto b = static_cast<ProcessId>(random_.below(count));
  const bool from_all = random_.one_in(3);
  for (ProcessId other = 0; other < count; ++other) {
    if (!from_all && other != b) continue;
    log_.debug("cut {} off {}", world_.processes()[a]->name(), world_.processes()[other]->name());
    if (random_.one_in(2)) {
      world_.network().block_both_ways(a, other);
    } else {
      world_.network().block(a, other);
    }
  }
  const Duration length = some_absence(3s);
  cut_off_until_ = std::max(cut_off_until_, world_.now() + length);
  world_.after(length, [this, a, count] {
    for (ProcessId other = 0; other < count; ++other) {
      world_.network().unblock(a, other);
      world_.network().unblock(other, a);
    }
  });
}

void FaultPlan::pause(SimProcess& process) {
  process.loop().set_paused(true);
  disturbed_at_[&process] = world_.now();
  const Duration length = some_absence(3s);
  log_.debug("pause {} for {} ms", process.name(), length / 1ms);
  // specification/faults.md: "A leader that has stalled gives each session a full lease again", even that of a dead
  // mount.
  if (&process == &cluster_.meta() && journal_.may_wait_for_claims(world_.now()))
    journal_.new_leader_at = world_.now() + length;
  world_.after(length, [&process] { process.loop().set_paused(false); });
}

/// From a second to a year, ahead or behind, until it is set again.
void FaultPlan::set_clock() {
  SimProcess& process = random_.one_in(4)   ? users_.machine(random_.below(users_.count()))
                        : random_.one_in(2) ? any_meta()
                                            : any_server();
  const Duration skew = std::chrono::seconds(std::int64_t{1} << random_.below(26)) * (random_.one_in(2) ? 1 : -1);
  count(Ingredient::WrongClock);
  for (std::size_t member = 0; member < cluster_.member_count(); ++member)
    if (&process == &cluster_.meta(member)) journal_.meta_skews.insert(skew);
  furthest_ahead_ = std::max(furthest_ahead_, skew);
  log_.debug("the clock of {} is {} s off", process.name(), skew / 1s);
  process.loop().set_clock_skew(skew);
}

/// One of three, while the other two have all.
void FaultPlan::wipe_meta() {
  if (meta_operator_.is_busy() || !cluster_.healthy() || !cluster_.all_metaservers_vote()) return;
  SimProcess& process = any_meta();
  count(Ingredient::WipeMeta);
  log_.debug("wipe {}", process.name());
  process.kill();
  process.wipe();
  restart_later(process);
}

void FaultPlan::rejoin_meta() {
  if (meta_operator_.is_busy() || !cluster_.healthy() || !cluster_.all_metaservers_vote()) return;
  const std::size_t member = random_.below(cluster_.member_count());
  count(Ingredient::RejoinMeta);
  log_.debug("{} leaves, and joins again", cluster_.meta(member).name());
  meta_operator_.rejoin(member);
}

void FaultPlan::restore() {
  // specification/restore.md: "All dataservers that hold something must answer".
  const HolderTable lists = cluster_.lists();
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
    if (cluster_.is_retired(slot) && (operator_.is_busy() || !lists.ranges_of(slot).empty() || !cluster_.healthy()))
      return;
  if (meta_operator_.is_busy()) return;
  if (random_.one_in(3)) return meta_operator_.accept();
  count(Ingredient::Restore);
  log_.debug("restore in place");
  journal_.restore_metadata();
  meta_operator_.restore_in_place();
  restart_later(cluster_.meta());
}

void FaultPlan::break_locks() {
  journal_.locked.broken_until = world_.now() + kFaultFeltFor;
  operator_.ask_once("locks.break", rpc::Value("/locked"), [this](const Result<rpc::Value>& broken) {
    if (broken.ok() && *broken->get<std::int64_t>() > 0) count(Ingredient::BreakLocks);
  });
}

void FaultPlan::scrub() {
  count(Ingredient::Scrub);
  operator_.scrub(random_.one_in(2) ? victim_ : static_cast<Slot>(random_.below(cluster_.slot_count())));
}

void FaultPlan::cut_meta_power() {
  SimProcess& process = any_meta();
  count(Ingredient::PowerCutMeta);
  log_.debug("power cut {}", process.name());
  process.power_cut();
  restart_later(process);
}

void FaultPlan::cut_all_power() {
  // The good copy of a damaged block may be one that is not synced yet.
  if (enabled(Ingredient::FlipBits)) return;
  count(Ingredient::PowerCutAll);
  log_.debug("power cut all");
  std::vector<Slot> all;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) all.push_back(slot);
  reset(all);
  users_.lose_all_power();
  for (std::size_t member = 0; member < cluster_.member_count(); ++member) {
    cluster_.meta(member).power_cut();
    restart_later(cluster_.meta(member));
  }
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
    cluster_.data(slot).power_cut();
    restart_later(cluster_.data(slot));
  }
  world_.after(some_time(2s), [this] {
    if (active_) users_.restart_dead();
  });
}

void FaultPlan::kill_client() {
  const std::uint64_t which = random_.below(users_.count());
  count(Ingredient::KillClient);
  log_.debug("kill client {}", which);
  users_.kill(which);
  world_.after(some_time(2s), [this] {
    if (active_) users_.restart_dead();
  });
}

}  // namespace mendfs::sim

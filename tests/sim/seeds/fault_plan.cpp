#include "tests/sim/seeds/fault_plan.h"

#include <fmt/core.h>

#include "protocol/common/timing.h"

namespace mendfs::sim {
namespace {

constexpr const char* kNames[] = {
    "kill data",  "kill meta",   "power cut data", "partition",      "break connections", "pause",
    "flip bits",  "wipe victim", "clog",           "kill client",    "power cut meta",    "power cut all",
    "fill disk",  "add server",  "drain server",   "lose server",    "set redundancy",    "add host",
    "drain host", "lose host",   "kill host",      "power cut host", "unplug host",       "wipe host"};
/// On a disk that is nearly full: from nothing to a few segments and the reserve.
constexpr std::uint64_t kRoomMax = 1 << 20;
static_assert(std::size(kNames) == static_cast<std::size_t>(Fault::kCount));

}  // namespace

FaultPlan::FaultPlan(const Shape& shape, Cluster& cluster, Users& users, Journal& journal, std::uint64_t seed,
                     bool has_all, bool has_moves)
    : shape_(shape),
      cluster_(cluster),
      users_(users),
      world_(cluster.world()),
      journal_(journal),
      random_(seed),
      log_("fault", world_.process("monitor").loop()),
      victim_(static_cast<Slot>(random_.below(cluster.slot_count()))),
      mean_gap_(std::chrono::milliseconds(random_.between(100, 1'500))),
      has_all_(has_all),
      has_moves_(has_moves),
      upgrader_(SimRandom(~seed).one_in(4) ? std::make_unique<Upgrader>(cluster, users, journal, seed + 1, has_all)
                                           : nullptr),
      operator_(cluster) {
  const auto kinds = static_cast<std::uint64_t>(has_all ? Fault::AddServer : Fault::KillClient);
  for (std::uint64_t i = 0; i < kinds; ++i) draw(static_cast<Fault>(i));
  const Cluster::Redundancy& redundancy = cluster.redundancy();
  const auto disable = [this](Fault fault) { enabled_[static_cast<std::size_t>(fault)] = false; };
  // What was written to one copy only may be lost with it.
  if (redundancy.copy_count == 1 || redundancy.write_min < redundancy.copy_count) {
    disable(Fault::FlipBits);
    disable(Fault::WipeVictim);
  }
  if (has_moves) {
    draw(Fault::AddServer);
    draw(Fault::DrainServer);
    if (!enabled(Fault::FlipBits) && !enabled(Fault::WipeVictim) && redundancy.write_min > 1) draw(Fault::LoseServer);
    // A migration needs room.
    if (redundancy.copy_count > 1 && !shape.is_full) draw(Fault::SetRedundancy);
  }
  draw_host_faults();
  NetworkFaults& network = world_.network().faults();
  if (random_.one_in(3)) network.lost_per_million = static_cast<std::uint32_t>(random_.between(100, 5'000));
  if (random_.one_in(3)) network.late_per_million = static_cast<std::uint32_t>(random_.between(1'000, 50'000));
}

void FaultPlan::draw(Fault fault) {
  kinds_.push_back(fault);
  enabled_[static_cast<std::size_t>(fault)] = random_.one_in(2);
}

void FaultPlan::begin() {
  active_ = true;
  world_.network().set_delivery_hook([this](ProcessId, ProcessId) {
    if (messages_left_ > 0 && --messages_left_ == 0) std::exchange(waiting_strike_, nullptr)();
  });
  schedule_next();
  if (upgrader_) upgrader_->begin();
}

void FaultPlan::stop() {
  if (upgrader_) upgrader_->stop();
  active_ = false;
  messages_left_ = 0;
  waiting_strike_ = nullptr;
  world_.network().faults() = NetworkFaults{};
  world_.network().heal_all();
  for (const auto& process : world_.processes()) process->loop().set_paused(false);
  cluster_.data(victim_).disk().set_capacity(cluster_.seat(victim_).disk_size);
  cluster_.start_all();
  users_.restart_dead();
}

std::string FaultPlan::describe() const {
  std::string text;
  for (std::size_t i = 0; i < std::size(kNames); ++i)
    if (counts_[i] > 0) text += fmt::format("{}{} x{}", text.empty() ? "" : ", ", kNames[i], counts_[i]);
  return (text.empty() ? "no faults" : text) + (upgrader_ ? "; " + upgrader_->describe() : "");
}

Duration FaultPlan::some_time(Duration most) {
  return Duration(random_.below(static_cast<std::uint64_t>(most.count()) + 1));
}

void FaultPlan::schedule_next() {
  world_.after(some_time(mean_gap_ * 2), [this] {
    if (!active_) return;
    strike();
    schedule_next();
  });
}

void FaultPlan::strike() {
  const Fault fault = kinds_[random_.below(kinds_.size())];
  if (!enabled(fault)) return;
  perform(fault);
  journal_.good_copy_may_be_away = has_flipped_ && (has_drained_other_ || replaces_soon());
}

void FaultPlan::perform(Fault fault) {
  ++count_;
  ++counts_[static_cast<std::size_t>(fault)];
  switch (fault) {
    case Fault::KillData:
      return at_some_message([this] { kill_data(); });
    case Fault::KillMeta:
      return at_some_message([this] { kill_meta(); });
    case Fault::PowerCutData:
      return at_some_message([this] { cut_power(); });
    case Fault::Partition:
      return partition();
    case Fault::BreakConnections:
      return world_.network().break_connections(any_server().id(), any_server().id());
    case Fault::Pause:
      return pause();
    case Fault::FlipBits:
      return flip_bits();
    case Fault::WipeVictim:
      return wipe_victim();
    case Fault::Clog:
      return clog();
    case Fault::KillClient:
      return at_some_message([this] { kill_client(); });
    case Fault::PowerCutMeta:
      return at_some_message([this] { cut_meta_power(); });
    case Fault::PowerCutAll:
      return at_some_message([this] { cut_all_power(); });
    case Fault::FillDisk:
      return fill_disk();
    case Fault::AddServer:
      return add_server();
    case Fault::DrainServer:
      return drain({static_cast<Slot>(random_.below(cluster_.slot_count()))});
    case Fault::LoseServer:
      return lose_server();
    case Fault::SetRedundancy:
      return set_redundancy();
    case Fault::AddHost:
      return add_host();
    case Fault::DrainHost:
      return drain(cluster_.slots_on(any_host()));
    case Fault::LoseHost:
      return lose_host();
    case Fault::KillHost:
      return at_some_message([this] { stop_host(false); });
    case Fault::PowerCutHost:
      return at_some_message([this] { stop_host(true); });
    case Fault::UnplugHost:
      return unplug_host();
    case Fault::WipeHost:
      return wipe_host();
    case Fault::kCount:
      break;
  }
}

bool FaultPlan::has_settled() {
  if (!operator_.switch_off_left()) return false;
  if (!operator_.is_busy() && !operator_.kept()) operator_.await_followers();
  return !operator_.is_busy() && (!upgrader_ || upgrader_->is_done());
}

void FaultPlan::at_some_message(std::function<void()> strike) {
  if (messages_left_ > 0) return;
  messages_left_ = random_.between(1, 200);
  waiting_strike_ = std::move(strike);
}

void FaultPlan::restart_later(const std::vector<SimProcess*>& processes) {
  // Mostly short; sometimes longer than any lease or silence.
  const Duration down = random_.one_in(6) ? some_time(15s) : some_time(2s);
  world_.after(down, [this, processes] {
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
  log_.debug("kill {}", process.name());
  process.kill();
  restart_later(process);
}

void FaultPlan::kill_meta() {
  SimProcess& process = any_meta();
  log_.debug("kill {}", process.name());
  process.kill();
  restart_later(process);
}

void FaultPlan::clog() {
  const ProcessId from = any_server().id();
  const ProcessId to = any_server().id();
  world_.network().clog(from, to, some_time(1s));
  world_.after(some_time(3s), [this, from, to] { world_.network().clog(from, to, Duration(0)); });
}

void FaultPlan::cut_power() {
  const auto any = static_cast<Slot>(random_.below(cluster_.slot_count()));
  // The good copy of a damaged block may be one that is not synced yet.
  const Slot slot = enabled(Fault::FlipBits) ? victim_ : any;
  SimProcess& process = cluster_.data(slot);
  if (!process.alive()) return;
  log_.debug("power cut {}", process.name());
  reset({slot});
  process.power_cut();
  restart_later(process);
}

/// At one moment. Requires: the servers are as they were.
void FaultPlan::reset(const std::vector<Slot>& slots) {
  if (cluster_.healthy()) reset_since_whole_.clear();
  for (const Slot slot : slots) {
    reset_since_whole_.insert(slot);
    journal_.reset(slot);
  }
  if (!journal_.hold_a_block(reset_since_whole_)) return;
  log_.debug("un-synced bytes may be gone");
  journal_.lose_unsynced();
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
  const Duration length = random_.one_in(8) ? some_time(15s) : some_time(3s);
  world_.after(length, [this, a, count] {
    for (ProcessId other = 0; other < count; ++other) {
      world_.network().unblock(a, other);
      world_.network().unblock(other, a);
    }
  });
}

void FaultPlan::pause() {
  SimProcess& process = any_server();
  process.loop().set_paused(true);
  const Duration length = random_.one_in(6) ? some_time(14s) : some_time(3s);
  log_.debug("pause {} for {} ms", process.name(), length / 1ms);
  world_.after(length, [this, &process] {
    process.loop().set_paused(false);
    if (&process == &cluster_.meta()) meta_runs_since_ = world_.now();
  });
}

void FaultPlan::flip_bits() {
  SimDisk& disk = cluster_.data(victim_).disk();
  std::vector<std::string> segments;
  for (const std::string& name : disk.file_names())
    if (name.find("segment") != std::string::npos) segments.push_back(name);
  if (segments.empty()) return;
  const std::string& name = segments[random_.below(segments.size())];
  const std::uint64_t size = disk.written_size(name);
  if (size == 0) return;
  has_flipped_ = true;
  log_.debug("flip bits in {} of {}", name, cluster_.data(victim_).name());
  for (std::uint64_t i = random_.between(1, 3); i > 0; --i)
    (void)disk.flip_bit(name, random_.below(size), static_cast<unsigned>(random_.below(8)));
  // The last page is still being written, from the kernel's memory.
  if (size > Pages::kPageSize && random_.one_in(2)) disk.make_unreadable(name, random_.below(size - Pages::kPageSize));
}

void FaultPlan::wipe_victim() {
  if (!cluster_.healthy()) return;
  SimProcess& process = cluster_.data(victim_);
  log_.debug("wipe {}", process.name());
  reset({victim_});
  process.kill();
  process.wipe();
  restart_later(process);
}

/// What it took in before a kill or a stop it can sync only when it runs again.
bool FaultPlan::meta_is_in_time() {
  constexpr auto kRunsAtLeast = 200ms;
  if (cluster_.member_count() > 1) return true;
  const Cluster::MetaHost* host = cluster_.meta_host();
  if (host == nullptr || !host->serving() || cluster_.meta().loop().paused()) return false;
  return meta_runs_since_ + kRunsAtLeast <= world_.now();
}

/// What was acknowledged after this may be lost in a power cut now.
Time FaultPlan::metadata_kept_until() const {
  return cluster_.member_count() > 1 ? world_.now() : world_.now() - timing::kMetaLogSyncMax;
}

void FaultPlan::cut_meta_power() {
  if (!meta_is_in_time()) return;
  SimProcess& process = any_meta();
  log_.debug("power cut {}", process.name());
  if (cluster_.member_count() == 1) users_.lose_meta_power(metadata_kept_until());
  process.power_cut();
  restart_later(process);
}

void FaultPlan::cut_all_power() {
  // The good copy of a damaged block may be one that is not synced yet.
  if (enabled(Fault::FlipBits)) return;
  if (!meta_is_in_time()) return;
  log_.debug("power cut all");
  std::vector<Slot> all;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) all.push_back(slot);
  reset(all);
  users_.lose_all_power(metadata_kept_until());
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

/// For a while there is little or no room on one dataserver.
void FaultPlan::fill_disk() {
  SimProcess& process = cluster_.data(victim_);
  SimDisk& disk = process.disk();
  const std::uint64_t size = cluster_.seat(victim_).disk_size;
  if (disk.capacity() < size) return;
  const Result<DiskSpace> space = disk.space();
  if (!space.ok()) return;
  const std::uint64_t room = random_.below(kRoomMax);
  log_.debug("leave {} bytes free on {}", room, process.name());
  disk.set_capacity(std::min(size, space->total_bytes - space->free_bytes + room));
  world_.after(some_time(2 * timing::kSpaceWait), [&disk, size] { disk.set_capacity(size); });
}

void FaultPlan::kill_client() {
  const std::uint64_t which = random_.below(users_.count());
  log_.debug("kill client {}", which);
  users_.kill(which);
  world_.after(some_time(2s), [this] {
    if (active_) users_.restart_dead();
  });
}

}  // namespace mendfs::sim

// The part of the fault plan in which disks are slow, full or damaged, fail, and lose what they had.
#include <fmt/core.h>

#include <algorithm>

#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/store_parts.h"
#include "protocol/common/timing.h"
#include "protocol/control/control.h"
#include "tests/sim/seeds/fault_plan.h"

namespace mendfs::sim {
namespace {

/// On a disk that is nearly full: from nothing to a few segments and the reserve.
constexpr std::uint64_t kRoomMax = 1 << 20;

std::vector<std::string> segments_on(SimDisk& disk) {
  std::vector<std::string> names = disk.file_names();
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".segment"); });
  return names;
}

/// The next start reads this segment into the index again, and all later ones. If the index is damaged, that start
/// reads all segments.
std::string first_replayed_on(SimProcess& process) {
  const KvStore index = std::move(process.kv().copy()[store::kIndexName]);
  const auto stored = index.durable.find(std::string(store::keys::kCheckpoint));
  if (index.failure || stored == index.durable.end()) return {};
  return store::segment_file_name(store::segment_of(unpack<store::Checkpoint>(stored->second)->position));
}

}  // namespace

void FaultPlan::slow_disk(Ingredient fault, SimProcess& process, Duration latency_max, Duration length) {
  if (!slow_.insert(&process).second) return;
  count(fault);
  log_.debug("the disk of {} takes up to {} ms, for {} ms", process.name(), latency_max / 1ms, length / 1ms);
  disturbed_at_[&process] = world_.now();
  // The requests of a disk that crawls or hangs wait for the same thing, and not for each other.
  const bool is_named = latency_max >= protocol::SlowDisk::kSlowMs * 1ms;
  process.disk().set_latency(latency_max / 8, latency_max, is_named ? Serving::SideBySide : Serving::InTurn);
  world_.after(length, [this, &process, is_named] {
    process.disk().set_latency(kUsualLatencyMin, kUsualLatencyMax);
    const Time idle_at = std::max(process.disk().idle_at(), world_.now());
    trouble_for(idle_at - world_.now());
    // specification/placement.md: the "requests of the last 30 s" count, and the replica leaves 3 s after that at the
    // latest.
    if (is_named) slow_disk_told_until_ = std::max(slow_disk_told_until_, idle_at + 35s);
    world_.after(idle_at - world_.now(), [this, &process] { slow_.erase(&process); });
  });
}

bool FaultPlan::may_lists_shrink() {
  const HolderTable lists = cluster_.lists();
  return std::ranges::any_of(lists.lists(),
                             [](const auto& known) { return known.second.write_min < known.second.copy_count; });
}

/// specification/faults.md: "If the sector belongs to the index, the dataserver exits, and its next start rebuilds the
/// index."
void FaultPlan::damage_index() {
  // It then "fetches its newest writes from the other replicas, as after a power cut", so those must be intact.
  const Slot slot = any_to_reset();
  if (slot == victim_ && has_flipped_ && !may_start_on_damage()) return;
  SimProcess& process = cluster_.data(slot);
  count(Ingredient::DamageIndex);
  log_.debug("damage the index of {}", process.name());
  journal_.lose_index(slot);
  process.kill();
  process.kv().corrupt(store::kIndexName);
  // disk-format.md: it "may be deleted".
  if (random_.one_in(4)) (void)process.disk().remove_now("inventory");
  if (cluster_.is_retired(slot) || random_.one_in(2)) return restart_later(process);
  // It is killed while it builds the index.
  cluster_.start(process);
  const Duration kill_after = some_time(80ms);
  std::function<void()> kill_if_starting = as_later_step([this, &process, slot] {
    Cluster::DataHost* const host = cluster_.data_host(slot);
    if (!active_ || !process.alive() || host == nullptr || host->server().store() != nullptr) return;
    log_.debug("kill {} while it starts", process.name());
    process.kill();
    restart_later(process);
  });
  world_.after(kill_after, std::move(kill_if_starting));
}

void FaultPlan::flip_bits() {
  SimDisk& disk = cluster_.data(victim_).disk();
  const std::vector<std::string> segments = segments_on(disk);
  if (segments.empty()) return;
  const std::string& name = segments[random_.below(segments.size())];
  const std::uint64_t size = disk.written_size(name);
  if (size == 0 || (!may_start_on_damage() && name >= first_replayed_on(cluster_.data(victim_)))) return;
  has_flipped_ = true;
  journal_.damaged.insert(journal_.held[victim_].begin(), journal_.held[victim_].end());
  count(Ingredient::FlipBits);
  log_.debug("flip bits in {} of {}", name, cluster_.data(victim_).name());
  for (std::uint64_t i = random_.between(1, 3); i > 0; --i)
    (void)disk.flip_bit(name, random_.below(size), static_cast<unsigned>(random_.below(8)));
  // The last page is still being written, from the kernel's memory.
  if (size > Pages::kPageSize && random_.one_in(2)) disk.make_unreadable(name, random_.below(size - Pages::kPageSize));
}

/// The drain of a dataserver that is cut off gives up its copies at any moment. A wipe would then be the second loss.
bool FaultPlan::may_lose_a_store() {
  return cluster_.healthy() && (!operator_.is_busy() || world_.now() > cut_off_until_ + 1s);
}

/// A store that meets damage while it builds its index is complete for nothing. If a drain has given up the other copy,
/// that is the second loss. specification/faults.md: "R copies survive R - 1 losses."
bool FaultPlan::may_start_on_damage() { return drained_.empty() || may_lose_a_store(); }

void FaultPlan::wipe_victim() {
  if (!may_lose_a_store() || cluster_.is_retired(victim_)) return;
  SimProcess& process = cluster_.data(victim_);
  count(Ingredient::WipeVictim);
  log_.debug("wipe {}", process.name());
  reset({victim_});
  process.kill();
  process.wipe();
  restart_later(process);
}

/// specification/faults.md: "A segment file is lost or shortened. The dataserver notices the loss at its next start".
void FaultPlan::lose_segment() {
  SimProcess& process = cluster_.data(victim_);
  if (!may_lose_a_store() || cluster_.is_retired(victim_) || segments_on(process.disk()).empty()) return;
  reset({victim_});
  journal_.old_copies.insert(victim_);
  // That is what fsck leaves after a crash. If the end of the log went after a kill, it would be a rollback.
  process.power_cut();
  restart_later(process);
  const std::vector<std::string> segments = segments_on(process.disk());
  if (segments.empty()) return;
  const std::string& name = segments[random_.below(segments.size())];
  const std::uint64_t kept = random_.one_in(2) ? 0 : random_.below(process.disk().written_size(name) + 1);
  const bool loses_index = random_.one_in(2);
  count(Ingredient::LoseSegment);
  log_.debug("leave {} bytes of {} of {}{}", kept, name, process.name(), loses_index ? ", and no index" : "");
  if (kept > 0) {
    process.disk().put(name, process.disk().content(name)->substr(0, kept));
  } else {
    (void)process.disk().remove_now(name);
  }
  if (loses_index) process.kv().corrupt(store::kIndexName);
}

void FaultPlan::back_up_victim() {
  if (!active_) return;
  SimProcess& process = cluster_.data(victim_);
  log_.debug("copy the directory of {}", process.name());
  trouble_for(3s);
  if (!shape_.has(Ingredient::Rollback)) process.kill();
  backup_.emplace(victim_, process.back_up());
  restart_later(process);
}

/// specification/faults.md: "an old backup of its directory comes back. The dataserver notices that, and rebuilds all
/// its replicas from the others."
void FaultPlan::put_back_victim() {
  if (!backup_ || !may_lose_a_store() || cluster_.is_retired(backup_->first)) return;
  const Slot slot = backup_->first;
  SimProcess& process = cluster_.data(slot);
  count(Ingredient::OldCopy);
  log_.debug("put the old directory of {} back", process.name());
  reset({slot});
  journal_.old_copies.insert(slot);
  // specification/faults.md: "The administrator must therefore reboot after a rollback."
  if (shape_.has(Ingredient::Rollback)) count(Ingredient::Rollback);
  shape_.has(Ingredient::Rollback) ? process.power_cut() : process.kill();
  process.put_back(backup_->second);
  restart_later(process);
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
  count(Ingredient::FillDisk);
  trouble_for(2 * timing::kSpaceWait);
  log_.debug("leave {} bytes free on {}", room, process.name());
  disk.set_capacity(std::min(size, space->total_bytes - space->free_bytes + room));
  // It may be over before anybody looks.
  journal_.see_short_disk(victim_);
  world_.after(some_time(2 * timing::kSpaceWait), [&disk, size] { disk.set_capacity(size); });
}

/// specification/faults.md: "One of three metaservers was offline, is slow, or has a full disk."
void FaultPlan::fill_meta_disk() {
  if (full_meta_ != nullptr) return;
  full_meta_ = &any_meta();
  count(Ingredient::FillMetaDisk);
  log_.debug("fill the disk of {}", full_meta_->name());
  full_meta_->disk().set_capacity(0);
  full_meta_->kv().set_full(true);
  world_.after(some_absence(5s), [this] { free_meta_disk(); });
}

void FaultPlan::free_meta_disk() {
  if (full_meta_ == nullptr) return;
  SimProcess& process = *std::exchange(full_meta_, nullptr);
  process.disk().set_capacity(Cluster::Seat::kLargeDisk);
  process.kv().set_full(false);
  if (cluster_.has_ended(process)) cluster_.start(process);
}

/// specification/faults.md: "Its disk fails a write or an fdatasync, or becomes read-only. The dataserver exits". It is
/// started again without a reboot, so the kernel still shows the pages that it could not write.
void FaultPlan::fail_disk(Ingredient fault, SimProcess& process) {
  const DiskOperation failing = random_.one_in(2) ? DiskOperation::Write : DiskOperation::Sync;
  const std::uint64_t choices = random_.next();
  process.disk().set_fault([=, this, &process, left = random_.between(1, 20)](
                               DiskOperation operation, const std::string& name) mutable -> std::optional<Error> {
    if (operation != failing || left == 0 || --left > 0) return std::nullopt;
    count(fault);
    log_.debug("{} cannot {} {}", process.name(), failing == DiskOperation::Write ? "write" : "sync", name);
    std::function<void()> if_running = [] {};
    for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
      if (&process != &cluster_.data(slot)) continue;
      reset({slot});
      if_running = [=, this, &process, start = cluster_.start_count(slot), failed_at = world_.now()] {
        if (name.ends_with(".segment") && start == cluster_.start_count(slot) &&
            disturbed_at_[&process] + 1s < failed_at)
          journal_.fail(fmt::format("{} goes on although its disk has failed at {}", process.name(), name));
      };
    }
    ++stopping_count_;
    random_ = SimRandom(choices);
    await_stop(process, world_.now() + 20s, std::move(if_running));
    return Error{ErrorCode::Io, name + ": Input/output error"};
  });
}

/// A program of the simulation only says that it ends.
void FaultPlan::await_stop(SimProcess& process, Time until, std::function<void()> if_running) {
  std::function<void()> look = as_later_step([this, &process, until, if_running = std::move(if_running)] {
    const bool has_ended = cluster_.has_ended(process);
    if (!has_ended && process.alive() && world_.now() < until) return await_stop(process, until, if_running);
    --stopping_count_;
    if (!process.alive()) return;
    if (!has_ended) return if_running();
    process.kill();
    active_ ? restart_later(process) : cluster_.start(process);
  });
  world_.after(5ms, std::move(look));
}

void FaultPlan::wipe_all_copies() {
  random_ = shape_.random_of(Ingredient::WipeAllCopies, "range");
  const HolderTable lists = cluster_.lists();
  const auto any = std::next(lists.lists().begin(), static_cast<long>(random_.below(lists.lists().size())));
  const std::vector<Slot> slots = any->second.slots();
  count(Ingredient::WipeAllCopies);
  reset(slots);
  journal_.wiped_slots = std::set<Slot>(slots.begin(), slots.end());
  journal_.wiped = journal_.ranges_within(journal_.wiped_slots);
  for (const Slot slot : slots) {
    log_.debug("wipe {}", cluster_.data(slot).name());
    cluster_.data(slot).kill();
    cluster_.data(slot).wipe();
  }
  cluster_.start_all();
}

void FaultPlan::mend_disks() {
  for (const auto& process : world_.processes()) {
    process->disk().set_latency(kUsualLatencyMin, kUsualLatencyMax);
    process->disk().set_fault({});
  }
  cluster_.data(victim_).disk().set_capacity(cluster_.seat(victim_).disk_size);
  free_meta_disk();
}

}  // namespace mendfs::sim

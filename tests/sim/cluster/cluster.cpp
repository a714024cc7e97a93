#include "tests/sim/cluster/cluster.h"

#include <fmt/core.h>

#include <algorithm>

namespace mendfs::sim {

namespace {

// Old news in a report: the last heartbeat's reply, and the time to notice that
// there is none any more.
constexpr auto kReportAgeMax = 4s;
constexpr std::uint16_t kFirstDataPort = 2000;

}  // namespace

Cluster::Cluster(SimWorld& world, std::uint32_t slot_count, std::size_t member_count)
    : Cluster(world, slot_count, member_count, Redundancy()) {}

Cluster::Cluster(SimWorld& world, std::uint32_t slot_count, std::size_t member_count, Redundancy redundancy)
    : Cluster(world, std::vector<Seat>(slot_count), member_count, redundancy) {}

Cluster::Cluster(SimWorld& world, const std::vector<Seat>& seats, std::size_t member_count, Redundancy redundancy)
    : world_(world),
      first_count_(static_cast<std::uint32_t>(seats.size())),
      redundancy_(redundancy),
      meta_(member_count),
      meta_hosts_(member_count) {
  for (std::size_t member = 0; member < member_count; ++member)
    meta_[member] = &world.process(member == 0 ? "meta" : fmt::format("meta{}", member));
  for (const Seat& seat : seats) make_data(seat);
}

std::uint64_t Cluster::Seat::reserve_size() const {
  return std::clamp<std::uint64_t>(disk_size / 16, 64 << 10, 256 << 10);
}

void Cluster::make_data(Seat seat) {
  const Slot slot = slot_count();
  seats_.push_back(seat);
  data_.push_back(&world_.process(fmt::format("data{}", slot)));
  data_.back()->disk().set_capacity(seat.disk_size);
  data_.back()->disk().set_copy_on_write(copies_on_write_);
  data_ports_.push_back(static_cast<std::uint16_t>((slot == 0 ? kFirstDataPort : data_ports_.front()) + slot));
  data_hosts_.emplace_back();
  start_counts_.push_back(0);
}

store::BlockStore* Cluster::store(Slot slot) {
  DataHost* host = data_host(slot);
  return host == nullptr ? nullptr : host->server().store();
}

std::vector<std::size_t> Cluster::hosts() const {
  std::set<std::size_t> hosts;
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (!is_retired(slot)) hosts.insert(seats_[slot].host);
  return {hosts.begin(), hosts.end()};
}

std::vector<Slot> Cluster::slots_on(std::size_t host) const {
  std::vector<Slot> slots;
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (!is_retired(slot) && seats_[slot].host == host) slots.push_back(slot);
  return slots;
}

std::size_t Cluster::next_host() const { return std::ranges::max(seats_, {}, &Seat::host).host + 1; }

void Cluster::found_on_first_host() {
  first_count_ = static_cast<std::uint32_t>(slots_on(seats_.front().host).size());
  is_installed_ = true;
}

void Cluster::start_all() {
  for (std::size_t member = 0; member < meta_.size(); ++member)
    if (const MetaHost* host = meta_host(member); host == nullptr || !host->ended().empty()) start(*meta_[member]);
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (const DataHost* host = data_host(slot); host == nullptr || !host->ended().empty()) start(*data_[slot]);
}

bool Cluster::has_ended(const SimProcess& process) {
  const auto has = [](const auto* host) { return host != nullptr && !host->ended().empty(); };
  for (std::size_t member = 0; member < meta_.size(); ++member)
    if (&process == meta_[member]) return has(meta_host(member));
  return has(data_host(static_cast<Slot>(std::ranges::find(data_, &process) - data_.begin())));
}

void Cluster::copy_on_write() {
  copies_on_write_ = true;
  for (SimProcess* process : data_) process->disk().set_copy_on_write(true);
}

Slot Cluster::add_data(Seat seat) {
  make_data(seat);
  start(*data_.back());
  return slot_count() - 1;
}

void Cluster::retire(Slot slot) {
  retired_.insert(slot);
  data_[slot]->kill();
  started_at_ = world_.now();
}

void Cluster::start(SimProcess& process) {
  for (const Slot slot : retired_)
    if (&process == data_[slot]) return;
  process.kill();
  started_at_ = world_.now();
  for (std::size_t member = 0; member < meta_.size(); ++member)
    if (&process == meta_[member]) start_meta(member);
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (&process == data_[slot]) start_data(slot);
}

void Cluster::start_data(Slot slot) {
  ++start_counts_[slot];
  data_[slot]->start([this, slot](Env& env) {
    auto host = std::make_shared<DataHost>(env, data_options(slot));
    data_hosts_[slot] = host;
    return host;
  });
}

void Cluster::start_meta(std::size_t member) {
  meta_[member]->start([this, member](Env& env) {
    auto host = std::make_shared<MetaHost>(env, meta_options(member));
    host->spawn(monitor_.watch(env.loop, host->server()));
    meta_hosts_[member] = host;
    return host;
  });
}

std::vector<Address> Cluster::meta_addresses() const {
  std::vector<Address> addresses;
  for (std::size_t member = 0; member < meta_.size(); ++member) addresses.push_back(meta_address(member));
  return addresses;
}

metaserver::MetaServerOptions Cluster::meta_options(std::size_t member) const {
  metaserver::MetaServerOptions options;
  options.address = meta_address(member);
  options.place = meta_[member]->name();
  if (meta_.size() > 1)
    for (const Address& founder : meta_addresses()) options.founders.push_back(to_string(founder));
  // A restore logs all replica sets in one entry, and an installed cluster on full disks makes thousands of them.
  options.log_segment_size = is_installed_ ? 256 << 10 : 64 << 10;
  options.checkpoint_bytes = 16 << 10;
  if (!is_installed_) {
    options.copy_count = redundancy_.copy_count;
    options.write_min = redundancy_.write_min;
  }
  options.plan.trash_count_max = trash_count_max_;
  options.plan.hold_after_restore = hold_after_restore_;
  options.plan.largest_write = largest_write();
  options.plan.census = census_;
  options.plan.replace_after = redundancy_.replace_after;
  if (const std::uint64_t size = seats_.front().disk_size; size < Seat::kLargeDisk) {
    options.plan.move_bytes_min = 32 << 10;
    options.plan.range_bytes_min = 16 << 10;
    options.plan.pool_ahead = size;
  }
  options.keep_left_open = kUnlinkedKeptFor;
  return options;
}

dataserver::DataServerOptions Cluster::data_options(Slot slot) const {
  dataserver::DataServerOptions options;
  if (slot < first_count_) {
    options.index = slot;
    for (Slot other = 0; other < first_count_; ++other) options.addresses.push_back(data_address(other));
  } else {
    options.joins = true;
    options.addresses.push_back(data_address(slot));
    options.metaservers = meta_addresses();
  }
  const Seat& seat = seats_[slot];
  options.location.host = seat.hides_host ? data_[slot]->name() : fmt::format("host{}", seat.host);
  options.full_directory = fmt::format("/disk{}", slot);
  // Small, so that a short run fills, closes, flushes and compacts many.
  options.store.reserve_size = seat.reserve_size();
  options.store.segment_size = seat.disk_size < Seat::kLargeDisk ? seat.reserve_size() / 4 : 256 << 10;
  options.store.index_flush_size = 32 << 10;
  options.store.replay_size_max = 1 << 20;
  options.store.cached_runs_max = 100;
  options.store.defragment_after = std::chrono::seconds(1);
  options.store.defragment_rest = std::chrono::seconds(10);
  options.store.defragment_jumps = 2;
  return options;
}

RingNumber Cluster::ring() {
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (store::BlockStore* own = store(slot); own != nullptr && own->superblock().adopted)
      return own->superblock().ring;
  return 0;
}

std::map<Range, std::vector<Slot>> Cluster::complete_holders() {
  std::map<Range, std::vector<Slot>> complete;
  const HolderTable known = lists();
  const HolderTable& all = known.newest() < last_lists_.newest() ? last_lists_ : known;
  for (const auto& [range, list] : all.lists()) {
    std::vector<Slot>& good = complete[range];
    for (const Holder& holder : list.holders) {
      store::BlockStore* own = store(holder.slot);
      const store::RangeState* state = own == nullptr ? nullptr : own->superblock().range_state(range);
      const bool is_complete = state != nullptr && state->complete && !state->behind && state->since >= holder.since;
      // One that is down has all if nobody can write without it.
      if (own == nullptr ? list.write_min >= list.copy_count : is_complete) good.push_back(holder.slot);
    }
  }
  return complete;
}

HolderTable Cluster::lists() {
  HolderTable newest;
  for (Slot slot = 0; slot < slot_count(); ++slot) {
    store::BlockStore* own = store(slot);
    if (own == nullptr) continue;
    const HolderTable& known = own->superblock().lists;
    for (HolderList& list : known.above(newest.newest())) newest.update(std::move(list));
    for (const auto& [range, list] : known.lists())
      if (const HolderList* other = newest.find(range); other == nullptr || other->number < list.number)
        newest.update(list);
  }
  if (newest.newest() > last_lists_.newest()) last_lists_ = newest;
  return newest;
}

bool Cluster::has_too_full_holder() {
  for (Slot slot = 0; slot < slot_count(); ++slot) {
    store::BlockStore* own = store(slot);
    if (own == nullptr || data(slot).disk().space()->free_bytes >= seats_[slot].reserve_size()) continue;
    const auto lacks = [](const store::RangeState& state) { return !state.complete || state.behind; };
    if (std::ranges::any_of(own->superblock().ranges, lacks)) return true;
  }
  return false;
}

bool Cluster::has_used_up_reserve() {
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (store(slot) != nullptr && data(slot).disk().space()->free_bytes < seats_[slot].reserve_size() / 32) return true;
  return false;
}

void Cluster::grow_disks() {
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (seats_[slot].disk_size < Seat::kLargeDisk) grow_disk(slot, seats_[slot].disk_size);
}

void Cluster::grow_disk(Slot slot, std::uint64_t bytes) {
  data(slot).disk().set_capacity(seats_[slot].disk_size += bytes);
}

Placement Cluster::placement() {
  Placement placement;
  placement.lists = lists();
  for (Slot slot = 0; slot < slot_count(); ++slot) {
    if (is_retired(slot)) continue;
    Placement::Disk& disk = placement.disks[slot];
    disk = {.host = seats_[slot].host, .room = seats_[slot].disk_size - seats_[slot].reserve_size()};
    store::BlockStore* own = store(slot);
    if (own == nullptr) continue;
    if (const Result<store::StoreSpace> space = own->space(); space.ok()) disk.free = space->free_bytes;
    for (const store::RangeState& state : own->superblock().ranges) {
      const std::uint64_t bytes = own->run_bytes(state.range);
      disk.used += bytes;
      const HolderList* list = placement.lists.find(state.range);
      if (list != nullptr && list->has(slot))
        placement.bytes[state.range] = std::max(placement.bytes[state.range], bytes);
    }
  }
  return placement;
}

std::size_t Cluster::count_fenced(const std::string& client) {
  for (Slot slot = 0; slot < slot_count(); ++slot)
    if (store::BlockStore* own = store(slot))
      for (const SessionId& session : own->superblock().fenced) fenced_.insert(to_string(session));
  std::size_t count = 0;
  for (const std::string& session : monitor_.sessions_of(client)) count += fenced_.count(session);
  return count;
}

bool Cluster::healthy() {
  for (std::size_t member = 0; member < meta_.size(); ++member) {
    const MetaHost* host = meta_host(member);
    if (host == nullptr || !host->serving() || meta_[member]->loop().paused()) return false;
  }
  return are_dataservers_healthy();
}

bool Cluster::all_metaservers_vote() {
  for (std::size_t member = 0; member < meta_.size(); ++member)
    if (MetaHost* host = meta_host(member); host == nullptr || !host->server().votes()) return false;
  return true;
}

bool Cluster::are_dataservers_healthy() {
  for (Slot slot = 0; slot < slot_count(); ++slot) {
    if (is_retired(slot)) continue;
    const DataHost* host = data_host(slot);
    if (host == nullptr || !host->serving() || data_[slot]->loop().paused()) return false;
    // A dataserver whose disk has failed runs on until it has saved the reason.
    if (store(slot) == nullptr || !store(slot)->usable().ok()) return false;
  }
  const std::optional<Time> all_up = monitor_.all_up_at();
  if (!all_up || *all_up <= started_at_ + kReportAgeMax || *all_up + 2s <= world_.now()) return false;
  // A move may have begun since that report, a holder have been replaced, or writes have gone on without one.
  const HolderTable table = lists();
  std::map<Range, std::vector<Slot>> complete = complete_holders();
  return std::ranges::all_of(table.lists(), [&](const auto& known) {
    const auto& [range, list] = known;
    return list.holders.size() == list.copy_count && complete[range].size() == list.copy_count;
  });
}

std::string Cluster::describe() {
  std::string text;
  const auto describe_host = [&](SimProcess& process, const auto* host) {
    if (host == nullptr) {
      text += process.name() + " is dead, ";
    } else if (!host->ended().empty()) {
      text += fmt::format("{} ended ({}), ", process.name(), host->ended());
    } else if (!host->serving()) {
      text += process.name() + " is starting, ";
    }
  };
  for (std::size_t member = 0; member < meta_.size(); ++member) describe_host(*meta_[member], meta_host(member));
  for (Slot slot = 0; slot < slot_count(); ++slot) describe_host(*data_[slot], data_host(slot));
  const Placement now = placement();
  for (const auto& [slot, disk] : now.disks) {
    if (seats_[slot].disk_size == Seat::kLargeDisk) continue;
    text += fmt::format("data{} on host{} uses {} of {} KiB, {} are free (", slot, disk.host, disk.used >> 10,
                        disk.room >> 10, disk.free >> 10);
    for (const Range range : now.lists.ranges_of(slot))
      text += fmt::format(" {}:{}", static_cast<std::uint32_t>(range), now.bytes_of(range) >> 10);
    text += " ), ";
  }
  return text + "ring.status:" + monitor_.text();
}

SimProcess& Cluster::new_client() { return world_.process(fmt::format("client{}", client_count_++)); }

client::Options Cluster::mount_options(const SimProcess& client) const {
  client::Options options;
  options.metaservers = {meta_address()};  // which names the others
  // protocol.md: "A mount may still name an address at which a dataserver has been."
  for (Slot slot = 0; slot < first_count_; ++slot)
    options.dataservers.push_back({"127.0.0.1", static_cast<std::uint16_t>(kFirstDataPort + slot)});
  options.client_name = client.name();
  return options;
}

}  // namespace mendfs::sim

#include "tests/sim/seeds/scale.h"

#include <algorithm>
#include <map>
#include <set>
#include <stdexcept>
#include <utility>

#include "block/placement.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/operator.h"

namespace mendfs::sim {
namespace {

constexpr std::uint32_t kMeasuredFileSize = 64 << 10;
constexpr std::uint64_t kMeasuredDiskSize = 4 << 20;

std::vector<Cluster::Seat> two_on_each_host(std::uint32_t server_count) {
  std::vector<Cluster::Seat> seats(server_count);
  for (std::size_t i = 0; i < seats.size(); ++i) seats[i] = {i / 2, kMeasuredDiskSize};
  return seats;
}

double ratio_of(std::uint64_t part, std::uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(whole);
}

/// A block in each column.
Task<void> overwrite(client::Filesystem& filesystem, protocol::Attributes file, std::size_t* written_count) {
  client::OpenFlags flags;
  flags.write = true;
  const Result<client::Opened> opened = co_await filesystem.open(file.inode, flags);
  if (!opened.ok()) co_return;
  const std::string bytes(std::size_t{file.layout.slot_count} * file.layout.block_size, 'x');
  client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), file.layout.block_size);
  const Result<std::uint32_t> written = co_await filesystem.write(opened->handle, std::move(prepared));
  const Result<void> synced = co_await filesystem.fsync(opened->handle, false);
  filesystem.release(opened->handle);
  if (written.ok() && synced.ok()) ++*written_count;
}

}  // namespace

Scale::Scale(std::uint32_t server_count) : cluster_(world_, two_on_each_host(server_count), 1, {}), ballast_(cluster_) {
  cluster_.start_all();
  SimProcess& machine = cluster_.new_client();
  filesystem_ = run(world_, mount_patiently(machine.env(), cluster_.mount_options(machine)));
  until_healthy();
}

void Scale::until_healthy() {
  for (const Time deadline = world_.now() + 120s; !cluster_.healthy(); world_.run_for(500ms))
    if (world_.now() > deadline) throw std::runtime_error("the cluster does not become whole: " + cluster_.describe());
}

double Scale::calls_for_each_file(std::size_t file_count) {
  const Time begun = world_.now();
  const std::uint64_t before = world_.network().delivered_count();
  files_.reserve(files_.size() + file_count);
  for (std::size_t i = 0; i < file_count; ++i) {
    const Result<protocol::Attributes> made = run(world_, ballast_.add(*filesystem_, kMeasuredFileSize));
    if (!made.ok()) throw std::runtime_error("a file cannot be written: " + made.error().message);
    files_.push_back(*made);
  }
  const auto messages = static_cast<double>(world_.network().delivered_count() - before);
  const double seconds = std::chrono::duration<double>(world_.now() - begun).count();
  const double idle = idle_messages_for_each_server_and_second() * cluster_.slot_count() * seconds;
  return (messages - idle) / 2 / static_cast<double>(file_count);
}

double Scale::idle_messages_for_each_server_and_second() {
  constexpr std::uint64_t kSeconds = 6;
  world_.run_for(6s);  // what was written is synced by then
  const std::uint64_t before = world_.network().delivered_count();
  world_.run_for(std::chrono::seconds(kSeconds));
  return ratio_of(world_.network().delivered_count() - before, kSeconds * cluster_.slot_count());
}

double Scale::share_stopped_by_one_server() {
  const HolderTable lists = cluster_.lists();
  std::vector<std::size_t> file_counts(cluster_.slot_count());
  for (const protocol::Attributes& file : files_) {
    std::set<Slot> slots;
    for (const Range range : all_ranges(file.layout))
      for (const Holder& holder : lists.find(range)->holders) slots.insert(holder.slot);
    for (const Slot slot : slots) ++file_counts[slot];
  }
  SimProcess& dead = cluster_.data(static_cast<Slot>(std::ranges::max_element(file_counts) - file_counts.begin()));
  dead.kill();
  std::size_t written = 0;
  Scope scope;
  for (const protocol::Attributes& file : files_) scope.spawn(overwrite(*filesystem_, file, &written));
  world_.run_for(3s);
  const std::size_t stopped = files_.size() - written;
  cluster_.start(dead);
  if (!world_.run_until([&] { return written == files_.size(); }, 60s))
    throw std::runtime_error("writes do not go on when the dataserver is back");
  return ratio_of(stopped, files_.size());
}

Scale::Damage Scale::damage_by_pairs() {
  const HolderTable lists = cluster_.lists();
  std::map<std::pair<Slot, Slot>, std::set<InodeNumber>> damaged;
  for (const protocol::Attributes& file : files_)
    for (const Range range : all_ranges(file.layout)) {
      const std::vector<Slot> slots = lists.find(range)->slots();
      damaged[std::minmax(slots.at(0), slots.at(1))].insert(file.inode);
    }
  std::size_t sum = 0;
  std::size_t most = 0;
  for (const auto& [pair, inodes] : damaged) {
    sum += inodes.size();
    most = std::max(most, inodes.size());
  }
  const std::uint64_t pairs = std::uint64_t{cluster_.slot_count()} * (cluster_.slot_count() - 1) / 2;
  return {ratio_of(damaged.size(), pairs), ratio_of(sum, pairs * files_.size()), ratio_of(most, files_.size())};
}

Scale::Moved Scale::moved_when_one_joins() {
  constexpr auto kCalmFor = 25s;
  until_healthy();
  const Placement before = cluster_.placement();
  Operator human(cluster_);
  human.add({{cluster_.next_host(), kMeasuredDiskSize}});
  Moved moved{.even_share = before.used() / cluster_.slot_count()};
  std::set<std::pair<Range, std::uint64_t>> counted;  // with the number of the list by which a holder came in
  const Time deadline = world_.now() + 30min;
  for (Time last = world_.now(); world_.now() < last + kCalmFor; world_.run_for(1s)) {
    if (world_.now() > deadline) throw std::runtime_error("the moves do not end");
    const HolderTable lists = cluster_.lists();
    for (const auto& [range, list] : lists.lists())
      for (const Holder& holder : list.holders) {
        if (holder.since <= before.lists.newest() || !counted.emplace(range, holder.since).second) continue;
        moved.bytes += before.bytes_of(range);
        last = world_.now();
      }
  }
  until_healthy();
  return moved;
}

}  // namespace mendfs::sim

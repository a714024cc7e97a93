#include "tests/sim/seeds/ballast.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "env/future.h"

namespace mendfs::sim {
namespace {

constexpr auto kWritesWorkWithin = 60s;
/// The metaserver hears of free space once a second, and disks of a real size take far longer than that to fill.
constexpr auto kFillingTakes = 10s;
constexpr std::uint64_t kFilesInFullCluster = 128;
constexpr std::uint64_t kBallastSizeMax = 64 << 10;

Buffer content_of(InodeNumber inode, std::uint32_t size) {
  SimRandom random(inode);
  Buffer content = Buffer::allocate(size);
  std::byte* bytes = content.writable().data();
  for (std::size_t i = 0; i < size; i += 8) {
    const std::uint64_t word = random.next();
    std::memcpy(bytes + i, &word, std::min<std::size_t>(8, size - i));
  }
  return content;
}

Task<Result<void>> write_synced(client::Filesystem& filesystem, client::HandleId handle, Buffer content) {
  client::PreparedWrite prepared = client::prepare_write(0, std::move(content), client::block_size_of(handle));
  MENDFS_CO_TRY_VOID(co_await filesystem.write(handle, std::move(prepared)));
  co_return co_await filesystem.fsync(handle, false);
}

Task<Result<void>> remove_named(client::Filesystem& filesystem, std::string name) {
  protocol::RemoveRequest removal;
  removal.parent = kRootInode;
  removal.name = std::move(name);
  co_return co_await filesystem.remove(std::move(removal));
}

/// Counts what is live in the stores beside the blocks. The simulation shrinks the disks, but not these records.
std::uint64_t bytes_of_records(Cluster& cluster) {
  std::uint64_t sum = 0;
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (cluster.is_retired(slot) || cluster.store(slot) == nullptr) continue;
    const Result<store::StoreSpace> space = cluster.store(slot)->space();
    if (space.ok()) sum += space->live_bytes - space->run_bytes;
  }
  return sum;
}

/// specification/restore.md: an automatic metadata backup "takes 300 to 800 bytes for each file". That is no room for
/// blocks.
std::uint64_t capacity_for_blocks(Cluster& cluster, std::uint32_t copy_count) {
  Placement placement = cluster.placement();
  for (auto& [slot, disk] : placement.disks)
    for (const std::string& name : cluster.data(slot).disk().file_names())
      if (name.starts_with("metadata/")) disk.room -= std::min(disk.room, cluster.data(slot).disk().written_size(name));
  return placement.capacity(copy_count);
}

/// Whether a quarter of the disks have room for such a file, with the hashes and records of its blocks. A file is
/// placed before its size is known, so the few attempts of a minute may miss the last disks that could take it.
bool has_room_for(Cluster& cluster, std::uint64_t size) {
  const Placement placement = cluster.placement();
  // specification/placement.md: df "counts the last 32nd of each disk only as far as any one new file can reach it".
  const auto has_room = [&](const auto& disk) { return disk.second.free >= size + size / 4 + disk.second.room / 32; };
  return 4 * static_cast<std::size_t>(std::ranges::count_if(placement.disks, has_room)) >= placement.disks.size();
}

}  // namespace

Task<Result<protocol::Attributes>> Ballast::add(client::Filesystem& filesystem, std::uint32_t size) {
  const std::string name = fmt::format("ballast-{}", names_++);
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = name;
  request.mode = S_IFREG | 0644;
  request.uid = request.gid = first_uid_ + static_cast<std::uint32_t>(names_ % user_count_);
  client::OpenFlags flags;
  flags.write = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem.create(std::move(request), flags));
  const InodeNumber inode = opened.attributes.inode;
  const Result<void> written = co_await write_synced(filesystem, opened.handle, content_of(inode, size));
  filesystem.release(opened.handle);
  if (written.ok()) {
    files_.push_back({name, inode, size});
    co_return opened.attributes;
  }
  MENDFS_CO_TRY_VOID(co_await remove_named(filesystem, name));
  co_return written.error();
}

Task<std::string> Ballast::fill(Loop& loop, client::Filesystem& filesystem, std::uint32_t copy_count,
                                std::uint64_t percent, std::size_t count_max, Journal* excuses) {
  const std::uint64_t capacity = cluster_.placement().capacity(copy_count);
  std::uint64_t size = std::min(kBallastSizeMax, capacity / copy_count / kFilesInFullCluster);
  bool is_small = false;
  Time worked = loop.now();
  for (std::size_t added = 0; added < count_max;) {
    const std::uint64_t wanted = capacity_for_blocks(cluster_, copy_count) * percent;
    if (cluster_.placement().used() * 100 >= wanted) break;
    const Result<protocol::Attributes> made = co_await add(filesystem, static_cast<std::uint32_t>(size));
    if (made.ok()) {
      ++added;
      worked = loop.now();
    } else if (made.code() != ErrorCode::NoSpace || loop.now() > worked + kWritesWorkWithin) {
      // specification/placement.md: "Each dataserver keeps a record of each truncated or deleted file, and of each
      // layer".
      const bool is_full = made.code() == ErrorCode::NoSpace &&
                           (cluster_.placement().used() + bytes_of_records(cluster_)) * 100 >= wanted;
      if (excuses != nullptr && excuses->excuse(is_full, "records of files and layers have filled the disks")) break;
      // A file can be a tenth of such a small disk. If few have room for one, smaller files must still fit.
      if (made.code() == ErrorCode::NoSpace && !has_room_for(cluster_, size) && !std::exchange(is_small, true)) {
        size /= 4;
        worked = loop.now();
        continue;
      }
      co_return fmt::format("writes fail although only {} of {} bytes are used: {}; {}", cluster_.placement().used(),
                            capacity, made.error().message, cluster_.describe());
    }
    co_await sleep_for(loop, made.ok() ? Duration(kFillingTakes) / std::int64_t{kFilesInFullCluster} : Duration(1s));
  }
  co_return std::string();
}

Task<std::string> Ballast::make_room(client::Filesystem& filesystem, std::uint32_t copy_count, std::uint64_t percent) {
  const Placement placement = cluster_.placement();
  std::uint64_t wanted = placement.capacity(copy_count) * percent / 100;
  // The status says how much a drain lacks. It rounds up to a MiB, which may be all that these disks hold.
  const std::uint64_t missing = std::min(cluster_.drain_space_missing(), placement.used() / 4);
  wanted = std::min(wanted, placement.used() - missing);
  for (std::uint64_t freed = 0; placement.used() > wanted + freed && !files_.empty(); files_.pop_back()) {
    const Result<void> removed = co_await remove_named(filesystem, files_.back().name);
    if (!removed.ok()) co_return "a file cannot be removed: " + removed.error().message;
    freed += std::uint64_t{files_.back().size} * copy_count;
  }
  co_return std::string();
}

Task<std::string> Ballast::check(client::Filesystem& filesystem, Journal* excuses) const {
  for (const File& file : files_) {
    const Time begun = cluster_.world().now();
    const Result<client::Opened> opened = co_await filesystem.open(file.inode, client::OpenFlags());
    if (!opened.ok()) co_return fmt::format("the synced file {}: {}", file.inode, opened.error().message);
    const Result<Buffer> bytes = co_await filesystem.read(opened->handle, 0, file.size + 1);
    filesystem.release(opened->handle);
    if (excuses != nullptr && excuses->excuse_away_copy(bytes.code(), ranges_of(opened->attributes.layout), begun))
      continue;
    if (!bytes.ok()) co_return fmt::format("the synced file {}: {}", file.inode, bytes.error().message);
    if (text_of(bytes->view()) != text_of(content_of(file.inode, file.size).view()))
      co_return fmt::format("the synced file {} has other bytes than were written", file.inode);
  }
  co_return std::string();
}

bool Ballast::may_have(const std::string& path, const std::string& bytes) const {
  const auto file = std::ranges::find(files_, path.substr(1), &File::name);
  return file == files_.end() || text_of(content_of(file->inode, file->size).view()) == bytes;
}

std::set<InodeNumber> Ballast::inodes() const {
  std::set<InodeNumber> inodes;
  for (const File& file : files_) inodes.insert(file.inode);
  return inodes;
}

}  // namespace mendfs::sim

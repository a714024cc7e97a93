#include "tests/sim/world/sim_disk.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "block/checksum.h"
#include "env/future.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kSectorSize = 512;
constexpr std::uint64_t kFileEnd = 1ULL << 62;  // no file is as long

std::string parent_of(const std::string& name) {
  const std::size_t slash = name.rfind('/');
  return slash == std::string::npos ? "" : name.substr(0, slash);
}

Error not_found(const std::string& name) { return Error{ErrorCode::NotFound, name + " does not exist"}; }

Error unreadable(const std::string& name) { return Error{ErrorCode::Io, "read " + name + ": Input/output error"}; }

std::string random_boot_id(SimRandom& random) {
  const std::uint64_t a = random.next();
  const std::uint64_t b = random.next();
  return fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", a >> 32, (a >> 16) & 0xffff, a & 0xffff, b >> 48,
                     b & 0xffff'ffff'ffff);
}

}  // namespace

/// An open file. The tasks it gives out hold the file itself, so that they may outlive it.
class SimFile : public File {
 public:
  SimFile(SimDisk& disk, std::string name, std::shared_ptr<FileNode> node)
      : disk_(disk), name_(std::move(name)), node_(std::move(node)) {}

  Result<void> write(std::uint64_t offset, std::span<const ByteView> pieces) override {
    if (auto error = disk_.fault(DiskOperation::Write, name_)) return *error;
    std::uint64_t end = offset;
    for (const ByteView piece : pieces) end += piece.size();
    if (disk_.recording_) disk_.note(fmt::format("write {} {}+{}", name_, offset, end - offset));
    const Result<void> fits = check_space(offset, end);
    // A full disk takes the pages for which there is space.
    if (!fits) end = std::max(offset, last_to_fit(offset));
    if (!node_->can_write(offset, end)) return unreadable(name_);
    for (const ByteView whole : pieces) {
      const ByteView piece = whole.first(std::min<std::size_t>(whole.size(), end - offset));
      disk_.scheduler_.record(checksum64(piece));
      node_->current.write(offset, piece, node_->dirty);
      offset += piece.size();
    }
    for (const std::uint64_t page : node_->dirty) node_->doomed.erase(page);
    return fits;
  }

  Task<Result<Buffer>> read(std::uint64_t offset, std::size_t size, Reading) override {
    return read_later(disk_, name_, node_, offset, size);
  }

  Result<Buffer> read_now(std::uint64_t offset, std::size_t size) override {
    disk_.serve_blocking();
    if (auto error = disk_.fault(DiskOperation::Read, name_)) return *error;
    if (!node_->can_read(offset, size)) return unreadable(name_);
    return node_->current.read(offset, size);
  }

  Task<Result<void>> sync() override { return sync_later(disk_, name_, node_); }

  Result<void> sync_now() override {
    disk_.serve_blocking();
    disk_.note("sync " + name_);
    const Snapshot snapshot = take_snapshot(*node_);
    if (auto error = disk_.fault(DiskOperation::Sync, name_)) {
      doom(*node_, snapshot);
      return *error;
    }
    settle(*node_, snapshot);
    return {};
  }

  Result<std::uint64_t> size() override { return node_->current.size(); }

  Result<void> truncate(std::uint64_t size) override {
    if (auto error = disk_.fault(DiskOperation::Truncate, name_)) return *error;
    disk_.note(fmt::format("truncate {} {}", name_, size));
    if (!node_->can_write(size, kFileEnd)) return unreadable(name_);
    node_->current.truncate(size, node_->dirty);
    node_->reserved = std::min(node_->reserved, size);
    return {};
  }

  Result<void> preallocate(std::uint64_t size) override {
    if (auto error = disk_.fault(DiskOperation::Preallocate, name_)) return *error;
    disk_.note(fmt::format("preallocate {} {}", name_, size));
    if (Result<void> fits = check_space(node_->current.size(), size); !fits) return fits;
    node_->reserved = std::max(node_->reserved, size);
    node_->current.set_size(std::max(node_->current.size(), size));
    return {};
  }

  void start_writeback() override {}

 private:
  /// What a sync writes: the file as it was when the sync began.
  struct Snapshot {
    std::vector<std::pair<std::uint64_t, Pages::PagePointer>> pages;
    std::uint64_t size = 0;
  };

  static Snapshot take_snapshot(const FileNode& node) {
    Snapshot snapshot{{}, node.current.size()};
    for (const std::uint64_t index : node.dirty) snapshot.pages.emplace_back(index, node.current.page(index));
    return snapshot;
  }
  static void settle(FileNode& node, const Snapshot& snapshot) {
    for (const auto& [index, page] : snapshot.pages) {
      node.durable.set_page(index, page);
      if (node.current.page(index) == page) node.dirty.erase(index);
    }
    node.durable.set_size(snapshot.size);
  }
  static void doom(FileNode& node, const Snapshot& snapshot) {
    for (const auto& [index, page] : snapshot.pages) {
      node.dirty.erase(index);
      node.doomed.insert(index);
    }
  }

  /// Up to where a write at `begin` needs no more space.
  std::uint64_t covered(std::uint64_t begin) const {
    return disk_.copy_on_write_ ? begin : std::max(node_->reserved, node_->current.size());
  }
  Result<void> check_space(std::uint64_t begin, std::uint64_t end) const {
    if (end <= covered(begin) || disk_.used() + (end - covered(begin)) <= disk_.capacity_) return {};
    return Error{ErrorCode::NoSpace, name_ + ": no space left on device"};
  }
  std::uint64_t last_to_fit(std::uint64_t begin) const {
    const std::uint64_t left = disk_.capacity_ - std::min(disk_.capacity_, disk_.used());
    return (covered(begin) + left) / Pages::kPageSize * Pages::kPageSize;
  }

  static Task<Result<Buffer>> read_later(SimDisk& disk, std::string name, std::shared_ptr<FileNode> node,
                                         std::uint64_t offset, std::size_t size) {
    if (disk.recording_) disk.note(fmt::format("read {} {}+{}", name, offset, size));
    co_await sleep_for(disk.loop_, disk.draw_latency());
    if (auto error = disk.fault(DiskOperation::Read, name)) co_return *error;
    if (!node->can_read(offset, size)) co_return unreadable(name);
    co_return node->current.read(offset, size);
  }

  static Task<Result<void>> sync_later(SimDisk& disk, std::string name, std::shared_ptr<FileNode> node) {
    disk.note("sync " + name);
    const Snapshot snapshot = take_snapshot(*node);
    co_await sleep_for(disk.loop_, disk.draw_latency());
    if (auto error = disk.fault(DiskOperation::Sync, name)) {
      doom(*node, snapshot);
      co_return *error;
    }
    settle(*node, snapshot);
    co_return Result<void>{};
  }

  SimDisk& disk_;
  std::string name_;
  std::shared_ptr<FileNode> node_;
};

SimDisk::SimDisk(SimLoop& loop, Scheduler& scheduler, std::uint64_t seed)
    : loop_(loop), scheduler_(scheduler), id_(seed), random_(seed), latency_min_(20us), latency_max_(2ms) {
  boot_id_ = random_boot_id(random_);
}

void SimDisk::set_latency(Duration least, Duration most, Serving serving) {
  latency_min_ = least;
  latency_max_ = most;
  serving_ = serving;
}

Duration SimDisk::draw_latency() {
  const Time now = scheduler_.now();
  const Time begin = serving_ == Serving::InTurn ? std::max(now, idle_at_) : now;
  const Time end = begin + Duration(random_.between(static_cast<std::uint64_t>(latency_min_.count()),
                                                    static_cast<std::uint64_t>(latency_max_.count())));
  idle_at_ = std::max(idle_at_, end);
  return end - now;
}

void SimDisk::serve_blocking() {
  if (serving_ == Serving::InTurn && scheduler_.running() == &loop_) loop_.hold_for(draw_latency());
}

std::optional<Error> SimDisk::fault(DiskOperation operation, const std::string& name) const {
  if (!fault_) return std::nullopt;
  return fault_(operation, name);
}

void SimDisk::note(const std::string& operation) {
  if (recording_) operations_.push_back(operation);
}

std::uint64_t SimDisk::used() const {
  std::uint64_t sum = held_;
  for (const auto& [name, node] : files_) sum += std::max(node->reserved, node->current.size());
  return sum;
}

Result<std::unique_ptr<File>> SimDisk::open(const std::string& name, OpenMode mode) {
  if (auto error = fault(DiskOperation::Open, name)) return *error;
  const auto found = files_.find(name);
  if (found != files_.end()) {
    if (mode == OpenMode::CreateNew) return Error{ErrorCode::Exists, name + " exists"};
    return std::unique_ptr<File>(new SimFile(*this, name, found->second));
  }
  if (mode == OpenMode::Existing) return not_found(name);
  if (const std::string parent = parent_of(name); !parent.empty() && !directories_.contains(parent))
    return not_found(parent);
  note("create " + name);
  const auto node = std::make_shared<FileNode>();
  files_.emplace(name, node);
  changes_.push_back({name, node, std::nullopt});
  return std::unique_ptr<File>(new SimFile(*this, name, node));
}

Task<Result<void>> SimDisk::remove(const std::string& name) {
  return [](SimDisk* disk, std::string removed) -> Task<Result<void>> {
    MENDFS_CO_TRY_VOID(disk->remove_now(removed));
    co_await sleep_for(disk->loop_, disk->draw_latency());
    co_return Result<void>{};
  }(this, name);
}

Result<void> SimDisk::remove_now(const std::string& name) {
  if (auto error = fault(DiskOperation::Remove, name)) return *error;
  if (files_.erase(name) == 0) return not_found(name);
  note("remove " + name);
  changes_.push_back({name, nullptr, std::nullopt});
  return {};
}

Result<void> SimDisk::rename(const std::string& from, const std::string& to) {
  if (auto error = fault(DiskOperation::Rename, from)) return *error;
  const auto found = files_.find(from);
  if (found == files_.end()) return not_found(from);
  note("rename " + from + " " + to);
  const NodePointer node = found->second;
  files_.erase(found);
  files_[to] = node;
  changes_.push_back({to, node, from});
  return {};
}

Result<std::vector<DirectoryEntry>> SimDisk::list(const std::string& directory) {
  if (!directory.empty() && !directories_.contains(directory)) return not_found(directory);
  const std::string prefix = directory.empty() ? "" : directory + "/";
  std::map<std::string, DirectoryEntry> entries;
  for (const auto& [name, node] : files_)
    if (parent_of(name) == directory)
      entries.emplace(name, DirectoryEntry{name.substr(prefix.size()), false, node->current.size()});
  for (const std::string& name : directories_)
    if (parent_of(name) == directory) entries.emplace(name, DirectoryEntry{name.substr(prefix.size()), true, 0});
  std::vector<DirectoryEntry> answer;
  for (auto& [name, entry] : entries) answer.push_back(std::move(entry));
  return answer;
}

Result<void> SimDisk::make_directory(const std::string& name) {
  if (!directories_.insert(name).second) return {};
  note("mkdir " + name);
  changes_.push_back({name, nullptr, std::nullopt, true});
  return {};
}

Task<Result<void>> SimDisk::sync_directory(const std::string& directory) {
  return [](SimDisk* disk, std::string synced) -> Task<Result<void>> {
    const auto is_here = [&synced](const Change& change) { return parent_of(change.name) == synced; };
    disk->note("sync_directory " + (synced.empty() ? "." : synced));
    std::vector<Change>& changes = disk->changes_;
    const std::size_t count = changes.size();
    co_await sleep_for(disk->loop_, disk->draw_latency());
    if (auto error = disk->fault(DiskOperation::SyncDirectory, synced)) co_return *error;
    const std::size_t covered = std::min(count, changes.size());
    for (std::size_t i = 0; i < covered; ++i)
      if (is_here(changes[i])) disk->apply(changes[i]);
    const auto end = changes.begin() + static_cast<std::ptrdiff_t>(covered);
    changes.erase(std::remove_if(changes.begin(), end, is_here), end);
    co_return Result<void>{};
  }(this, directory);
}

void SimDisk::apply(const Change& change) {
  if (change.directory) {
    durable_directories_.insert(change.name);
    return;
  }
  if (change.from) durable_files_.erase(*change.from);
  if (change.node) {
    durable_files_[change.name] = change.node;
  } else {
    durable_files_.erase(change.name);
  }
}

Result<DiskSpace> SimDisk::space() {
  const std::uint64_t taken = used();
  return DiskSpace{.total_bytes = capacity_, .free_bytes = capacity_ > taken ? capacity_ - taken : 0, .id = id_};
}

Result<std::unique_ptr<HeldSpace>> SimDisk::hold(std::uint64_t size) {
  if (used() + size > capacity_) return Error{ErrorCode::NoSpace, "no space left on device"};
  return std::unique_ptr<HeldSpace>(std::make_unique<SimHeldSpace>(held_, size));
}

void SimDisk::settle_after_power_cut(FileNode& node, SimRandom& random, std::uint64_t mode) {
  // Mode 0: nothing that was not synced is left; 1: all of it; otherwise sector by sector.
  const auto survives = [&] { return mode == 1 || (mode != 0 && random.one_in(2)); };
  node.dirty.insert(node.doomed.begin(), node.doomed.end());
  for (const std::uint64_t index : node.dirty) {
    const Pages::PagePointer before = node.durable.page(index);
    const Pages::PagePointer after = node.current.page(index);
    auto mixed = std::make_shared<Pages::Page>(before ? *before : Pages::Page{});
    for (std::size_t sector = 0; sector < Pages::kPageSize; sector += kSectorSize) {
      if (!survives()) continue;
      const Pages::Page zeros{};
      const Pages::Page& source = after ? *after : zeros;
      std::copy_n(source.begin() + sector, kSectorSize, mixed->begin() + sector);
    }
    node.durable.set_page(index, mixed);
  }
  const std::uint64_t old_size = node.durable.size();
  const std::uint64_t new_size = node.current.size();
  std::uint64_t size = survives() ? new_size : old_size;
  if (mode > 1 && new_size > old_size && random.one_in(2))
    size = std::min(new_size, old_size + random.below(new_size - old_size + 1) / kSectorSize * kSectorSize);
  std::set<std::uint64_t> touched;
  node.durable.truncate(size, touched);
  node.current = node.durable;
  node.reserved = std::min(node.reserved, size);
  node.dirty.clear();
  node.doomed.clear();
}

/// A filesystem uses freed space again only once its journal has the removal or the truncate. So a power cut never
/// brings back more than the disk holds.
void SimDisk::commit_if_space_is_reused() {
  std::set<const FileNode*> present;  // asked for membership only
  for (const auto& [name, node] : files_) present.insert(node.get());
  std::uint64_t freed = 0;
  for (const auto& [name, node] : durable_files_) {
    const std::uint64_t size = node->current.size();
    freed += std::max(node->durable.size(), size) - (present.contains(node.get()) ? size : 0);
  }
  if (freed == 0 || used() + freed <= capacity_) return;
  for (const Change& change : std::exchange(changes_, {})) apply(change);
  std::set<std::uint64_t> touched;
  for (const auto& [name, node] : files_)
    if (node->current.size() < node->durable.size()) node->durable.truncate(node->current.size(), touched);
}

void SimDisk::power_cut() {
  commit_if_space_is_reused();
  const std::uint64_t mode = random_.below(4);
  for (const Change& change : changes_)
    if (mode == 1 || (mode != 0 && random_.one_in(2))) apply(change);
  changes_.clear();
  std::erase_if(durable_files_, [&](const auto& file) {
    const std::string parent = parent_of(file.first);
    return !parent.empty() && !durable_directories_.contains(parent);
  });
  files_ = durable_files_;
  directories_ = durable_directories_;
  std::set<const FileNode*> settled;  // asked for membership only
  for (const auto& [name, node] : files_)
    if (settled.insert(node.get()).second) settle_after_power_cut(*node, random_, mode);
  boot_id_ = random_boot_id(random_);
}

void SimDisk::wipe() {
  files_.clear();
  durable_files_.clear();
  directories_.clear();
  durable_directories_.clear();
  changes_.clear();
}

SimDisk::Copy SimDisk::copy() const {
  Copy copy{.files = {}, .directories = directories_};
  for (const auto& [name, node] : files_) {
    FileNode& file = copy.files[name];
    file.current = file.durable = node->current;
    file.reserved = node->reserved;
  }
  return copy;
}

void SimDisk::put_back(const Copy& copy) {
  wipe();
  for (const auto& [name, file] : copy.files) files_[name] = std::make_shared<FileNode>(file);
  durable_files_ = files_;
  directories_ = durable_directories_ = copy.directories;
}

void SimDisk::put(const std::string& name, std::string_view content) {
  const auto node = std::make_shared<FileNode>();
  std::set<std::uint64_t> touched;
  node->current.write(0, bytes_of(content), touched);
  node->durable = node->current;
  files_[name] = node;
  durable_files_[name] = node;
  if (const std::string parent = parent_of(name); !parent.empty()) {
    directories_.insert(parent);
    durable_directories_.insert(parent);
  }
}

}  // namespace mendfs::sim

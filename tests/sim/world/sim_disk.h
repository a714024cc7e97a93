// A disk in memory that forgets what real ones forget.
//
// Everything written is there at once and survives a kill. A power cut keeps what was synced; of the rest each 512-byte
// sector and each directory change survives or not as the seed decides, which covers lost, torn and reordered writes.
// The disk belongs to the machine: it outlives the program, and open files of a dead program do no harm.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/disk.h"
#include "tests/sim/world/random.h"
#include "tests/sim/world/scheduler.h"

namespace mendfs::sim {

/// What a test may make fail.
enum class DiskOperation { Open, Write, Read, Sync, Truncate, Preallocate, Remove, Rename, SyncDirectory };

/// How a disk takes its time. `InTurn` is a hard disk with a cold cache: requests wait for each other, and calls that
/// block hold the loop of their process.
enum class Serving { SideBySide, InTurn };

/// A file's bytes, in pages, so that big preallocated files cost nothing; pages never change once shared.
class Pages {
 public:
  static constexpr std::size_t kPageSize = 4096;
  using Page = std::array<std::byte, kPageSize>;
  using PagePointer = std::shared_ptr<const Page>;

  std::uint64_t size() const { return size_; }
  /// End of the last page that was ever written.
  std::uint64_t written_size() const { return pages_.empty() ? 0 : (pages_.rbegin()->first + 1) * kPageSize; }
  void set_size(std::uint64_t size) { size_ = size; }
  /// Nothing: zeros.
  PagePointer page(std::uint64_t index) const;
  void set_page(std::uint64_t index, PagePointer page);
  /// The indices of the pages touched.
  void write(std::uint64_t offset, ByteView bytes, std::set<std::uint64_t>& touched);
  void truncate(std::uint64_t size, std::set<std::uint64_t>& touched);
  Buffer read(std::uint64_t offset, std::size_t size) const;

 private:
  std::map<std::uint64_t, PagePointer> pages_;
  std::uint64_t size_ = 0;
};

/// A file as the disk knows it: as written, and as a power cut would surely leave it.
struct FileNode {
  Pages current;
  Pages durable;
  std::set<std::uint64_t> dirty;       // pages that differ and that a sync will write
  std::set<std::uint64_t> doomed;      // pages whose sync failed: no later sync writes them
  std::uint64_t reserved = 0;          // preallocated bytes
  std::set<std::uint64_t> unreadable;  // pages the device cannot read, until they are written anew

  bool can_read(std::uint64_t offset, std::size_t size) const;
  /// Readies what a write of [begin, end) covers. False: it would have to read the rest of a page that it cannot.
  bool can_write(std::uint64_t begin, std::uint64_t end);
};

/// A part of what is held of a disk.
class SimHeldSpace : public HeldSpace {
 public:
  SimHeldSpace(std::uint64_t& held, std::uint64_t size) : held_(held), size_(size) { held_ += size_; }
  SimHeldSpace(const SimHeldSpace&) = delete;
  ~SimHeldSpace() override { held_ -= size_; }
  void shrink(std::uint64_t size) override {
    held_ -= size_ - size;
    size_ = size;
  }

 private:
  std::uint64_t& held_;
  std::uint64_t size_;
};

class SimDisk : public Disk {
 public:
  /// Answers an error where an operation is to fail. `name` is the file's or directory's name at open.
  using Fault = std::function<std::optional<Error>(DiskOperation operation, const std::string& name)>;

  SimDisk(SimLoop& loop, Scheduler& scheduler, std::uint64_t seed);

  Result<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  Task<Result<void>> remove(const std::string& name) override;
  Result<void> remove_now(const std::string& name) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<std::vector<DirectoryEntry>> list(const std::string& directory) override;
  Result<void> make_directory(const std::string& name) override;
  Task<Result<void>> sync_directory(const std::string& directory) override;
  Result<DiskSpace> space() override;
  Result<std::unique_ptr<HeldSpace>> hold(std::uint64_t size) override;
  std::string boot_id() override { return boot_id_; }
  /// From now on nobody can say whether un-synced bytes were kept.
  void forget_boot_id() { boot_id_.clear(); }
  /// It claims to be the same device as the other one.
  void take_id_of(const SimDisk& other) { id_ = other.id_; }

  void set_fault(Fault fault) { fault_ = std::move(fault); }
  void set_capacity(std::uint64_t bytes) { capacity_ = bytes; }
  /// As btrfs and ZFS are: each write wants free space, whatever was reserved for it or lies there.
  void set_copy_on_write(bool on) { copy_on_write_ = on; }
  std::uint64_t capacity() const { return capacity_; }
  void set_latency(Duration least, Duration most, Serving serving = Serving::SideBySide);
  /// When all requests so far have ended.
  Time idle_at() const { return idle_at_; }
  /// The program makes a request and waits for it on its loop. A test that looks from outside takes no time.
  void serve_blocking();

  /// Requires: the program is dead.
  void power_cut();
  /// An emptied directory; requires: the program is dead.
  void wipe();
  /// All that was written, synced or not. put_back() requires: the program is dead.
  struct Copy {
    std::map<std::string, FileNode> files;
    std::set<std::string> directories;
  };
  Copy copy() const;
  void put_back(const Copy& copy);

  /// Flips one bit of a file on the platter. False if there is no such byte.
  bool flip_bit(const std::string& name, std::uint64_t offset, unsigned bit);
  /// The page with this byte of a file fails to be read from now on, whoever opens the file. Requires: it exists.
  void make_unreadable(const std::string& name, std::uint64_t offset);
  std::vector<std::string> file_names() const;
  /// Where the written part ends, to a page: what was only preallocated does not count.
  std::uint64_t written_size(const std::string& name) const;
  std::optional<std::string> content(const std::string& name) const;
  /// Replaces or makes a file, durably: for tests that prepare a disk.
  void put(const std::string& name, std::string_view content);

  /// One operation a line ("write log/1 0+4096", "sync log/1"), for golden tests; empty text when not asked for.
  void record_operations(bool on) { recording_ = on; }
  std::vector<std::string> take_operations() { return std::exchange(operations_, {}); }

 private:
  friend class SimFile;
  using NodePointer = std::shared_ptr<FileNode>;
  struct Change {  // of a directory, not yet durable
    std::string name;
    NodePointer node;                 // nothing: the name goes
    std::optional<std::string> from;  // a rename: this name goes with it
    bool directory = false;
  };

  std::optional<Error> fault(DiskOperation operation, const std::string& name) const;
  void note(const std::string& operation);
  Duration draw_latency();
  std::uint64_t used() const;
  void apply(const Change& change);
  static void settle_after_power_cut(FileNode& node, SimRandom& random, std::uint64_t mode);
  void commit_if_space_is_reused();

  SimLoop& loop_;
  Scheduler& scheduler_;
  std::uint64_t id_;
  SimRandom random_;
  std::map<std::string, NodePointer> files_;
  std::map<std::string, NodePointer> durable_files_;
  std::set<std::string> directories_;
  std::set<std::string> durable_directories_;
  std::vector<Change> changes_;
  Fault fault_;
  std::uint64_t capacity_ = 1ULL << 40;
  bool copy_on_write_ = false;
  std::uint64_t held_ = 0;
  Duration latency_min_;
  Duration latency_max_;
  Serving serving_ = Serving::SideBySide;
  Time idle_at_{};
  std::string boot_id_;
  bool recording_ = false;
  std::vector<std::string> operations_;
};

}  // namespace mendfs::sim

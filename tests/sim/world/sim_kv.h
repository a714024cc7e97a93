// An ordered map that comes back from a crash as a prefix of what was applied to it: the last finished checkpoint, and
// of what one that had begun would have covered, as much as the seed decides. Nothing else is ever flushed (env/kv.h).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/kv.h"
#include "tests/sim/world/random.h"
#include "tests/sim/world/scheduler.h"

namespace mendfs::sim {

/// One store as the machine keeps it; it outlives the program that opened it.
struct KvStore {
  std::map<std::string, std::string, std::less<>> current;
  std::map<std::string, std::string, std::less<>> durable;
  std::vector<KvBatch> since;  // applied to `current`, not yet in `durable`
  std::size_t flushing = 0;    // the first of these: a checkpoint that covers them has begun
  std::size_t unflushed_size = 0;
  std::optional<Error> failure;  // of every call
  bool open = false;
  std::set<std::string, std::less<>> cold;  // keys that nobody has read or written since the store was opened
  std::uint64_t blocking_reads = 0;
  std::uint64_t loads = 0;
  std::size_t views = 0;
};

class SimKvFactory : public KvFactory {
 public:
  /// A scan calls `read_page` each time that it has passed so many entries. Shorter ones count as cached.
  static constexpr std::size_t kEntriesOfPage = 64;
  SimKvFactory(
      SimLoop& loop, std::uint64_t seed, std::function<void()> read_page = [] {})
      : loop_(loop), random_(seed), read_page_(std::move(read_page)) {}

  Result<std::unique_ptr<Kv>> open(const std::string& name) override;
  Result<void> destroy(const std::string& name) override;
  Result<void> replace(const std::string& from, const std::string& to) override;

  /// Every call on this store fails from now on, until it is destroyed.
  void corrupt(const std::string& name, ErrorCode how = ErrorCode::Corruption);
  /// Whether checkpoints find space: without it they are refused, and everything stays in memory.
  void set_full(bool full) { *is_full_ = full; }
  /// Asked before each step of destroy() and replace() on the disk. True: the call fails there, as if the process died.
  void set_interruption(std::function<bool()> is_interrupted) { is_interrupted_ = std::move(is_interrupted); }
  std::vector<std::string> names() const;
  /// Calls of Kv::load() on all stores so far.
  std::uint64_t loads() const;
  /// Entries that get() and scan() had to read from the disk so far.
  std::uint64_t blocking_reads() const;
  /// Those that are open: a real store keeps what is overwritten as long as there is one.
  std::size_t views() const;
  /// Requires: the program is dead.
  void wipe() { stores_.clear(); }
  /// So does put_back().
  using Copy = std::map<std::string, KvStore>;
  Copy copy() const;
  void put_back(const Copy& copy);

 private:
  SimLoop& loop_;
  SimRandom random_;
  std::function<void()> read_page_;
  std::map<std::string, std::shared_ptr<KvStore>> stores_;
  std::function<bool()> is_interrupted_;
  std::shared_ptr<bool> is_full_ = std::make_shared<bool>(false);
};

}  // namespace mendfs::sim

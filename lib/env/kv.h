// An ordered map of byte strings on disk, in a few calls. lib/kv/disk_kv.h chooses the real one; a map with crashes
// is in tests/sim/world.
//
// It is state up to some moment of a log that its owner keeps: after a kill or a power cut it comes back as exactly
// what it was after some batch (a prefix), at least the one of the last finished checkpoint(). So each batch carries
// the owner's position in that log under a key of its own, and the owner replays from there.
// A store that has lost a file is Corruption, never an empty store.
// The owner syncs its log up to now before it calls checkpoint(); nothing is flushed at any other time.
// Loop thread only. Calls are quick (microseconds to a few ms), but for what has to be read from the disk: load()
// brings it into memory without keeping the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "env/task.h"

namespace mendfs {

/// Puts and removals that happen together, in this order.
class KvBatch {
 public:
  struct Operation {
    std::string key;
    std::optional<std::string> value;  // nothing: remove
  };
  void put(std::string key, std::string value) { operations_.push_back({std::move(key), std::move(value)}); }
  void remove(std::string key) { operations_.push_back({std::move(key), std::nullopt}); }
  const std::vector<Operation>& operations() const { return operations_; }
  bool empty() const { return operations_.empty(); }
  void clear() { operations_.clear(); }

 private:
  std::vector<Operation> operations_;
};

/// A store as it was at one moment, whatever has been applied to it since. It ends before the store does.
class KvView {
 public:
  virtual ~KvView() = default;
  /// See Kv::scan().
  virtual Result<void> scan(std::string_view begin, std::string_view end,
                            const std::function<bool(std::string_view key, std::string_view value)>& visit) = 0;
};

/// What a copy has in common with its store.
enum class Sharing {
  Files,    // it takes a moment and little space, but damage in one of the two is in both
  Nothing,  // all is written anew, and checked. NoSpace: the store would be left too little
};

inline Error not_in_memory() { return {ErrorCode::Busy, "not in memory"}; }

/// Damage found in it (Corruption) makes every later call fail too: report it and stop, do not go on.
class Kv {
 public:
  virtual ~Kv() = default;
  virtual Result<std::optional<std::string>> get(std::string_view key) = 0;
  /// The entry with the greatest key <= `key` that is also >= `least`, if any.
  virtual Result<std::optional<std::pair<std::string, std::string>>> floor(std::string_view key,
                                                                           std::string_view least) = 0;
  /// Calls `visit` for each entry with begin <= key < end in order until it returns false. An empty `end` is no
  /// bound. `visit` does not call back into the store.
  virtual Result<void> scan(std::string_view begin, std::string_view end,
                            const std::function<bool(std::string_view key, std::string_view value)>& visit) = 0;
  virtual std::unique_ptr<KvView> view() = 0;
  /// Afterwards the first 256 entries with begin <= key < end are in memory, for a moment at least, and mostly their
  /// neighbours. Errors are left to the call that asks for them.
  virtual Task<void> load(std::string begin, std::string end) = 0;
  /// The same for get() of each of these keys.
  virtual Task<void> load_keys(std::vector<std::string> keys) = 0;
  /// While this is on, get() and scan() fail with Busy where they may have to read from the disk.
  virtual void set_memory_only(bool is_on) = 0;
  virtual Result<void> apply(const KvBatch& batch) = 0;
  /// A flush: everything applied before the call is on disk when it ends. One at a time. NoSpace: it stays in memory,
  /// and the next call tries again.
  virtual Task<Result<void>> checkpoint() = 0;
  /// Bytes applied since the last checkpoint() began, roughly: says when the next is due (32 MiB is a good moment).
  virtual std::size_t unflushed_size() const = 0;
  /// Makes the store `name` beside this one, as of the last checkpoint() that has ended, and keeps the loop free. The
  /// metaserver's checkpoints are such copies. A crash may leave a part of it under that name with a dot and more
  /// behind it. Requires: there is no store of that name.
  virtual Task<Result<void>> copy_to(std::string name, Sharing sharing) = 0;
};

class KvFactory {
 public:
  virtual ~KvFactory() = default;
  /// Opens the store in `name`, making it if missing. Corruption when it is damaged.
  virtual Result<std::unique_ptr<Kv>> open(const std::string& name) = 0;
  /// Deletes a store that is not open.
  virtual Result<void> destroy(const std::string& name) = 0;
  /// The store `from` takes the place of `to`, if there is one. A crash may leave `from` alone: then it can be done
  /// again. NotFound: there is no `from`. Neither is open.
  virtual Result<void> replace(const std::string& from, const std::string& to) = 0;
};

}  // namespace mendfs

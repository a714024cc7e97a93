// Who has how much in the trash, and where their entries are. It is in the leader's memory only, and only from the
// first shortage on. Entries are summed by pages of their ids, and a page is read again when it changes. So ten million
// entries take some megabytes. Loop thread only.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// An orphan never goes early: nobody has deleted it, and on a full disk it would be gone before anybody heard of it.
inline bool may_go_early(const TrashRecord& entry) { return entry.reason != protocol::TrashReason::Orphaned; }

/// Returns the bytes that count for one entry of this inode. Its names and entries have equal parts.
std::uint64_t weight_in_trash(const InodeRecord& file);

/// The weights of one owner's entries, summed by powers of two.
class TrashWeights {
 public:
  void add(std::uint64_t weight, std::uint64_t sum);
  void remove(std::uint64_t weight, std::uint64_t sum);
  std::uint64_t total() const { return total_; }
  /// Returns a weight such that all lighter entries together weigh at most `kept`. UINT64_MAX: all entries fit.
  std::uint64_t small_below(std::uint64_t kept) const;

 private:
  std::array<std::uint64_t, 65> sums_{};
  std::uint64_t total_ = 0;
};

class TrashShares {
 public:
  /// Sums up one owner's entries in a page.
  struct Stretch {
    std::uint64_t last_id = 0;
    std::uint64_t heaviest = 0;
  };
  /// What belongs to one owner, and may go early.
  struct Share {
    TrashWeights weights;
    std::uint64_t name_count = 0;
    std::map<std::uint64_t, Stretch> pages;

    /// Finds the first page with an entry above `after`. It skips pages whose entries weigh less than `weight_min`.
    std::optional<std::uint64_t> next_page(std::uint64_t after, std::uint64_t weight_min) const;
  };

  explicit TrashShares(Namespace& names) : names_(names) {}

  /// From the first call on, update() has work. Answers when that was.
  Time begin(Time now);
  /// Reads a few pages. Answers whether it has more to read.
  Task<Result<bool>> update(Time now);
  /// Whether the last update() has left nothing to read.
  bool is_current() const { return has_read_all_ && changed_pages_.empty(); }
  /// The key is the owner's uid.
  const std::map<std::uint32_t, Share>& owners() const { return owners_; }
  /// Brings the entries of a page and their inodes into memory, and keeps the loop free.
  Task<void> load_page(std::uint64_t page);
  /// Returns the entries of a page that are above `after`, of all owners.
  Result<std::vector<TrashRecord>> entries_in(std::uint64_t page, std::uint64_t after);
  /// Returns an ID above which files have grown since the last call, or nothing if none has.
  std::optional<std::uint64_t> take_grown() { return std::exchange(grown_after_, std::nullopt); }

 private:
  /// The entries of one owner in a page that have about one weight.
  struct Part {
    std::uint32_t uid = 0;
    std::uint32_t name_count = 0;
    std::uint64_t weight = 0;  // a power of two, or zero
    std::uint64_t sum = 0;
  };

  std::vector<Part> forget_page(std::uint64_t page);
  Task<Result<void>> read_page(std::uint64_t page);

  Namespace& names_;
  Time begun_at_{};
  std::shared_ptr<std::vector<std::uint64_t>> changed_ids_;  // null: it has not begun
  std::set<std::uint64_t> changed_pages_;
  std::uint64_t read_through_ = 0;
  bool has_read_all_ = false;
  std::set<std::uint64_t> unsure_pages_;  // they have files that are still written, or whose size is owed
  Time unsure_read_at_{};
  std::optional<std::uint64_t> grown_after_;
  std::map<std::uint64_t, std::vector<Part>> pages_;
  std::map<std::uint32_t, Share> owners_;
};

}  // namespace mendfs::metaserver

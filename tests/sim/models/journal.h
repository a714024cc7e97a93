// What all users of one run share: the files with their oracles, and the first thing that went wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/error.h"
#include "block/holders.h"
#include "block/types.h"
#include "env/loop.h"
#include "tests/sim/models/file_model.h"
#include "tests/sim/models/shared_model.h"

namespace mendfs::sim {

using Ranges = std::set<Range>;

/// Some bytes of a file; all of them by default.
struct Extent {
  std::uint64_t offset = 0;
  std::uint64_t size = std::uint64_t{1} << 62;
};

/// Where the blocks with these bytes lie, under each of the layouts. An excuse names its blocks by these.
Ranges ranges_of(const std::vector<Layout>& layouts, const std::vector<Extent>& extents = {Extent()});
inline Ranges ranges_of(const Layout& layout) { return ranges_of(std::vector(1, layout)); }
bool have_common_range(const Ranges& some, const Ranges& others);

struct Journal {
  struct File {
    std::string name;  // in the root directory
    InodeNumber inode = 0;
    FileModel model{kBlockSizeDefault};
    /// A rename to this name was begun and not answered.
    std::string new_name;
    /// The names that it had before. A snapshot may have any of them.
    std::vector<std::string> old_names;
    /// When it was made, or when a close, an fsync or a truncate was last answered.
    Time settled_at{-1};
    /// Its removal has begun: readers may find it or not; its writer has it open still.
    bool unlinked = false;
    /// A write or cut was begun and not answered.
    bool changing = false;
    /// It is being made a clone, and is empty if that has not happened. Until that is known, `inode` is 0.
    bool may_be_empty = false;
    bool is_cloned = false;    // as the source or the target
    bool was_cut_off = false;  // its queued bytes died with a worker, and its handle said so
    /// Nobody can open it any more: its blocks are to go.
    bool deleted = false;
    /// What was written last is on all copies, but its writer died before it told the size: to be found in the data.
    bool size_untold = false;
    /// Dataservers that lost un-synced bytes since all of it was durable last.
    std::set<Slot> reset;
    /// When these last were all complete holders of one of its blocks. Others may have been filled from them since.
    std::optional<Time> all_reset_at;
    /// All that a mount has used for it.
    std::vector<Layout> layouts;

    void see_layout(const Layout& layout);
  };
  std::vector<std::unique_ptr<File>> files;

  /// The file that several mounts write at once.
  struct Shared {
    static constexpr std::uint64_t kSize = 4096;
    InodeNumber inode = 0;  // 0: not made yet
    std::optional<SharedModel> model;
    std::vector<Layout> layouts;
    std::map<Slot, Time> reset_at;  // when each dataserver last lost un-synced bytes
    std::uint64_t writes = 0;
    std::uint64_t reads = 0;
    std::uint64_t kept_reads = 0;  // of these, without asking the mount for bytes

    Ranges ranges() const { return ranges_of(layouts, {{0, kSize}}); }
  };
  Shared shared;

  /// The file that several mounts lock.
  struct Locked {
    struct Holder {
      const void* mount = nullptr;
      bool is_exclusive = false;
      bool is_beside_other = false;
      std::optional<bool> has_lost;  // its lock; known once it is done
    };
    InodeNumber inode = 0;  // 0: not made yet
    std::vector<std::shared_ptr<Holder>> holders;
    /// Those that had locks at once which exclude each other: one of the two must have lost theirs.
    std::vector<std::pair<std::shared_ptr<Holder>, std::shared_ptr<Holder>>> overlaps;
    std::uint64_t written = 0;  // the last number that somebody began to write
    std::uint64_t synced = 0;
    std::uint64_t grants = 0;
    std::uint64_t granted_here = 0;  // of these, by a mount with the delegation
    std::uint64_t recalls = 0;
    Time broken_until{-1};  // the operator's last command to break them has had its effect
    std::vector<Layout> layouts;
    /// When all holders of one of its blocks last lost un-synced bytes together. -1: never.
    Time all_reset_at{-1};
  };
  Locked locked;
  /// The paths below "/names" after each change, and each time that they were looked at. Empty: it is not made yet.
  std::vector<std::set<std::string>> name_trees;
  std::string failure;  // empty: none
  std::function<Time()> now = [] { return Time(); };
  /// Which servers hold a block together now.
  std::function<std::map<Range, std::vector<Slot>>()> holders;
  /// Whether the server is in the range's list now, complete or not.
  std::function<bool(Slot, Range)> is_listed;
  /// The copies, block sizes and stripe sizes that the operator has asked for.
  std::set<std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>> settings;
  /// The data numbers that the leader has read or written since a setting was asked for, or since this was cleared.
  std::set<InodeNumber> migrated;
  /// The last moment at which a fault was still felt.
  Time troubled_until{-1};

  /// Whether the metaserver has ended all sessions of a client that died then, and found the sizes it left untold.
  std::function<bool(const std::string& client, Time died)> is_recovered;

  /// An fsync of a file with one writer has succeeded, which stands for all that was written to it since then.
  std::function<void(InodeNumber inode, Time since, const HolderTable& lists)> see_fsync = [](const auto&...) {};

  /// How many sessions of a client the metaserver has fenced.
  std::function<std::size_t(const std::string& client)> count_fenced;
  /// What each dataserver has ever held.
  std::map<Slot, Ranges> held;
  /// Bits were flipped on a holder of these.
  Ranges damaged;
  /// All copies of these were wiped at once.
  Ranges wiped;
  /// The dataservers that were wiped then.
  std::set<Slot> wiped_slots;
  /// These have the good copy of a block whose damaged copy stays. specification/faults.md: "The block therefore has
  /// one good copy fewer".
  std::set<Slot> needed_holders;
  /// When each range was last on a dataserver that was no holder of it any more.
  std::map<Range, Time> former_holder_at;
  /// When the last complete holder of each range lost its index, and who that was.
  std::map<Range, std::pair<Time, Slot>> last_index_lost;
  /// These dataservers have an old copy of their store, and no heartbeat has told them yet.
  std::set<Slot> old_copies;
  /// When the present leader began to serve, if it is not the first one.
  Time new_leader_at{-1};
  bool was_restored = false;
  /// All by which the clock of a metaserver has been off.
  std::set<Duration> meta_skews{Duration(0)};
  /// When a disk last had so little room that a write may be refused, and that the trash gives way. -1: never.
  Time full_disk_at{-1};
  Time short_disk_at{-1};
  /// A repair, a drain or a migration has begun. The trash is also purged for the room that these wait for.
  bool may_copies_need_room = false;
  /// When a holder of each range last had such a disk.
  std::map<Range, Time> full_holder_at;
  std::map<Range, Time> short_holder_at;
  /// How often something was let pass that would be a failure without a fault, by reason.
  std::map<std::string, std::uint64_t> excused;

  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  std::uint64_t syncs = 0;
  std::uint64_t cuts = 0;
  std::uint64_t unlinks = 0;
  std::uint64_t clones = 0;
  std::uint64_t punches = 0;
  std::uint64_t worker_kills = 0;
  std::uint64_t worker_upgrades = 0;
  std::uint64_t full_disks = 0;
  std::uint64_t holes = 0;  // found in files

  /// A mount uses this layout for the inode.
  void see_layout(InodeNumber inode, const Layout& layout);
  void see_short_disk(Slot slot);
  /// Whether a file with this layout may be migrated.
  bool may_migrate(const Layout& layout) const;
  /// A dataserver loses its un-synced bytes, or everything.
  void reset(Slot slot);
  void lose_index(Slot slot);
  /// All of them have caught up, and synced that. What they did not lose together is safe.
  void forget_resets();
  void restore_metadata() {
    was_restored = true;
    for (const auto& file : files) file->model.show_strays();
  }
  /// These have lost them together, and so has each block that has all its copies there.
  void lose_unsynced(const std::set<Slot>& slots);
  /// Whether some block has all its copies there. Only then is anything lost when they lose un-synced bytes, and only
  /// then may fsync say so.
  bool hold_a_block(const std::set<Slot>& slots) const { return !ranges_within(slots).empty(); }
  /// The same for a block of this file, and the servers that were reset since it was durable.
  bool has_lost_all_copies(const File& file) const;
  bool has_shared_lost_all_copies(Time since) const;
  Ranges ranges_within(const std::set<Slot>& slots) const;
  /// At some moment from `since` on.
  bool was_holder_full(const Ranges& ranges, Time since) const;
  bool was_holder_short(const Ranges& ranges, Time since) const;
  bool was_good_copy_away(const Ranges& ranges, Time since) const;
  /// Whether the metadata was restored, and the leader may not yet have heard from each mount what it writes.
  bool may_wait_for_claims(Time since) const;
  /// How far the times in the metadata can have gone back until now.
  Duration clock_set_back() const { return *meta_skews.rbegin() - *meta_skews.begin(); }

  /// Counts the excuse if it applies, and answers whether it does.
  bool excuse(bool applies, const char* reason) {
    if (applies) ++excused[reason];
    return applies;
  }
  /// specification/faults.md: "If the only other copy of a block is damaged, that block reads as EIO in the meantime."
  /// `since`: when the call began.
  bool excuse_away_copy(ErrorCode code, const Ranges& ranges, Time since) {
    // "All replicas of some blocks are wiped together. [...] Reads return EIO for them, never zeros."
    if (excuse(code == ErrorCode::Io && have_common_range(ranges, wiped), "EIO after all copies were wiped"))
      return true;
    return excuse(code == ErrorCode::Io && was_good_copy_away(ranges, since),
                  "EIO while a former holder has the only good copy");
  }
  /// specification/faults.md: "The last replica that is up to date loses its index". The bytes must still be there.
  /// `code` is of an fsync, and `synced_at` is the time of the one before, also if that was excused.
  bool excuse_lost_index(ErrorCode code, const Ranges& ranges, Time synced_at);
  /// specification/faults.md: "A write meets a full disk. [...] fsync and close return ENOSPC. Further writes return
  /// ENOSPC at once, until there is space".
  bool excuse_no_space(ErrorCode code, const Ranges& ranges, Time since) {
    return excuse(code == ErrorCode::NoSpace && was_holder_full(ranges, since), "ENOSPC");
  }
  /// As FileModel::check(). The mount may have given writes up of which their writer has not heard yet.
  std::optional<std::string> check_read(const File& file, Extent asked, std::string_view bytes, FileModel::Seen seen);
  void fail(std::string what) {
    if (failure.empty()) failure = std::move(what);
  }
};

}  // namespace mendfs::sim

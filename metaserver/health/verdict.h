// Is all well? The one answer that `mend status`, the dashboard and the metrics give. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "block/types.h"
#include "protocol/control/control.h"

namespace mendfs::metaserver {

/// What the leader knows.
struct Health {
  struct Dataserver {
    Slot slot = 0;
    std::string address = {};
    bool answers = true;
    bool is_taken_out = false;  // by node.stop
    bool takes_writes = true;
    bool is_leaving = false;
    bool is_filling = false;
    std::uint64_t blocks_left = 0;
    std::uint64_t total_bytes = 0;  // of the disk, or the store's limit if that is less; 0: not known
    std::uint64_t free_bytes = 0;
    std::uint64_t writes_blocked = 0;
    Slot blocked_on = 0;
    std::uint64_t blocked_ms = 0;
    std::string host = {};  // of host_names(); empty: not known
    std::string boot = {};  // of its machine; empty: not known
    bool is_volatile = false;
    std::optional<protocol::SlowDisk> slow_disk = {};
    /// It has left replica sets for its slow disk, and is taken back after so long.
    std::optional<std::uint64_t> rest_seconds = {};
    /// If it runs, but its disk keeps it from answering: its own words for that, which name its folder.
    std::string disk_trouble = {};
    bool is_starting = false;
    /// If what runs at its address refuses to be this dataserver: its own words for that.
    std::string refusal = {};
    std::string directory = {};  // these two are empty if they are not known
    std::string unit = {};
    double live_share = 0;          // of the space that it can use, the part that its copies take without the trash
    std::uint64_t trash_bytes = 0;  // an estimate
  };
  /// Who holds a range.
  struct Copies {
    std::vector<Slot> holders = {};
    std::uint32_t wanted = 0;
    std::uint32_t write_min = 0;
    std::uint32_t complete = 0;
    bool has_no_source = false;  // all holders answer, and none is complete
  };
  struct Metaserver {
    std::string address = {};
    bool answers = true;
    bool votes = true;
    bool is_replaced = false;
  };

  std::vector<Dataserver> dataservers;  // without those that have left
  std::vector<Copies> ranges;
  std::vector<Metaserver> metaservers;
  std::vector<JobStatus> jobs;
  std::vector<answers::MirrorStatus> received;
  std::uint64_t unreadable_snapshots = 0;  // `received` does not know these
  std::optional<answers::RescueStatus> rescue;
  /// A rescue copy with changes that this metadata lacks, and whether a restore has undone them on purpose.
  std::optional<std::uint64_t> undone_copy;
  bool is_undone_by_restore = false;
  bool is_set_up_by_join = false;           // the hosts, by `mend init` and `mend join`
  std::string read_only;                    // why; empty: it is not
  std::optional<std::uint64_t> free_bytes;  // of the leader's disk
  std::uint64_t space_missing = 0;          // for what the dataservers that are being emptied hold
  bool is_trash_short = false;              // these two as in TrashReach
  std::optional<Slot> crowded;
  double live_share = 0;           // how full `df` shows the filesystem
  bool repair_lacks_room = false;  // these two as in RepairWaits
  bool is_repair_at_limit = false;
  /// The way back from a restore is open, and holds space.
  std::optional<std::int64_t> restore_hours_left;
  std::uint64_t held_by_snapshots = 0;  // bytes that no live file has
  std::uint64_t held_by_orphans = 0;    // at most so many bytes of the trash are not purged for their space
  std::uint64_t unreadable_files = 0;
  std::uint64_t unreadable_in_trash = 0;           // not among these
  std::uint64_t unreadable_in_held_snapshots = 0;  // likewise
  std::string unchecked;                           // why there may be more of them; empty: all were counted
  std::uint64_t single_copy_folders = 0;
  bool restore_keeps_hold = false;  // as RestoreGate::keeps_held_snapshot()
};

struct Finding {
  enum class Level {
    Bad,   // programs get errors, or wait
    Warn,  // the next failure may be one too many
    Busy,  // it ends by itself
    Note,  // all is well all the same
  };
  Level level = Level::Note;
  std::string about;   // "files", "dataservers", "copies", "metaservers", "rescue" or "space"
  std::string title;   // a sentence without its full stop
  std::string advice;  // whole sentences
};
const char* name_of(Finding::Level level);

struct Verdict {
  std::vector<Finding> findings;  // the worst first, and a cause before what follows from it

  bool is_well() const { return findings.empty() || findings.front().level == Finding::Level::Note; }
  std::string headline() const { return is_well() ? "All is well" : findings.front().title; }
};
Verdict judge(const Health& health);

/// Returns how many dataservers have less than a tenth of their disk free, where their part of the trash counts as
/// free.
std::size_t count_nearly_full(const Health& health);

/// Returns the title of the worst finding that the restart of a server could make worse, or nothing.
std::string why_not_to_restart(const answers::Verdict& verdict);

}  // namespace mendfs::metaserver

#include "metaserver/health/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "metaserver/health/hosts.h"
#include "protocol/common/full_disk.h"

namespace mendfs::metaserver {
namespace {

/// With less free space, the next segment of the command log does not fit.
constexpr std::uint64_t kMetaserverFullBelow = 16u << 20;
/// Shorter waits can come from a disk that is merely busy.
constexpr std::uint64_t kBlockedMsMax = 10'000;
/// A sound hard disk can take so long for a request while it writes much.
constexpr std::uint64_t kBusyDiskMsMax = 400;
/// `mend snapshot create` waits longer before it sends people to the status.
constexpr std::uint64_t kJobWaitShownSeconds = 3;
/// The first export of a large filesystem takes minutes.
constexpr std::uint64_t kRescueBehindSecondsMax = 600;
constexpr double kWarnedShare = 0.9;
constexpr const char* kAboutRescue = "rescue";
constexpr const char* kAboutSpace = "space";

std::string counted(std::uint64_t count, const char* one, const char* several) {
  return fmt::format("{} {}", count, count == 1 ? one : several);
}

std::string rough_time(std::uint64_t seconds) {
  if (seconds < 120) return fmt::format("{} s", seconds);
  return seconds < 7200 ? fmt::format("{} min", seconds / 60) : fmt::format("{} h", seconds / 3600);
}

/// Other programs' files count too, and the trash does not. Requires: the size of the disk is known.
double share_of_whole_disk(const Health::Dataserver& server) {
  return 1 - static_cast<double>(server.free_bytes + server.trash_bytes) / static_cast<double>(server.total_bytes);
}

class Judge {
 public:
  explicit Judge(const Health& health) : health_(health) {
    for (const Health::Dataserver& server : health.dataservers) {
      if (server.answers) answering_[server.slot] = &server;
      if (!server.host.empty()) slots_on_[server.host].push_back(server.slot);
    }
    for (const Health::Copies& range : health.ranges)
      for (const Slot slot : range.holders) ranges_of_[slot].push_back(&range);
  }

  std::vector<Finding> findings() && {
    // This comes first, since outdated metadata makes intact files and running dataservers look lost.
    if (!health_.read_only.empty()) add(Bad, "metaservers", "Nothing can be changed", health_.read_only + ".");
    judge_files();
    judge_metaservers();
    for (const Health::Dataserver& server : health_.dataservers) judge_presence(server);
    judge_space();
    for (const Health::Dataserver& server : health_.dataservers) judge_disk(server);
    for (const Health::Dataserver& server : health_.dataservers) judge_speed(server);
    for (const Health::Dataserver& server : health_.dataservers) judge_writes(server);
    judge_restore();
    judge_drains();
    judge_copies();
    judge_rescue();
    judge_undone_copy();
    judge_group_size();
    judge_trash();
    judge_mirrors();
    judge_single_copies();
    for (Finding& finding : judge_hosts(health_)) found_.push_back(std::move(finding));
    if (!health_.unchecked.empty())
      add(Busy, "files", "Not all files have been checked",
          fmt::format("Some may be unreadable: {}.", health_.unchecked));
    if (health_.dataservers.empty())
      add(Note, "dataservers", "There are no dataservers yet",
          "The first mount makes the filesystem: fuseclient MOUNTPOINT METASERVER DATASERVER...");
    judge_jobs();
    std::stable_sort(found_.begin(), found_.end(),
                     [](const Finding& a, const Finding& b) { return a.level < b.level; });
    return std::move(found_);
  }

 private:
  using enum Finding::Level;

  void add(Finding::Level level, const char* about, std::string title, std::string advice) {
    found_.push_back({level, about, std::move(title), std::move(advice)});
  }

  void judge_files() {
    const bool has_no_source = std::ranges::any_of(health_.ranges, &Health::Copies::has_no_source);
    if (health_.unreadable_files > 0)
      add(Bad, "files", counted(health_.unreadable_files, "file", "files") + " cannot be read",
          !health_.read_only.empty()
              ? "Delete none of them: they may be intact. Repair the metadata first, as said above."
          : has_no_source
              ? "`mend damaged` lists them. Delete none yet: their blocks may come back, as said below."
              : "`mend damaged` lists them. Bring back the dataservers that are offline, including any that were "
                "drained or replaced meanwhile. If none is offline, delete the files, and restore them from a backup.");
    if (health_.unreadable_in_trash > 0)
      add(Note, "files", counted(health_.unreadable_in_trash, "file", "files") + " in the trash cannot be read",
          "`mend damaged --trash` lists them. Restoring them does not repair them.");
    if (const std::uint64_t held = health_.unreadable_in_held_snapshots; held > 0)
      add(Note, "files", counted(held, "file", "files") + " in held snapshots cannot be read",
          "`mend damaged` lists them. They stay listed until the holds expire and their snapshots are deleted.");
    if (has_no_source)
      add(Bad, "copies", "No dataserver has a complete copy of some blocks",
          "Start the dataservers with the disks that they had. If those are gone, give the blocks up with `mend "
          "declare-lost`.");
  }

  /// These are notes: the fault is at another site, and may be its loss.
  void judge_mirrors() {
    if (health_.unreadable_snapshots > 0)
      add(Note, "files", counted(health_.unreadable_snapshots, "snapshot", "snapshots") + " cannot be examined",
          "Their metadata is unreadable, so a mirror may be late without a warning. Check the disk of the leading "
          "metaserver.");
    for (const answers::MirrorStatus& one : health_.received) {
      if (one.is_late())
        add(Note, "files",
            fmt::format("The mirror in {} is {} old", one.path, counted(one.age_seconds / 3600, "hour", "hours")),
            "Run its `mend mirror` by hand, which says what is wrong.");
      if (!one.is_whole)
        add(Note, "files", fmt::format("The newest snapshot that {} has received lacks files", one.path),
            "Its source could not read them. `mend damaged` lists them there.");
    }
  }

  /// The status is public, so this names no folder. A single dataserver cannot hold more copies.
  void judge_single_copies() {
    if (health_.single_copy_folders == 0 || health_.dataservers.size() < 2) return;
    add(Note, "copies", counted(health_.single_copy_folders, "folder keeps", "folders keep") + " only one copy",
        "Files there are lost when one disk fails. `mend set --list` shows where this is set, and `mend set --copies N "
        "FOLDER` changes it. Subfolders and deleted folders in the trash are counted too.");
  }

  void judge_metaservers() {
    if (health_.free_bytes && *health_.free_bytes < kMetaserverFullBelow)
      add(Bad, "metaservers", "The disk of the metaserver that leads is full",
          "Metadata operations, such as creating a file, fail with ENOSPC once its log is full. Free some space on "
          "that disk.");
    const auto voters = std::ranges::count_if(health_.metaservers, &Health::Metaserver::votes);
    const auto present = std::ranges::count_if(health_.metaservers, [](const Health::Metaserver& member) {
      return member.votes && member.answers && !member.is_replaced;
    });
    const auto spare = present - (voters / 2 + 1);
    for (const Health::Metaserver& member : health_.metaservers) {
      const std::string name = "The metaserver at " + member.address;
      if (member.is_replaced)
        add(Warn, "metaservers", name + " has another directory than before",
            fmt::format("Add it again with `mend meta add {}`.", member.address));
      else if (!member.answers)
        add(Warn, "metaservers", name + " does not answer",
            spare > 0
                ? fmt::format("Start it again. The filesystem stays available even if {} more should fail.", spare)
                : "Start it again. If one more metaserver fails, the filesystem is unavailable.");
      else if (!member.votes)
        add(Busy, "metaservers", name + " is catching up",
            "It becomes a full member once it has all metadata. There is nothing to do.");
    }
  }

  /// The operator may have chosen this.
  void judge_group_size() {
    const std::size_t count = health_.metaservers.size();
    if (count != 2 && (count != 1 || slots_on_.size() < 3)) return;
    const char* how = "Start one with --join on another host, and add it with `mend meta add HOST:PORT`.";
    if (health_.is_set_up_by_join)
      how = "Type `mend join TOKEN DISKS` on hosts that have no metaserver, even if they have joined before.";
    if (count == 1)
      add(Note, "metaservers", fmt::format("{} hosts have only one metaserver", slots_on_.size()),
          fmt::format("Everything stops while {} is offline. Of three metaservers, any one may fail. {}",
                      health_.metaservers.front().address, how));
    else
      add(Note, "metaservers", "There are only two metaservers",
          fmt::format("Everything stops while either is offline. Of three metaservers, any one may fail. {}", how));
  }

  void judge_undone_copy() {
    if (!health_.undone_copy) return;
    add(health_.is_undone_by_restore ? Note : Warn, kAboutRescue,
        "A metadata backup has changes that the current metadata lacks",
        fmt::format(
            "{} If files are missing, see \"Restore from the dataservers\" in backup.md, and add `--copy {:016x}`.",
            health_.is_undone_by_restore
                ? "A restore has undone these changes, which may be nothing but the election of a leader. The backup "
                  "is deleted when the restore's undo window closes."
                : "The metaserver was started from an older directory, and the newer backup is kept for 7 days from "
                  "then. To delete it sooner, create a checkpoint, restore it, and accept the restore.",
            *health_.undone_copy));
  }

  void judge_rescue() {
    const std::optional<answers::RescueStatus>& rescue = health_.rescue;
    if (!rescue || rescue->behind_seconds < kRescueBehindSecondsMax || !health_.read_only.empty()) return;
    add(Warn, kAboutRescue, "No dataserver has a current metadata backup",
        fmt::format("This has lasted for {}{}. If all metaservers lose their disks now, files lose their names and "
                    "folders. The backup is retried automatically. Until it succeeds, keep a copy elsewhere: `mend "
                    "checkpoint export FILE`.",
                    rough_time(rescue->behind_seconds), rescue->trouble ? " (" + *rescue->trouble + ")" : ""));
  }

  bool answers(Slot slot) const { return answering_.contains(slot); }

  /// The write minimum counts hosts where there are that many.
  bool takes_writes(const Health::Copies& range) const {
    std::size_t present = 0;
    std::set<std::string> hosts;
    for (const Slot slot : range.holders) {
      const auto server = answering_.find(slot);
      if (server == answering_.end()) continue;
      ++present;
      hosts.insert(server->second->host);
    }
    const std::size_t hosts_needed = std::min<std::size_t>(range.write_min, slots_on_.size());
    return present >= range.write_min && (hosts.contains("") || hosts.size() >= hosts_needed);
  }

  /// Returns all dataservers of the server's host, if that is one of several hosts and none of them answers. Otherwise
  /// it returns only the server itself.
  std::vector<Slot> absent_with(const Health::Dataserver& server) const {
    const auto host = slots_on_.find(server.host);
    if (host == slots_on_.end() || slots_on_.size() == 1) return {server.slot};
    const bool is_alive = std::ranges::any_of(health_.dataservers, [&](const Health::Dataserver& other) {
      const bool runs =
          other.is_taken_out || other.is_starting || !other.disk_trouble.empty() || !other.refusal.empty();
      return (other.answers || runs) && other.host == server.host;
    });
    return is_alive ? std::vector<Slot>{server.slot} : host->second;
  }

  static std::string where_is(const Health::Dataserver& server) {
    std::string names = server.directory;
    if (!server.unit.empty()) names += (names.empty() ? "unit " : ", unit ") + server.unit;
    return names.empty() ? server.address : fmt::format("{} ({})", server.address, names);
  }

  /// Then its host is not dead, and `mend host remove` would cost a metaserver.
  bool has_live_metaserver(const Health::Dataserver& server) const {
    const auto machine_of = [](const std::string& address) { return address.substr(0, address.rfind(':')); };
    return !server.address.empty() && std::ranges::any_of(health_.metaservers, [&](const Health::Metaserver& one) {
      return one.answers && machine_of(one.address) == machine_of(server.address);
    });
  }

  std::string how_to_give_up(const Health::Dataserver& server) const {
    const bool removes = health_.is_set_up_by_join && !has_live_metaserver(server);
    return fmt::format("or give it up with `mend {} {}`", removes ? "host remove" : "server drain", server.host);
  }

  /// Of the absence of all dataservers of a host.
  const char* if_reinstalled() const {
    return health_.is_set_up_by_join ? " If the host was reinstalled, type `mend join TOKEN DISKS` there." : "";
  }

  /// In an installed cluster, nobody starts a dataserver by hand: it would have no service, and be gone after a reboot.
  std::string how_to_bring_back(const Health::Dataserver& server, bool has_only_copies, bool is_whole_host) const {
    const std::string start = "Start it again at " + where_is(server);
    if (has_only_copies) return start + ", with its disk.";
    if (!health_.is_set_up_by_join) return start + ", or give its place to a new one with `mend server replace`.";
    return fmt::format(
        "{}{}. If its disk is dead, mount an empty one in the same place, give it to the user mendfs, and restart the "
        "service.",
        start, is_whole_host ? ", " + how_to_give_up(server) : "");
  }

  /// Continues a sentence that begins with "Add" or "add".
  const char* more_space() const { return health_.is_set_up_by_join ? "a disk with `mend join`" : "a dataserver"; }

  void judge_absence(const Health::Dataserver& server) {
    const std::vector<Slot> absent = absent_with(server);
    if (server.slot != absent.front()) return;
    bool reads_wait = false;
    bool writes_wait = false;
    for (const Slot gone : absent) {
      for (const Health::Copies* range : ranges_of_[gone]) {
        reads_wait = reads_wait || range->complete == 0;
        writes_wait = writes_wait || !takes_writes(*range);
      }
    }
    const char* meanwhile = "Reads and writes go on without it.";
    if (std::ranges::any_of(health_.dataservers, [this](const Health::Dataserver& one) { return is_full(one); }))
      meanwhile = "Files stay readable without it.";
    if (writes_wait) meanwhile = "Files stay readable. Writes to its blocks wait until then.";
    if (reads_wait)
      meanwhile =
          "Until then, some files cannot be read. If it is dead for good and all hosts were off, they are intact: see "
          "\"If a host does not come back\" in shutdown.md.";
    const Finding::Level level = reads_wait || writes_wait ? Bad : Warn;
    const bool is_whole_host = slots_on_.size() > 1 && !server.host.empty() && slots_on_.at(server.host) == absent &&
                               !has_live_metaserver(server);
    if (absent.size() > 1)
      add(level, "dataservers", fmt::format("Host {} does not answer", server.host),
          fmt::format("Start its dataservers {} again, {}.{} {}", fmt::join(absent, ", "),
                      reads_wait ? "with their disks" : how_to_give_up(server), if_reinstalled(), meanwhile));
    else if (server.is_starting)
      add(level, "dataservers", fmt::format("Dataserver {} is starting", server.slot),
          fmt::format("Wait while it opens its store at {}: its log says how far it is. {}", where_is(server),
                      meanwhile));
    else if (!server.refusal.empty())
      add(level, "dataservers", fmt::format("Dataserver {} runs with the wrong disk or version", server.slot),
          fmt::format("At {} it says: {}. If disks were mixed up, mount each in its own place, and restart their "
                      "dataservers. Empty none of them. {}",
                      where_is(server), server.refusal, meanwhile));
    else if (server.is_taken_out)
      add(level, "dataservers", fmt::format("Dataserver {} was taken out", server.slot),
          fmt::format("Take it in again, on the dashboard or with node.start. {}", meanwhile));
    else if (!server.disk_trouble.empty())
      add(level, "dataservers", fmt::format("Dataserver {} runs, but {}", server.slot, server.disk_trouble),
          fmt::format("On the machine of {}, look at the health of that disk and at what else uses it. {}",
                      server.address, meanwhile));
    else
      add(level, "dataservers", fmt::format("Dataserver {} does not answer", server.slot),
          fmt::format("{} {} If it runs, look at its disk and its network.",
                      how_to_bring_back(server, reads_wait, is_whole_host), meanwhile));
  }

  void judge_presence(const Health::Dataserver& server) {
    const std::string name = fmt::format("Dataserver {}", server.slot);
    if (!server.answers)
      judge_absence(server);
    else if (server.is_filling)
      add(Busy, "dataservers", name + " is rebuilding",
          server.blocks_left > 0 ? counted(server.blocks_left, "block", "blocks") + " to go."
                                 : "Its blocks are being counted.");
    else if (server.is_leaving)
      add(Busy, "dataservers", name + " is draining", "It leaves the cluster once the others have its blocks.");
    else if (!server.takes_writes)
      add(Busy, "dataservers", name + " takes no writes yet", "It has just started.");
  }

  bool has_blocks(const Health::Dataserver& server) const {
    const auto ranges = ranges_of_.find(server.slot);
    return server.answers && server.total_bytes > 0 && ranges != ranges_of_.end() && !ranges->second.empty();
  }

  /// Writes wait for a purge of the trash, so a disk is full only if the trash cannot help.
  bool is_full(const Health::Dataserver& server) const {
    return has_blocks(server) && server.free_bytes + server.trash_bytes < protocol::full_below(server.total_bytes);
  }

  static int percent_of(double share) { return std::min(static_cast<int>(share * 100), 99); }

  void judge_space() {
    if (health_.live_share < kWarnedShare) return;
    add(Warn, kAboutSpace, fmt::format("The filesystem is {} % full", percent_of(health_.live_share)),
        "When it is full, writes get ENOSPC, and lost copies cannot be repaired. " + how_to_make_room());
  }

  /// A disk that other programs have filled is only a note, since its free tenth may be far more than mendfs needs.
  void judge_disk(const Health::Dataserver& server) {
    if (!has_blocks(server)) return;
    const double of_whole_disk = share_of_whole_disk(server);
    const bool is_filled_by_files = server.live_share >= kWarnedShare;
    if (is_full(server))
      add(Bad, "dataservers", fmt::format("The disk of dataserver {} is full", server.slot),
          "Writes to its blocks get ENOSPC. " + how_to_make_room());
    else if (is_filled_by_files || of_whole_disk > kWarnedShare)
      add(is_filled_by_files ? Warn : Note, kAboutSpace,
          fmt::format("The disk of dataserver {} is {} % full", server.slot,
                      percent_of(std::max(server.live_share, of_whole_disk))),
          "When it is full, writes to its blocks get ENOSPC. " + how_to_make_room());
  }

  void judge_speed(const Health::Dataserver& server) {
    if (!server.answers) return;
    const protocol::SlowDisk disk = server.slow_disk.value_or(protocol::SlowDisk());
    std::string name = fmt::format("The disk of dataserver {}", server.slot);
    if (server.slow_disk) name += fmt::format(" ({})", disk.directory);
    std::string advice = fmt::format(
        "On the machine of {}, look at its health and at what else uses it. `mend server drain {}` moves its blocks to "
        "other disks.",
        server.address, server.slot);
    if (server.rest_seconds)
      advice = fmt::format("Writes skip it where the write minimum allows, and it is tried again in {}. {}",
                           rough_time(*server.rest_seconds), advice);
    if (disk.oldest_ms >= protocol::SlowDisk::kHangsMs)
      add(Warn, "dataservers", name + " hangs",
          fmt::format("A request has waited for {}. {}", rough_time(disk.oldest_ms / 1000), advice));
    else if (disk.median_ms >= protocol::SlowDisk::kSlowMs)
      add(disk.median_ms < kBusyDiskMsMax && !server.rest_seconds ? Note : Warn, "dataservers", name + " is slow",
          fmt::format("A request takes {} ms. {}", disk.median_ms, advice));
    else if (server.rest_seconds)
      add(Warn, "dataservers", name + " is slow", advice);
  }

  std::string how_to_make_room() const {
    if (health_.restore_hours_left)
      return fmt::format(
          "Add {}. Data from before the last metadata restore is freed only after `mend checkpoint accept`.",
          more_space());
    if (health_.held_by_orphans >= std::max<std::uint64_t>(health_.held_by_snapshots, 1u << 20))
      return fmt::format(
          "Delete files, or add {}. Data that belongs to no file takes up to {} MiB in the trash, and is not purged "
          "early: `mend trash list /lost+found` shows it, and `mend trash empty /lost+found` frees it.",
          more_space(), health_.held_by_orphans >> 20);
    if (health_.held_by_snapshots < (1u << 20)) return fmt::format("Delete files, or add {}.", more_space());
    return fmt::format(
        "Delete files, or add {}. Snapshots hold about {} MiB: `mend snapshot list /` says what the deletion of each "
        "frees.",
        more_space(), health_.held_by_snapshots >> 20);
  }

  void judge_writes(const Health::Dataserver& server) {
    if (!server.answers || server.writes_blocked == 0) return;
    add(server.blocked_ms < kBlockedMsMax ? Note : Bad, "dataservers",
        fmt::format("Writes at dataserver {} wait for dataserver {}", server.slot, server.blocked_on),
        fmt::format("They have waited for {} s. {}", server.blocked_ms / 1000,
                    answers(server.blocked_on) ? "Look at its disk, and at the network between the two."
                                               : "They go on when it is back."));
  }

  void judge_restore() {
    if (!health_.restore_hours_left) return;
    if (health_.restore_keeps_hold) {
      add(Note, "files", "The undo window of a restore stays open for a held snapshot",
          "The restore has dropped a held snapshot, so the window does not expire, and nothing that was stored before "
          "the restore is freed. If the restore was the right one, `mend checkpoint accept` says how to give the "
          "snapshot up.");
      return;
    }
    const auto hours = static_cast<std::uint64_t>(std::max<std::int64_t>(*health_.restore_hours_left, 1));
    const bool is_short = std::ranges::any_of(health_.dataservers, [](const Health::Dataserver& server) {
      return server.answers && server.free_bytes < server.total_bytes / 5;
    });
    // The metadata does not say whether it was restored or recovered, nor whether a checkpoint was saved before that.
    add(Note, "files", "Old data is kept after a metadata restore or recovery",
        fmt::format("For {} more, no data from before that is freed, in case you have newer metadata and need to "
                    "restore it. {}If the files are as they should be, `mend checkpoint accept` closes this undo "
                    "window now.",
                    hours > 48 ? counted((hours + 12) / 24, "day", "days") : counted(hours, "hour", "hours"),
                    is_short ? "A disk runs short, and deleting older files does not help. " : ""));
  }

  void judge_drains() {
    if (health_.space_missing == 0) return;
    add(Warn, "dataservers", "A drain has run out of space",
        fmt::format("The other disks are too full, and {} MiB are missing. {} `mend server drain NUMBER "
                    "--stop` cancels the drain.",
                    health_.space_missing >> 20, how_to_make_room()));
  }

  void judge_trash() {
    if (!health_.is_trash_short) return;
    add(Note, "files", "Files are purged from the trash early",
        health_.crowded ? fmt::format("Dataserver {} is almost out of space, so all but small files are purged early, "
                                      "some within seconds. Delete files, or add a disk.",
                                      *health_.crowded)
                        : "Space was short, so deleted files were purged before their retention time was over: `mend "
                          "events` says when. Add a disk, or set a shorter retention.");
  }

  /// A job may wait for a file that somebody keeps open, so this is a note. A fault behind it has its own finding.
  void judge_jobs() {
    // The findings about missing copies and about drains already say why a repair waits.
    const bool is_repair_explained = health_.space_missing > 0 || lacks_copies();
    for (const JobStatus& job : health_.jobs)
      if (job.waited_seconds >= kJobWaitShownSeconds && !(is_repair_explained && job.name == "replication"))
        add(Note, "files", fmt::format("The job `{}` has waited for {}", job.name, rough_time(job.waited_seconds)),
            fmt::format("The reason: {}. It is retried automatically.", job.waits_for));
  }

  bool lacks_copies() const {
    return std::ranges::any_of(health_.ranges, [](const Health::Copies& one) { return one.complete < one.wanted; });
  }

  void judge_copies() {
    if (!lacks_copies()) return;
    const bool is_under_way = std::ranges::any_of(health_.dataservers, &Health::Dataserver::is_filling);
    const auto rests = [](const Health::Dataserver& server) { return server.answers && server.rest_seconds; };
    std::string advice =
        "The missing copies are rebuilt automatically, provided that enough dataservers have space for them.";
    if (std::ranges::any_of(health_.dataservers, rests))
      advice = "The slow disk catches up when it is tried again.";
    else if (health_.repair_lacks_room)
      advice = "The repair waits for space on the disks that could take the copies. " + how_to_make_room();
    else if (health_.is_repair_at_limit)
      advice =
          "The repair waits: more copies on hosts that already have one would not protect against the loss of a host, "
          "so they stop at 80 % of a disk and leave the rest for writes. Bring back what is offline, or add a disk.";
    add(is_under_way ? Busy : Warn, "copies", "Some blocks have fewer copies than they should", std::move(advice));
  }

  const Health& health_;
  std::map<Slot, const Health::Dataserver*> answering_;
  std::map<std::string, std::vector<Slot>> slots_on_;  // by host
  std::map<Slot, std::vector<const Health::Copies*>> ranges_of_;
  std::vector<Finding> found_;
};

}  // namespace

const char* name_of(Finding::Level level) {
  if (level == Finding::Level::Bad) return "bad";
  if (level == Finding::Level::Warn) return "warn";
  return level == Finding::Level::Busy ? "busy" : "note";
}

std::string why_not_to_restart(const answers::Verdict& verdict) {
  for (const answers::Finding& finding : verdict.findings)
    if (finding.level != name_of(Finding::Level::Note) && finding.about != kAboutRescue && finding.about != kAboutSpace)
      return finding.title;
  return {};
}

Verdict judge(const Health& health) { return {Judge(health).findings()}; }

std::size_t count_nearly_full(const Health& health) {
  return static_cast<std::size_t>(std::ranges::count_if(health.dataservers, [](const Health::Dataserver& server) {
    return server.answers && server.total_bytes > 0 && share_of_whole_disk(server) > kWarnedShare;
  }));
}

}  // namespace mendfs::metaserver

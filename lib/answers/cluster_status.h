// How the cluster is, as the leading metaserver sees it: the answers to ring.status and ring.health.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "answers/dataserver_status.h"
#include "answers/events.h"
#include "base/job_status.h"

namespace mendfs::answers {

/// What a dataserver stores, and on which disk.
struct StoreFigures {
  std::uint64_t blocks = 0;
  std::uint64_t blocks_mended = 0;
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t stored_bytes = 0;
  std::optional<std::uint64_t> disk;        // the same for stores that share a disk
  std::optional<std::uint64_t> whole_disk;  // set if the store is limited to a part of that disk
  std::optional<std::uint64_t> whole_free_bytes;

  template <class V>
  void fields(V& v) {
    v("blocks", blocks);
    v("blocks_mended", blocks_mended);
    v("total_bytes", total_bytes);
    v("free_bytes", free_bytes);
    v("stored_bytes", stored_bytes);
    v("disk", disk);
    v("whole_disk", whole_disk);
    v("whole_free_bytes", whole_free_bytes);
  }
};

/// Writes that wait for another dataserver.
struct BlockedWrites {
  std::uint64_t writes_blocked = 0;
  std::uint32_t blocked_on = 0;
  std::uint64_t blocked_ms = 0;

  template <class V>
  void fields(V& v) {
    v("writes_blocked", writes_blocked);
    v("blocked_on", blocked_on);
    v("blocked_ms", blocked_ms);
  }
};

/// What a dataserver tells only when it is asked itself.
struct OwnFigures {
  std::uint64_t blocks_found_damaged = 0;
  std::uint64_t blocks_not_mended = 0;
  double uptime_seconds = 0;
  std::vector<RebuildProgress> ranges;

  template <class V>
  void fields(V& v) {
    v("blocks_found_damaged", blocks_found_damaged);
    v("blocks_not_mended", blocks_not_mended);
    v("uptime_seconds", uptime_seconds);
    v("ranges", ranges);
  }
};

struct Dataserver {
  std::uint32_t slot = 0;
  std::string address;
  std::string host;
  std::string rack;
  std::optional<std::string> directory;  // of its store; or where its disk was mounted, if no more is known
  std::optional<std::string> unit;       // of systemd
  std::string generation;
  std::string state;  // up, rebuilding or down
  std::int64_t since_ms = 0;
  std::optional<std::string> trouble;
  std::optional<bool> taken_out;  // by node.stop
  bool writable = false;
  bool leaving = false;  // It is being drained or replaced.
  bool is_volatile = false;
  std::uint64_t term = 0;
  std::uint64_t range_count = 0;
  std::optional<std::uint32_t> called_through;  // the dataserver that passes the metaserver's calls on
  std::uint64_t blocks_left = 0;
  std::uint64_t blocks_per_second = 0;
  std::optional<std::uint64_t> eta_s;
  bool no_source = false;
  std::optional<StoreFigures> store;  // empty until it has answered this leader
  std::optional<BlockedWrites> blocked;
  std::optional<bool> answers;          // only gather_status() sets this member and those below
  std::optional<double> clock_lead_ms;  // how far its clock is ahead of the metaserver's
  std::optional<OwnFigures> own;

  bool is_down() const { return state == "down"; }
  bool is_rebuilding() const { return state == "rebuilding"; }
  /// Whoever asks it learns a moment before the metaserver that it is away.
  bool is_active() const { return !is_down() && answers.value_or(true); }
  /// All are 0 while they are not known.
  StoreFigures figures() const { return store.value_or(StoreFigures()); }
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("address", address);
    v("host", host);
    v("rack", rack);
    v("directory", directory);
    v("unit", unit);
    v("generation", generation);
    v("state", state);
    v("since_ms", since_ms);
    v("trouble", trouble);
    v("taken_out", taken_out);
    v("writable", writable);
    v("leaving", leaving);
    v("volatile", is_volatile);
    v("term", term);
    v("range_count", range_count);
    v("called_through", called_through);
    v("blocks_left", blocks_left);
    v("blocks_per_second", blocks_per_second);
    v("eta_s", eta_s);
    v("no_source", no_source);
    v.flat(store);
    v.flat(blocked);
    v("answers", answers);
    v("clock_lead_ms", clock_lead_ms);
    v.flat(own);
  }
};

struct PlacementGroup {
  std::uint32_t range = 0;
  std::uint32_t copies = 0;
  std::uint32_t write_min = 0;
  std::vector<std::uint32_t> holders;  // Some may be down. Writes wait for each of them.
  std::vector<std::uint32_t> complete;
  bool no_source = false;
  bool takes_files = false;

  template <class V>
  void fields(V& v) {
    v("range", range);
    v("copies", copies);
    v("write_min", write_min);
    v("holders", holders);
    v("complete", complete);
    v("no_source", no_source);
    v("takes_files", takes_files);
  }
};

struct Session {
  std::string session;
  std::string client;
  std::int64_t lease_ms = 0;
  std::string kind = {};  // mount, gateway, tool or migration

  template <class V>
  void fields(V& v) {
    v("session", session);
    v("client", client);
    v("lease_ms", lease_ms);
    v("kind", kind);
  }
};

struct RootSums {
  std::uint64_t bytes = 0;
  std::uint64_t files = 0;
  std::uint64_t folders = 0;

  template <class V>
  void fields(V& v) {
    v("bytes", bytes);
    v("files", files);
    v("folders", folders);
  }
};

struct TrashStatus {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  std::int64_t root_seconds = 0;  // how long the root folder keeps what is deleted
  std::int64_t oldest_ns = 0;
  std::int64_t incomplete_until_ns = 0;
  bool is_short = false;
  std::optional<std::uint32_t> gives_way_to;  // a dataserver that needs the space
  std::vector<TrashEvent> events;

  template <class V>
  void fields(V& v) {
    v("entries", entries);
    v("bytes", bytes);
    v("root_seconds", root_seconds);
    v("oldest_ns", oldest_ns);
    v("incomplete_until_ns", incomplete_until_ns);
    v("is_short", is_short);
    v("gives_way_to", gives_way_to);
    v("events", events);
  }
};

struct LargeSnapshot {
  std::string path;
  std::string name;
  std::uint64_t frees_bytes = 0;

  template <class V>
  void fields(V& v) {
    v("path", path);
    v("name", name);
    v("frees_bytes", frees_bytes);
  }
};

/// The newest snapshot that a folder has received.
struct MirrorStatus {
  std::string path;
  std::string name;
  std::uint64_t age_seconds = 0;                    // since it was taken at its source
  std::optional<std::uint64_t> late_after_seconds;  // only if `mend mirror` has brought it
  bool is_whole = true;                             // else its source could not read some files

  bool is_late() const { return late_after_seconds && age_seconds > *late_after_seconds; }
  template <class V>
  void fields(V& v) {
    v("path", path);
    v("name", name);
    v("age_seconds", age_seconds);
    v("late_after_seconds", late_after_seconds);
    v("is_whole", is_whole);
  }
};

struct SnapshotsStatus {
  std::uint64_t count = 0;
  std::optional<std::uint64_t> bytes;  // empty until they are counted
  std::optional<std::vector<LargeSnapshot>> largest;
  std::optional<std::vector<MirrorStatus>> received;

  template <class V>
  void fields(V& v) {
    v("count", count);
    v("bytes", bytes);
    v("largest", largest);
    v("received", received);
  }
};

/// The copies of the metadata on dataservers.
struct RescueStatus {
  std::vector<std::uint32_t> dataservers;  // that answer, and have a current one
  std::uint64_t behind_seconds = 0;        // the best one lacks the changes of so long, as far as this leader knows
  std::optional<std::string> trouble;      // why some dataserver takes none

  template <class V>
  void fields(V& v) {
    v("dataservers", dataservers);
    v("behind_seconds", behind_seconds);
    v("trouble", trouble);
  }
};

struct Finding {
  std::string level;
  std::string about;
  std::string title;
  std::string advice;

  template <class V>
  void fields(V& v) {
    v("level", level);
    v("about", about);
    v("title", title);
    v("advice", advice);
  }
};

struct Verdict {
  bool is_well = false;
  std::string headline;
  std::vector<Finding> findings;  // the worst first
  std::uint64_t ranges_sharing_a_host = 0;
  std::uint64_t nearly_full_dataservers = 0;
  std::uint64_t unreadable_files = 0;
  std::uint64_t unreadable_in_trash = 0;

  template <class V>
  void fields(V& v) {
    v("is_well", is_well);
    v("headline", headline);
    v("findings", findings);
    v("ranges_sharing_a_host", ranges_sharing_a_host);
    v("nearly_full_dataservers", nearly_full_dataservers);
    v("unreadable_files", unreadable_files);
    v("unreadable_in_trash", unreadable_in_trash);
  }
};

struct ClusterStatus {
  std::string cluster;  // empty until the filesystem is made
  std::vector<Dataserver> slots;
  std::uint64_t host_count = 0;
  std::optional<std::vector<PlacementGroup>> lists;
  std::vector<std::uint32_t> lost_ranges;
  std::uint64_t drain_space_missing = 0;  // These bytes are also 0 while a dataserver that stays is down.
  std::vector<Session> sessions;
  std::uint64_t inodes = 0;
  std::optional<RootSums> sums;
  TrashStatus trash;
  std::optional<SnapshotsStatus> snapshots;
  std::optional<std::vector<JobStatus>> jobs;
  std::optional<RescueStatus> rescue;
  std::uint64_t sizes_pending = 0;
  std::uint64_t cuts_pending = 0;
  std::uint64_t epoch = 0;
  std::uint64_t index = 0;
  std::uint64_t durable_index = 0;
  std::int64_t time_ns = 0;
  std::string read_only;           // why the metaserver takes no changes, or empty
  std::optional<Verdict> verdict;  // only ring.health tells it

  bool is_well() const { return verdict && verdict->is_well; }
  std::span<const PlacementGroup> placement_groups() const {
    return lists ? *lists : std::span<const PlacementGroup>();
  }
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("slots", slots);
    v("host_count", host_count);
    v("lists", lists);
    v("lost_ranges", lost_ranges);
    v("drain_space_missing", drain_space_missing);
    v("sessions", sessions);
    v("inodes", inodes);
    v("sums", sums);
    v("trash", trash);
    v("snapshots", snapshots);
    v("jobs", jobs);
    v("rescue", rescue);
    v("sizes_pending", sizes_pending);
    v("cuts_pending", cuts_pending);
    v("epoch", epoch);
    v("index", index);
    v("durable_index", durable_index);
    v("time_ns", time_ns);
    v("read_only", read_only);
    v("verdict", verdict);
  }
};

}  // namespace mendfs::answers

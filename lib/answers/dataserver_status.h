// What a dataserver says of itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace mendfs::answers {

/// A dataserver's place in a filesystem.
struct Membership {
  std::string cluster;
  std::uint64_t ring = 0;
  std::uint32_t slot = 0;
  std::string metaserver;   // the first of the metaservers
  std::string metaservers;  // separated by commas
  std::vector<std::string> addresses;

  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("ring", ring);
    v("slot", slot);
    v("metaserver", metaserver);
    v("metaservers", metaservers);
    v("addresses", addresses);
  }
};

/// The answer to node.identity.
struct DataserverIdentity {
  std::string program;
  std::string version;
  std::uint32_t protocol_version = 0;
  std::optional<std::uint32_t> index;
  std::uint32_t slot_count = 0;
  std::string generation;
  bool adopted = false;
  std::optional<std::string> directory;  // of its store
  std::optional<std::string> unit;       // of systemd, if it runs as one
  std::optional<Membership> membership;  // set once it is adopted

  template <class V>
  void fields(V& v) {
    v("program", program);
    v("version", version);
    v("protocol_version", protocol_version);
    v("index", index);
    v("slot_count", slot_count);
    v("generation", generation);
    v("adopted", adopted);
    v("directory", directory);
    v("unit", unit);
    v.flat(membership);
  }
};

/// rebuild.status answers one for each placement group.
struct RebuildProgress {
  std::uint32_t range = 0;
  std::uint64_t blocks = 0;
  bool complete = false;
  bool no_source = false;
  std::uint64_t blocks_left = 0;
  std::uint64_t blocks_per_second = 0;
  std::optional<std::uint64_t> seconds_left;

  template <class V>
  void fields(V& v) {
    v("range", range);
    v("blocks", blocks);
    v("complete", complete);
    v("no_source", no_source);
    v("blocks_left", blocks_left);
    v("blocks_per_second", blocks_per_second);
    v("seconds_left", seconds_left);
  }
};

/// The answer to node.status.
struct DataserverStatus {
  DataserverIdentity identity;
  std::string state;          // waiting, rebuilding, serving or left
  double uptime_seconds = 0;  // since its store was opened, also by node.start
  std::optional<double> metaserver_heard_seconds_ago;
  std::int64_t time_ns = 0;
  std::uint64_t term = 0;
  bool takes_writes = false;
  std::uint64_t writes_blocked = 0;
  std::optional<std::uint32_t> blocked_on;
  std::optional<double> blocked_seconds;
  std::uint64_t blocks = 0;
  std::uint64_t blocks_mended = 0;
  std::uint64_t blocks_found_damaged = 0;
  std::uint64_t blocks_not_mended = 0;
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t live_bytes = 0;
  std::uint64_t stored_bytes = 0;
  std::uint64_t disk_requests = 0;
  double disk_busy_seconds = 0;
  double disk_waiting_seconds = 0;  // the age of the oldest request that has not ended
  std::vector<RebuildProgress> ranges;

  template <class V>
  void fields(V& v) {
    v.flat(identity);
    v("state", state);
    v("uptime_seconds", uptime_seconds);
    v("metaserver_heard_seconds_ago", metaserver_heard_seconds_ago);
    v("time_ns", time_ns);
    v("term", term);
    v("takes_writes", takes_writes);
    v("writes_blocked", writes_blocked);
    v("blocked_on", blocked_on);
    v("blocked_seconds", blocked_seconds);
    v("blocks", blocks);
    v("blocks_mended", blocks_mended);
    v("blocks_found_damaged", blocks_found_damaged);
    v("blocks_not_mended", blocks_not_mended);
    v("total_bytes", total_bytes);
    v("free_bytes", free_bytes);
    v("live_bytes", live_bytes);
    v("stored_bytes", stored_bytes);
    v("disk_requests", disk_requests);
    v("disk_busy_seconds", disk_busy_seconds);
    v("disk_waiting_seconds", disk_waiting_seconds);
    v("ranges", ranges);
  }
};

/// The answer to scrub.status and scrub.start.
struct ScrubStatus {
  bool running = false;
  std::uint64_t passes = 0;
  std::uint64_t blocks_total = 0;
  std::uint64_t blocks_checked = 0;
  std::uint64_t blocks_bad = 0;
  std::uint64_t blocks_mended = 0;
  std::uint64_t bytes_read = 0;
  double seconds = 0;
  std::string unchecked;  // why the last pass has left blocks out, or empty

  template <class V>
  void fields(V& v) {
    v("running", running);
    v("passes", passes);
    v("blocks_total", blocks_total);
    v("blocks_checked", blocks_checked);
    v("blocks_bad", blocks_bad);
    v("blocks_mended", blocks_mended);
    v("bytes_read", bytes_read);
    v("seconds", seconds);
    v("unchecked", unchecked);
  }
};

}  // namespace mendfs::answers

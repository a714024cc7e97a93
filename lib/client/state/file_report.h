// What this mount has still to report of one file to the metaserver: times of reads and writes, and what chmod, chown
// and utimes have set meanwhile. Also whether the metaserver knows that this mount writes the file. (The size to report
// is known to FileWrites.) Reporter is its owner: nobody else sees or changes it. Pure; loop thread only.
#pragma once

#include <cstdint>
#include <optional>

#include "client/session/meta_client.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

/// Times, mode and owner as they are to be.
struct Unreported {
  std::optional<std::int64_t> mtime;
  std::optional<std::int64_t> ctime;  // of the last of these changes; there is one if there is an mtime
  std::optional<std::int64_t> atime;
  std::optional<std::uint32_t> mode;
  std::optional<std::uint32_t> uid;
  std::optional<std::uint32_t> gid;
  bool are_times_set = false;  // by hand, some of them
  bool is_mtime_set = false;

  /// The content has changed.
  void change_content(std::int64_t now) {
    mtime = ctime = now;
    is_mtime_set = false;
  }
  /// Takes what a chmod, chown or utimes sets.
  void set(const protocol::SetAttributesRequest& request, std::int64_t now);
  /// What was reported is forgotten. Times that have changed since stay.
  void remove(const Unreported& reported);
  /// The metaserver was told of `request` by itself, so it counts more than what was set or written before. `changed`:
  /// the ctime that it gave. What is left to report was there before, and is as new.
  void remove(const protocol::SetAttributesRequest& request, std::int64_t changed);

  /// Whether mode or owner are to be other than they are known to be.
  bool changes_mode_or_owner(const protocol::Attributes& known) const;
  void write_to(protocol::ReportRequest* report) const;
  void show_in(protocol::Attributes* attributes) const;
};

struct FileReport {
  Unreported unreported;
  bool is_report_due = false;       // somebody is about to report the times
  bool was_reported_early = false;  // beside an fdatasync, which does not need that
  bool ends_in_hole = false;        // for the next report
  std::uint64_t hole_end = 0;       // and for each that tells this size again
  bool is_ahead_of_bytes = false;   // the last report was sent while writes were still queued

  // The session's write mark.
  bool has_mark = false;      // it is at the metaserver
  bool is_written = false;    // since it was set
  bool may_owe = false;       // the metaserver asks for a report before it tells others of the file
  bool is_told_soon = false;  // the file was closed, and a call for many is about to report it and to remove its mark
  std::uint64_t mark_epoch = 0;  // in which it was set last

  /// The last time of a write that an fsync has reported.
  std::optional<std::int64_t> durable_mtime;
};

}  // namespace mendfs::client

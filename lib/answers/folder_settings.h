// The folders with settings of their own: the answer to settings.list.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "block/inherited_settings.h"

namespace mendfs::answers {

struct SnapshotCounts {
  std::uint32_t hourly = 0;
  std::uint32_t daily = 0;
  std::uint32_t weekly = 0;
  std::int64_t hold_seconds = 0;

  template <class V>
  void fields(V& v) {
    v("hourly", hourly);
    v("daily", daily);
    v("weekly", weekly);
    v("hold_seconds", hold_seconds);
  }
};

struct OwnSettings {
  std::string path;
  // These are in effect in the folder, whether it has inherited them or not.
  std::uint32_t copies = 0;
  std::uint32_t write_min = 0;
  std::uint32_t block_size = 0;
  std::uint32_t stripe_size = 0;
  InheritedSettings inherited;
  // These are set only if the folder itself has them.
  std::optional<std::uint64_t> quota_bytes;
  std::optional<std::uint64_t> quota_files;
  std::optional<std::int64_t> trash_seconds;  // 0: the trash is off
  std::optional<SnapshotCounts> schedule;

  template <class V>
  void fields(V& v) {
    v("path", path);
    v("copies", copies);
    v("write_min", write_min);
    v("block_size", block_size);
    v("stripe_size", stripe_size);
    v.flat(inherited);
    v("quota_bytes", quota_bytes);
    v("quota_files", quota_files);
    v("trash_seconds", trash_seconds);
    v("schedule", schedule);
  }
};

struct OwnSettingsPage {
  std::vector<OwnSettings> folders;  // in no order. A page may be empty without being the last.
  std::string next;                  // empty on the last page

  template <class V>
  void fields(V& v) {
    v("folders", folders);
    v("next", next);
  }
};

}  // namespace mendfs::answers

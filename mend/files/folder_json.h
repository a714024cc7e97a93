// What `mend du`, `trash`, `versions` and `snapshot` print with --json. Each struct is a view of a reply, which must
// outlive it. Scripts rely on each key's name, type and unit. Pure, but for the names of users.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "mend/files/folder_text.h"
#include "protocol/meta/folder.h"

namespace mendfs::mend {

template <class View, class Item>
std::vector<View> views_of(const protocol::FolderReply& reply, const std::vector<Item>& items) {
  std::vector<View> views;
  views.reserve(items.size());
  for (const Item& item : items) views.push_back({reply, item});
  return views;
}

struct AmountJson {
  std::string path;
  protocol::Amount amount;
  template <class V>
  void fields(V& v) const {
    v("path", path);
    v("bytes", json_number(amount.bytes));
    v("files", json_number(amount.files));
    v("directories", json_number(amount.directories));
  }
};

struct SettingsJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v("quota_bytes", json_number(reply.quota_bytes));
    v("quota_files", json_number(reply.quota_files));
    v("trash_seconds", reply.trash / 1'000'000'000);
  }
};

struct SumsJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v.flat(AmountJson{reply.path, reply.amount});
    v.flat(SettingsJson{reply});
  }
};

struct TrashEntryJson {
  const protocol::FolderReply& reply;
  const protocol::TrashEntry& entry;
  std::optional<std::uint64_t> number = std::nullopt;  // only in a list of versions
  template <class V>
  void fields(V& v) const {
    v("path", protocol::joined_path(reply.path, entry.path));
    v("type", kind_of_mode(entry.mode));
    v("inode", json_number(entry.inode));
    v("size", json_number(entry.size));
    v("owner_uid", json_number(entry.uid));
    v("mtime_ns", std::to_string(entry.mtime));
    v("reason", to_string(entry.reason));
    v("time_ns", std::to_string(entry.time));
    v("until_ns", std::to_string(entry.until));
    v("user", user_name(entry.by.uid));
    v("client", entry.client);
    v("number", number);
    if (!entry.snapshot.empty()) v("snapshot", entry.snapshot);
    if (entry.by.uid != protocol::Actor::kUnknown) v("uid", json_number(entry.by.uid));
  }
};

struct TrashJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v("path", reply.path);
    v("incomplete_until_ns", std::to_string(reply.incomplete_until));
    v("entries", views_of<TrashEntryJson>(reply, reply.entries));
  }
};

struct VersionsJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    std::vector<TrashEntryJson> versions = views_of<TrashEntryJson>(reply, reply.entries);
    for (std::size_t i = 0; i < versions.size(); ++i) versions[i].number = i + 1;
    v("path", reply.path);
    v("incomplete_until_ns", std::to_string(reply.incomplete_until));
    v("versions", versions);
  }
};

struct EmptiedJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v.flat(AmountJson{reply.path, reply.amount});
    v("left", reply.left);
  }
};

struct RestoredJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    std::vector<protocol::FolderReply::Beside> beside = reply.beside;
    for (protocol::FolderReply::Beside& one : beside) one.path = protocol::joined_path(reply.path, one.path);
    v.flat(AmountJson{reply.path, reply.amount});
    v("beside", beside);
    v("beside_count", reply.beside_count);
    v("left", reply.left);
  }
};

struct PlannedJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v.flat(AmountJson{reply.path, reply.amount});
    v("first_entries", views_of<TrashEntryJson>(reply, reply.entries));
    v("beside_count", reply.beside_count);
  }
};

struct SnapshotJson {
  const protocol::FolderReply& reply;
  const protocol::SnapshotInfo& snapshot;
  template <class V>
  void fields(V& v) const {
    v("name", snapshot.name);
    v("time_ns", std::to_string(snapshot.time));
    v("pending", snapshot.is_pending);
    v("scheduled", snapshot.is_scheduled);
    v("inherited", snapshot.is_inherited);
    v("frees_bytes", snapshot.frees);
    if (snapshot.held_until != 0) v("held_until_ns", std::to_string(snapshot.held_until));
    if (!snapshot.is_inherited) v.flat(AmountJson{protocol::joined_path(reply.path, snapshot.path), snapshot.amount});
  }
};

struct ScheduleCountsJson {
  const protocol::Schedule& schedule;
  template <class V>
  void fields(V& v) const {
    v("hourly", schedule.hourly);
    v("daily", schedule.daily);
    v("weekly", schedule.weekly);
    if (schedule.hold != 0) v("hold_seconds", schedule.hold / 1'000'000'000);
  }
};

struct SnapshotsJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v("path", reply.path);
    v("snapshots", views_of<SnapshotJson>(reply, reply.snapshots));
    v("schedule", ScheduleCountsJson{reply.schedule});
    v("held_bytes", reply.held_by_snapshots);
  }
};

struct ScheduleJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v("path", reply.path);
    v.flat(ScheduleCountsJson{reply.schedule});
  }
};

struct PathChangeJson {
  const protocol::FolderReply& reply;
  const protocol::PathChange& change;
  template <class V>
  void fields(V& v) const {
    v("path", change.path);
    v("change", change_text(change.kind));
    v("type", kind_of_mode(change.mode));
  }
};

struct DiffJson {
  const protocol::FolderReply& reply;
  template <class V>
  void fields(V& v) const {
    v("path", reply.path);
    v("changes", views_of<PathChangeJson>(reply, reply.changes));
    v("unreadable_folders", reply.left);
  }
};

}  // namespace mendfs::mend

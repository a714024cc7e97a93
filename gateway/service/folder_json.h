// What the routes of folder_routes.h answer. Each struct is a view of a reply, which must outlive it. Its `path` is the
// one that was asked about. Clients rely on each key's name, type and unit. Pure.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/http/message.h"
#include "gateway/site/replies.h"
#include "protocol/meta/folder.h"

namespace mendfs::gateway::folder_json {

/// These answers have nulls, which rpc::to_value() cannot give. So their fields() are written to JSON directly.
struct Keys {
  Json& object;
  void operator()(const char* key, Json value) { object[key] = std::move(value); }
  void since(Level /*level*/, const char* key, Json value) { (*this)(key, std::move(value)); }
  template <class View>
  void flat(View&& part) {
    part.fields(*this);
  }
};

template <class View>
Json of(const View& view) {
  Json object;
  Keys{object}.flat(View(view));  // some fields() are not const
  return object;
}

inline double seconds_in(std::int64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e9; }
inline Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

inline const char* type_of(std::uint32_t mode) {
  if (S_ISREG(mode)) return "file";
  if (S_ISDIR(mode)) return "folder";
  return S_ISLNK(mode) ? "symlink" : "other";
}

struct Amount {
  const protocol::Amount& amount;
  void fields(Keys& v) const {
    v("bytes", amount.bytes);
    v("files", amount.files);
    v("folders", amount.directories);
  }
};

struct Sums {
  std::string path;
  const protocol::FolderReply& reply;
  void fields(Keys& v) const {
    v("path", path);
    v.flat(Amount{reply.amount});
    v("quota_bytes", reply.quota_bytes);
    v("quota_files", reply.quota_files);
    v("trash_seconds", seconds_in(reply.trash));
  }
};

struct Entry {
  std::string path;
  const protocol::TrashEntry& entry;
  void fields(Keys& v) const {
    v("path", protocol::joined_path(path, entry.path));
    v("type", type_of(entry.mode));
    v("size", entry.size);
    v("modified", seconds_in(entry.mtime));
    v("uid", entry.uid);
    v("reason", protocol::to_string(entry.reason));
    v("time", seconds_in(entry.time));
    v("until", seconds_in(entry.until));
    v("by", entry.by.uid == protocol::Actor::kUnknown ? Json() : Json(entry.by.uid));
    v("client", entry.client);
    v("snapshot", text_or_null(entry.snapshot));
  }
};

/// JSON carries only UTF-8, so a name with other bytes can be reached only by this address.
inline std::string address_in_trash(const std::string& path) {
  std::string address = "/api/trash";
  for (const char byte : path) address.append(byte == '/' ? "/" : encode_percent(std::string_view(&byte, 1)));
  return address;
}

struct Trash {
  std::string path;
  const protocol::FolderReply& page;
  void fields(Keys& v) const {
    Json entries = Json::array();
    for (const protocol::TrashEntry& entry : page.entries) {
      entries.push_back(of(Entry{path, entry}));
      entries.back()["url"] = address_in_trash(protocol::joined_path(path, entry.path));
    }
    v("path", path);
    v("entries", std::move(entries));
    v("incomplete_until", seconds_in(page.incomplete_until));
    v("next", text_or_null(page.next));
  }
};

struct Versions {
  std::string path;
  const std::vector<protocol::TrashEntry>& entries;
  void fields(Keys& v) const {
    Json versions = Json::array();
    for (const protocol::TrashEntry& entry : entries) {
      versions.push_back(of(Entry{path, entry}));
      versions.back()["number"] = versions.size();
    }
    v("path", path);
    v("versions", std::move(versions));
  }
};

struct Restored {
  std::string path;
  const protocol::FolderReply& reply;
  void fields(Keys& v) const {
    Json beside = Json::array();
    for (const protocol::FolderReply::Beside& one : reply.beside)
      beside.push_back(of(protocol::FolderReply::Beside{protocol::joined_path(path, one.path), one.name}));
    v("path", path);
    v.flat(Amount{reply.amount});
    v("beside", std::move(beside));
    v("beside_count", reply.beside_count);
    v("left", reply.left);
  }
};

struct Emptied {
  std::string path;
  const protocol::FolderReply& reply;
  void fields(Keys& v) const {
    v("path", path);
    v.flat(Amount{reply.amount});
    v("left", reply.left);
  }
};

struct Snapshot {
  std::string path;
  const protocol::SnapshotInfo& snapshot;
  void fields(Keys& v) const {
    v("path", snapshot.is_inherited ? Json() : Json(protocol::joined_path(path, snapshot.path)));
    v.flat(Amount{snapshot.amount});
    v("name", snapshot.name);
    v("time", seconds_in(snapshot.time));
    v("pending", snapshot.is_pending);
    v("scheduled", snapshot.is_scheduled);
    v("held_until", snapshot.held_until == 0 ? Json() : Json(seconds_in(snapshot.held_until)));
  }
};

struct Schedule {
  const protocol::Schedule& schedule;
  void fields(Keys& v) const {
    v("hourly", schedule.hourly);
    v("daily", schedule.daily);
    v("weekly", schedule.weekly);
  }
};

struct Snapshots {
  std::string path;
  const protocol::FolderReply& page;
  void fields(Keys& v) const {
    Json snapshots = Json::array();
    for (const protocol::SnapshotInfo& snapshot : page.snapshots) snapshots.push_back(of(Snapshot{path, snapshot}));
    v("path", path);
    v("snapshots", std::move(snapshots));
    v("schedule", of(Schedule{page.schedule}));
    v("next", text_or_null(page.next));
  }
};

}  // namespace mendfs::gateway::folder_json

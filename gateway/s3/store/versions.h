// The versions of a key are those of its file's name (docs/using/undo.md). Nothing here destroys an old one. For one
// user; loop thread only.
//
// The id of a version is content_of() its file, so it stays when the file is replaced. "null" stands for the current
// one. A key that has only old versions has a delete marker in front of them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "gateway/s3/store/objects.h"
#include "gateway/s3/store/trashed_keys.h"

namespace mendfs::gateway::s3 {

struct Version {
  Listed listed;  // may be a common prefix
  bool is_latest = false;
  bool is_delete_marker = false;
};
struct VersionPage {
  std::vector<Version> entries;  // by their keys, and of each the newest first
  bool is_truncated = false;
};

class KeyVersions {
 public:
  /// An administrator also sees the old versions of others.
  KeyVersions(Tree& tree, Objects& objects, Records& records, bool is_admin)
      : tree_(tree), objects_(objects), records_(records), is_admin_(is_admin) {}

  /// Without an ID, it opens the current version. Fails with NoSuchVersion, or with MethodNotAllowed for a delete
  /// marker.
  Task<Result<Object>> open(Key key, std::optional<std::string> id);
  /// Works like Objects::remove() if there is no ID, or that of the current version. Fails with AccessDenied for other
  /// versions.
  Task<Result<void>> remove(Key key, std::optional<std::string> id, Condition condition);
  /// With `after_id`, it begins within the key `query.after`.
  Task<Result<VersionPage>> list(SortedFolders& folders, TrashedKeys& trashed, ListQuery query, std::string after_id);

 private:
  using History = Task<Result<std::vector<Version>>>;
  struct Old {
    protocol::TrashEntry entry;
    protocol::Attributes attributes;
  };
  Task<Result<std::optional<protocol::Attributes>>> find_current(Key key);
  Task<Result<std::vector<Old>>> find_old(Key key);
  /// If no file has the key now, only `latest.key` is set.
  History history_of(std::string bucket, Listed latest, bool has_trash);
  History history_behind(std::string bucket, std::string key, std::string id);

  Tree& tree_;
  Objects& objects_;
  Records& records_;
  const bool is_admin_;
};

}  // namespace mendfs::gateway::s3

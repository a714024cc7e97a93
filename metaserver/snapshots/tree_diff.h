// The paths that differ between two states of a folder, some at a time. It walks both, but not the folders in which
// nothing has changed. The later one may be the present, and change between two calls. Loop thread only.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/namespace.h"
#include "metaserver/undo/subject.h"
#include "protocol/meta/snapshot.h"

namespace mendfs::metaserver {

/// Returns whether a backup of the one would do for the other. The names in a directory do not count, nor its times. A
/// file that was open for writing is like no other.
Result<bool> are_alike(Namespace& names, const protocol::Attributes& one, const protocol::Attributes& other);

class TreeDiff {
 public:
  /// Holds the inodes that have one name in the earlier and the later state.
  struct Pair {
    std::string name;
    std::optional<protocol::Attributes> before;
    std::optional<protocol::Attributes> after;
  };

  /// Folders that the subject's user may not list are passed over. `oldest` is the older one of the two states.
  TreeDiff(Subject& subject, SnapshotRecord oldest) : subject_(subject), oldest_(std::move(oldest)) {}
  /// Goes on after the path `cursor`; from the beginning if that is empty.
  Result<void> begin(Pair top, const std::string& cursor);
  bool is_done() const { return !top_ && folders_.empty(); }
  /// Brings the listings that next() is about to read into memory, and keeps the loop free. Requires: !is_done().
  Task<void> load();
  /// Looks at one more name.
  Result<std::optional<protocol::PathChange>> next();
  /// Returns the path that was looked at last.
  const std::string& cursor() const { return cursor_; }
  /// Counts the folders that next() has found and the user may not list.
  std::uint64_t passed_over() const { return passed_over_; }

 private:
  struct Folder {
    InodeNumber before = 0;  // 0: it is no folder then
    InodeNumber after = 0;
    std::string path;  // with a slash at its end, or empty
    std::uint64_t cookie = 0;
    bool is_read = false;
    std::deque<Pair> left = {};
    std::string done_up_to = {};  // of the names with the first cookie that is to come
  };

  /// Descends into the pair if it is a folder that the user may list, and that may have a change. Returns whether it
  /// did.
  Result<bool> enter(const Pair& pair, std::string path);
  Result<bool> is_unchanged(const Folder& folder);
  Result<void> read_more(Folder& folder);

  Subject& subject_;
  SnapshotRecord oldest_;
  std::optional<Pair> top_;  // until it is looked at
  std::vector<Folder> folders_;
  std::string cursor_;
  std::uint64_t passed_over_ = 0;
};

struct PairedNames {
  std::map<std::pair<std::uint64_t, std::string>, TreeDiff::Pair> pairs;  // by cookie and name
  std::uint64_t until = UINT64_MAX;  // the cookie to go on with; UINT64_MAX: these are the last
};
/// Pairs the next names above `cookie` of two directories. A directory that is 0 has none.
Result<PairedNames> pair_names(Namespace& names, InodeNumber before, InodeNumber after, std::uint64_t cookie);

}  // namespace mendfs::metaserver

// Promises: versions of writes that are still to come, so that a session can send these to all holders itself.
//
// For each file that one session writes and syncs again and again: the version of its next synced write here
// (docs/decisions/0019-promised-versions.md). Such a promise holds until anything else is written to the file here; so
// what is written under it is newer than all there is.
//
// For each session that makes files: the version of the first write to a file that it makes later
// (docs/decisions/0022-first-writes.md). So what is written under it is older than all else that is written to that
// file. Pure; one thread.
#pragma once

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "block/types.h"
#include "dataserver/replication/base/versions.h"
#include "env/loop.h"

namespace mendfs::replication {

class Promises {
 public:
  /// Takes the versions from `versions`, which outlives it.
  explicit Promises(Versions& versions) : versions_(versions) {}

  /// Something is written to the file in the ordinary way: what was promised holds no more.
  void take_back(InodeNumber inode, const SessionId& writer);
  /// After a synced write of this session: the version of its next one, or {} if it does not sync often, or another
  /// session writes to the file too.
  Version give(InodeNumber inode, const SessionId& writer, Time now);
  /// Whether the promise holds; it is used up then.
  bool use(InodeNumber inode, const SessionId& writer, Version version);

  /// The version of the first write of this session to a file that it makes from now on.
  Version give_first(const SessionId& writer, Time now);
  /// Whether that promise holds; it is used up then.
  bool use_first(const SessionId& writer, Version version);

  /// It was used up, and nothing could be written under it.
  void add_unused(Version version, Time now) { unused_.push_back({now, version}); }

  /// Versions that were promised and not used here, once no client sends anything under them any more; each once.
  /// Another holder may have got a write under them.
  std::vector<Version> take_unused(Time now);
  /// Nothing is promised or to be taken.
  bool empty() const { return files_.empty() && first_.empty() && unused_.empty(); }

 private:
  struct File {
    SessionId writer;
    bool is_shared = false;  // the write before the last was another session's
    Version promised;        // {}: none
    Time synced{};
  };
  void withdraw(File* file);

  Versions& versions_;
  std::map<InodeNumber, File> files_;
  std::deque<std::pair<Time, InodeNumber>> synced_;  // oldest first
  struct First {
    SessionId writer;
    Time since{};
  };
  std::map<Version, First> first_;  // so oldest first
  struct Unused {
    Time since{};
    Version version;
  };
  std::vector<Unused> unused_;
};

}  // namespace mendfs::replication

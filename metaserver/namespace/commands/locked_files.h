// Locks as they are stored: by file, and by session so that its end has nothing to search for.
#pragma once

#include <string>
#include <vector>

#include "metaserver/namespace/tables/context.h"
#include "protocol/meta/file_locks.h"

namespace mendfs::metaserver {

using protocol::FileLock;
using protocol::FileLocks;
using protocol::LockOwner;

struct LockedFile {
  FileLocks locks;
  // The name by which somebody last came to lock it, for people: it may have another one now.
  InodeNumber parent = 0;
  std::string name;
  template <class V>
  void fields(V& v) {
    v("locks", locks);
    v("parent", parent);
    v("name", name);
  }
};

/// Without locks if nobody has any.
Result<LockedFile> load_locked_file(State& state, InodeNumber inode);
/// In place of what is there.
Result<void> store_locked_file(State& state, InodeNumber inode, const LockedFile& file);

/// The files on which the session has locks.
Result<std::vector<InodeNumber>> files_locked_by(State& state, const SessionId& session);
/// The session has none any more.
Result<void> end_locks(State& state, const SessionId& session);

/// A restore may have taken the last locks: none is granted before all open sessions have claimed theirs, or ended.
Result<void> expect_claims(State& state);
/// Those that have not.
Result<std::vector<SessionId>> unclaimed_sessions(State& state);

}  // namespace mendfs::metaserver

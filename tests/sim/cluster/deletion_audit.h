// Whether what was deleted is gone: every file that nobody can open has neither an inode nor a block.
#pragma once

#include <set>
#include <string>

#include "env/env.h"
#include "env/task.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

/// Waits until every dataserver has blocks of these files only, by their data numbers, has freed the space of the
/// others, and the metaserver has no other inode but the root. Blocks may be there of files `lost`, whose creation a
/// restore took: nobody knows that they ever were. What is left over; empty: nothing.
Task<std::string> find_leftovers(Env& env, Cluster& cluster, std::set<InodeNumber> files, std::set<InodeNumber> lost,
                                 Duration patience = kSettlesWithin);

/// Under whatever names they have. Answers what went wrong.
Task<std::string> remove_from_root(client::Filesystem& filesystem, std::set<InodeNumber> inodes);

}  // namespace mendfs::sim

// The dataservers of the filesystem, for the commands that name them.
#pragma once

#include "metaserver/namespace/records/command.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

/// Unavailable before the filesystem is made.
Result<ClusterRecord> load_cluster(State& state);
/// InvalidArgument: there is none, or it has left for good.
Result<void> check_server(const ClusterRecord& cluster, Slot slot);
/// Gives it the next slot, and keeps `cluster`. `born`: as in SlotRecord.
Slot add_server(State& state, ClusterRecord& cluster, const NewSlot& server, const Generation& born);
/// People's commands may still say so.
Result<void> keep_former_address(State& state, Slot slot, const std::string& address);
/// Terms and numbers of lists are one count.
std::uint64_t next_term(Counters& counters);

}  // namespace mendfs::metaserver

// What a metaserver keeps in its directory about the way back from a restore (commit/restore_gate.h). Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "answers/checkpoints.h"
#include "env/env.h"
#include "env/task.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// Returns the checkpoints that were made before a restore, the oldest first. They stay listed until the first
/// checkpoint after it is accepted, but are a way back only while RestoreGate::is_closed().
std::vector<std::string> saved_checkpoints(Disk& disk);
Task<Result<void>> add_saved_checkpoint(Disk& disk, std::string name);
Result<void> forget_saved_checkpoints(Disk& disk);

/// The epoch of the last restore that is known here to be accepted; 0: none. No command may say that before the
/// conversion, and a later restore takes such a command back.
std::uint64_t accepted_here(Disk& disk);
Task<Result<void>> accept_here(Disk& disk, std::uint64_t epoch);

/// Returns the cuts and new tops that the checkpoint had yet to tell the dataservers, but not its deletions. There are
/// none if it is of another filesystem than `cluster`, or from before a restore that was accepted.
Task<Result<std::vector<protocol::CutRecord>>> find_untold_in_checkpoint(Env& env, ClusterId cluster, std::string name);

/// Whether a saved checkpoint may have a held snapshot that `present` lacks. One that is missing or damaged is no way
/// back. One that cannot be read now may have any.
Task<Result<bool>> has_dropped_hold(Env& env, Namespace& present);

/// Returns what a checkpoint has, and the present metadata has neither under a name nor in its trash. The comparison
/// ends at the deadline.
Task<Result<answers::CheckpointSurplus>> find_only_in_checkpoint(Env& env, Namespace& present, std::string name,
                                                                 Time deadline);

}  // namespace mendfs::metaserver

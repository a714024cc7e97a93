// How a metaserver starts from a checkpoint. Its directory has a file "restore" with the name of one: the next start
// takes that state, and a new log, in place of what there is. So it also works when the directory is damaged.
// An export that lies among the checkpoints is restored like them.
//
//   20260131-120000 7 d4:2222 d5:2222     name, last epoch and present dataservers; who writes it by hand may leave out
//                                         all but the name
//   accepted                              no checkpoint: ring.accept_old_metadata has not come to its end
//   recover 7 d4:2222                     no checkpoint: it goes on alone with what it has (group_recovery.h)
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "block/types.h"
#include "env/env.h"
#include "env/task.h"
#include "metaserver/group/holds.h"
#include "metaserver/log/log.h"

namespace mendfs::metaserver {

constexpr const char* kRestoreName = "restore";
/// Each checkpoint is a store in this directory.
constexpr const char* kCheckpointsName = "checkpoints";
inline std::string checkpoint_path(const std::string& name) { return std::string(kCheckpointsName) + "/" + name; }

/// The names of the checkpoints as they were made, one in a line. Names are times, and a clock can be wrong.
constexpr const char* kOrderName = "checkpoint-order";
inline bool is_unfinished_checkpoint(const std::string& name) { return name.find('.') != std::string::npos; }
/// In the order in which they were made.
Result<std::vector<std::string>> checkpoint_names(Disk& disk);

/// A file with the name of the newest checkpoint that shares nothing with the state.
constexpr const char* kDailyName = "daily-checkpoint";
/// Empty: there is none.
std::string daily_checkpoint(Disk& disk);

struct Restored {
  LogIndex index = 0;      // the state is as of this entry, and a new log has to begin after it; 0: no need
  std::uint64_t over = 0;  // the last epoch before; 0: nothing is being restored
  /// Addresses. Those that the checkpoint names may all be gone.
  std::vector<std::string> dataservers = {};
  bool is_recovery = false;   // the state stays
  bool leaves_group = false;  // of a recovery: the new group is still to be begun
};

struct CheckpointFacts {
  ClusterId cluster;
  std::uint64_t epoch = 0;
  LogIndex index = 0;
  Holds holds = {};
};
/// Reads all of it. NotFound: there is no such checkpoint; Corruption: it is
/// damaged.
Task<Result<CheckpointFacts>> check_checkpoint(Env& env, std::string name);
/// The next start begins with the checkpoint `name`. `present`: the epoch and the dataservers.
Task<Result<void>> ask_for_restore(Disk& disk, std::string name, Restored present);
/// The next start leaves the group, and goes on alone.
Task<Result<void>> ask_for_recovery(Disk& disk, Restored present);
/// Until forget_restore(), each start compares its metadata with the data of half of the dataservers at least.
Task<Result<void>> note_accepting(Disk& disk);
bool is_accepting(Disk& disk);
/// Before log and state are opened. Errors as of check_checkpoint(), and then nothing has happened.
Task<Result<Restored>> restore_if_asked(Env& env);
/// For a state without a log, before it is opened. Answers the entry that it is as of.
Result<LogIndex> begin_at_state(Env& env);
/// The new log has begun. Until forget_restore(), each start knows that the dataservers may not obey yet.
Task<Result<void>> note_restored(Disk& disk, Restored restored);
/// Of a restore that is under way.
Result<std::vector<std::string>> named_dataservers(Disk& disk);
Task<Result<void>> forget_restore(Disk& disk);
/// Another metaserver leads. No start goes on with this restore until somebody asks for it again: else it would take
/// over, with old names, the next time that the other one is away.
Task<Result<void>> refuse_restore(Disk& disk);

}  // namespace mendfs::metaserver

// The rules by which earlier releases applied their commands. A metaserver that was killed, a member of a group and a
// rescue copy all have commands in their logs that the state lacks. Such a command must have the same result as when it
// was logged, because later commands and the dataservers rely on that result. For example, if MoveData drew one more
// inode number than it did then, all later commands would name the wrong inodes.
//
// Each predicate takes the level of the state (Context::level), and returns true if the old rule applies. No rule may
// ever change or be removed. Pure.
//
// Nobody logs the following commands any more. They keep their tags and their apply_body() for old logs:
//
//   command                          what is logged in its place
//   StartEpoch                       BeginEpoch
//   CreateCluster                    MakeCluster
//   LapseSession                     FenceSession
//   RenewRings                       SetPool
//   protocol::SettleRequest          protocol::ReportRequest
//   protocol::SetAttributesRequest   SetAttributes
//
// Old logs also have commands between the pages of CountNames and CountInodes. So commands must still work, or be
// refused as they were, while names or inodes are uncounted.
#pragma once

#include "base/release.h"

namespace mendfs::metaserver::old_logs {

// The rules of level 16.

/// The state does not say when it was restored. The BeginEpoch that leaves this level therefore pauses the census as if
/// the restore had just happened.
constexpr bool lacks_time_of_restore(Level level) { return level < 17; }

/// The cuts that follow a DeclareLost get no higher numbers than other cuts. The dataservers know them by those
/// numbers.
constexpr bool numbers_cuts_regardless_of_losses(Level level) { return level < 17; }

/// An inode does not record when utimes set its mtime.
constexpr bool forgets_when_mtime_was_set(Level level) { return level < 17; }

// The rules of levels 16 and 17: epochs and restores.

/// Each start of a leader overwrites the index at which the next epoch begins, even if the previous start ended before
/// its epoch began.
constexpr bool overwrites_start_index(Level level) { return level < 18; }

/// AcceptLoss writes no RestoreRecord. It holds the trash and pauses the merges for a day instead.
constexpr bool lacks_restore_record(Level level) { return level < 18; }

/// TakePlace takes any orphan without permissions for the copy of a migration, even if the orphan has an atime.
constexpr bool recognises_copy_by_mode_alone(Level level) { return level < 18; }

/// TakePlace queues no merge below the layers that it finds or makes.
constexpr bool leaves_restored_layers_unqueued(Level level) { return level < 18; }

/// A restore logs a file's new top before that top's cuts, so the queued note of the top lacks them. No command asks
/// this. It matters when a restore reads the queues of a saved checkpoint that has this level.
constexpr bool notes_top_without_cuts(Level level) { return level < 18; }

// The rules of levels 16 and 17: sizes and times.

/// A size that a truncate or a hole sets is not queued for the dataservers.
constexpr bool keeps_sizes_from_dataservers(Level level) { return level < 18; }

/// AcknowledgeCuts also drops the last truncate before a seal.
constexpr bool drops_truncate_before_seal(Level level) { return level < 18; }

/// A write leaves a file's times as they are if a wrong clock has put them far into the future.
constexpr bool keeps_times_of_wrong_clock(Level level) { return level < 18; }

/// RecoverSize changes the mtime only if the file grows, although the lost writer may have overwritten bytes.
constexpr bool keeps_mtime_of_lost_writer(Level level) { return level < 18; }

/// Giving up a lock after a write counts as a change of the content, even if the file has been closed since.
constexpr bool counts_unlock_as_write(Level level) { return level < 18; }

// The rules of levels 16 and 17: layers, snapshots and the trash.

/// MoveData leaves a note, which takes an inode number, only for a file that has layers.
constexpr bool moves_data_without_note(Level level) { return level < 18; }

/// A layer is not queued for tidying if only a file in the trash or in a snapshot lies on it.
constexpr bool leaves_layers_of_kept_files(Level level) { return level < 18; }

/// The frozen copy of a file that is open for writing has the file's mtime, and not the time of the freeze.
constexpr bool freezes_with_files_mtime(Level level) { return level < 18; }

/// Directories have no change marks (change_marks.h).
constexpr bool lacks_change_marks(Level level) { return level < 18; }

/// A file that returns from the trash is queued neither for a merge nor for a migration to its folder's settings.
constexpr bool queues_nothing_for_restored_file(Level level) { return level < 18; }

/// RestoreVersion gives an entry of the trash its former name, even if the command names another one.
constexpr bool ignores_name_for_version(Level level) { return level < 18; }

// The rules of levels 16 and 17: sessions and users.

/// OpenSession leaves the release of a session that is open already as it is.
constexpr bool keeps_first_release_of_session(Level level) { return level < 18; }

/// An access key and its secret have only letters and digits, and at least kOldUserKeySizeMin of them.
constexpr bool allows_only_alphanumeric_keys(Level level) { return level < 18; }

/// A user cannot keep the access key when the secret is replaced.
constexpr bool refuses_own_access_key(Level level) { return level < 18; }

// The rules of levels 16 to 18.

/// SetRedundancy sets the ctime of its directory.
constexpr bool sets_ctime_with_redundancy(Level level) { return level < 19; }

}  // namespace mendfs::metaserver::old_logs

// Answers those requests of fs.folder that are about snapshots (protocol/meta/folder.h). Administrators take and delete
// them: a snapshot keeps space that no quota counts. Loop thread only.
#pragma once

#include <string>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/snapshots/scheduler.h"
#include "metaserver/snapshots/snapshot_keeper.h"
#include "metaserver/snapshots/snapshot_space.h"
#include "metaserver/undo/subject.h"
#include "protocol/meta/folder.h"

namespace mendfs::metaserver {

class SnapshotAnswers {
 public:
  SnapshotAnswers(Leading& leading, SnapshotKeeper& keeper, Scheduler& scheduler, SnapshotSpace& space)
      : leading_(leading), keeper_(keeper), scheduler_(scheduler), space_(space) {}

  using Answer = Task<Result<protocol::FolderReply>>;
  // The caller has checked the rights that the operation needs.
  Answer handle(Subject& subject, protocol::folder_op::ListSnapshots);
  Answer handle(Subject& subject, protocol::folder_op::CompareSnapshots compare);
  Answer handle(Subject& subject, protocol::folder_op::CreateSnapshot create);
  Answer handle(Subject& subject, protocol::folder_op::DeleteSnapshot remove);
  Answer handle(Subject& subject, protocol::folder_op::ScheduleSnapshots set);
  Answer handle(Subject& subject, protocol::folder_op::HoldSnapshot hold);

 private:
  /// Finds a snapshot among those that contain the folder.
  Result<SnapshotRecord> named(InodeNumber folder, const std::string& name);
  /// Finds one that was taken of the subject's folder itself.
  Result<SnapshotRecord> own_named(const Subject& subject, const std::string& name);
  /// As SnapshotInfo::held_until.
  WallTime held_until(const SnapshotRecord& snapshot) const;

  Leading& leading_;
  SnapshotKeeper& keeper_;
  Scheduler& scheduler_;
  SnapshotSpace& space_;
};

}  // namespace mendfs::metaserver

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
  /// Requires: request.is_about_snapshots().
  Answer answer(Subject& subject, protocol::FolderRequest request);

 private:
  Answer act(Subject& subject, protocol::Attributes folder, protocol::FolderRequest request);
  Answer list(Subject& subject, InodeNumber folder, std::string after);
  Answer compare(Subject& subject, protocol::Attributes folder, protocol::FolderRequest request);
  Answer create(InodeNumber folder, std::string name);
  Answer remove(InodeNumber folder, std::string name);
  Answer set_schedule(InodeNumber folder, protocol::Schedule schedule);
  /// Of those that have the folder.
  Result<SnapshotRecord> named(InodeNumber folder, const std::string& name);

  Leading& leading_;
  SnapshotKeeper& keeper_;
  Scheduler& scheduler_;
  SnapshotSpace& space_;
};

}  // namespace mendfs::metaserver

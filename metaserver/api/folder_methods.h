// fs.folder: sums, quotas, the trash, versions and snapshots, for `mend` and for the users of mounts and gateways
// (protocol/meta/folder.h). Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/snapshots/snapshot_answers.h"
#include "metaserver/undo/trash_editor.h"
#include "protocol/meta/folder.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class FolderMethods {
 public:
  FolderMethods(Leading& leading, Delegations& delegations, SnapshotAnswers& snapshots, Lowerings& lowerings)
      : leading_(leading), delegations_(delegations), snapshots_(snapshots), editor_(leading, lowerings) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Answer = Task<Result<protocol::FolderReply>>;
  Task<std::string> serve(std::string packed);
  Answer answer(protocol::FolderRequest request);
  /// Calls the handler of the request's operation. Without one, this does not compile.
  Answer dispatch(Subject& subject);

  // The handlers. SnapshotAnswers has those of snapshots.
  Answer handle(Subject& subject, protocol::folder_op::Measure);
  Answer handle(Subject& subject, protocol::folder_op::Set set);
  Answer handle(Subject& subject, protocol::folder_op::ListTrash);
  Answer handle(Subject& subject, protocol::folder_op::RestoreTrash restore);
  Answer handle(Subject& subject, protocol::folder_op::RestoreTrashTo restore);
  Answer handle(Subject& subject, protocol::folder_op::PlanRestore plan);
  Answer handle(Subject& subject, protocol::folder_op::EmptyTrash);
  Answer handle(Subject& subject, protocol::folder_op::ListVersions);
  Answer handle(Subject& subject, protocol::folder_op::RestoreVersion restore);

  /// The newest comes first: a version's number is its place, from 1 on.
  Result<std::vector<protocol::TrashEntry>> versions_of(Subject& subject);
  Result<protocol::TrashEntry> version_for(Subject& subject, const protocol::folder_op::RestoreVersion& restore);
  /// Waits for the sizes of files that were deleted before their mounts had reported them.
  Task<void> learn_sizes(std::vector<protocol::TrashEntry>& entries);

  Leading& leading_;
  Delegations& delegations_;
  SnapshotAnswers& snapshots_;
  TrashEditor editor_;
};

}  // namespace mendfs::metaserver

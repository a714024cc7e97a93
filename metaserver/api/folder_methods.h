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
  FolderMethods(Leading& leading, Delegations& delegations, SnapshotAnswers& snapshots)
      : leading_(leading), delegations_(delegations), snapshots_(snapshots), editor_(leading) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Answer = Task<Result<protocol::FolderReply>>;
  Task<std::string> serve(std::string packed);
  Answer answer(protocol::FolderRequest request);
  Answer act(Subject& subject, protocol::FolderRequest request);

  Answer measure(Subject& subject);
  Answer set(Subject& subject, protocol::FolderSettings settings);
  Answer list_trash(Subject& subject, std::string after);
  Answer list_versions(Subject& subject, InodeNumber top, std::string after);
  Answer restore_version(Subject& subject, protocol::FolderRequest request);
  /// The newest first: a version's number is its place, from 1 on.
  Result<std::vector<protocol::TrashEntry>> versions_of(Subject& subject, InodeNumber top);
  Result<protocol::TrashEntry> version_for(Subject& subject, const protocol::FolderRequest& request);
  /// Of files that were deleted before their makers had reported them.
  Task<void> learn_sizes(std::vector<protocol::TrashEntry>& entries);

  Leading& leading_;
  Delegations& delegations_;
  SnapshotAnswers& snapshots_;
  TrashEditor editor_;
};

}  // namespace mendfs::metaserver

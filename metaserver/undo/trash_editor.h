// What people do with the trash: restore from it, and empty it. One at a time, in commands of some hundred entries.
// What is refused is refused before the first of them. What is broken off goes on when it is asked for again. All that
// was answered survives a power cut, and all mounts see it. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/placement/lowerings.h"
#include "metaserver/undo/restore_plan.h"
#include "metaserver/undo/subject.h"
#include "metaserver/undo/trash_search.h"

namespace mendfs::metaserver {

class TrashEditor {
 public:
  TrashEditor(Leading& leading, Lowerings& lowerings) : leading_(leading), lowerings_(lowerings), turn_(leading.loop) {}

  /// Take this lock before you make the Subject, and hold it during the calls below.
  Task<Mutex::Lock> turn() { return turn_.lock(); }
  /// RestoreChoice::next() explains `all`. `to` is the path of another folder to restore into.
  Task<Result<protocol::FolderReply>> restore(Subject& subject, bool all, std::optional<std::string> to);
  /// Answers folder_op::PlanRestore. It needs no turn.
  Task<Result<protocol::FolderReply>> plan_restore(Subject& subject, bool all, std::optional<std::string> to);
  /// A user empties only what is theirs.
  Task<Result<protocol::FolderReply>> empty(Subject& subject);
  Task<Result<void>> restore_version(Subject& subject, protocol::TrashEntry version, std::string client);

 private:
  /// Maps each deleted or copied directory to the one that stands for it now.
  using Copies = std::map<InodeNumber, InodeNumber>;
  /// The oldest entry comes first, because that of a directory is younger than those of all that was in it.
  using Ids = std::priority_queue<std::uint64_t, std::vector<std::uint64_t>, std::greater<>>;
  Task<Result<RestorePlan>> make_plan(Subject& subject, bool all, std::optional<std::string> to);
  Task<Result<void>> find_candidates(Subject& subject, RestoreChoice& choice);
  Task<Result<void>> carry_out(Subject& subject, RestorePlan& plan, protocol::FolderReply& reply);
  Task<Result<void>> restore_some(Subject& subject, RestoreTrash command, std::vector<InodeNumber> directories,
                                  Copies& copies, protocol::FolderReply& reply);
  Task<Result<protocol::Amount>> drop(Ids ids);
  /// Returns the command's packed reply, once all mounts have dropped what it outdates.
  Task<Result<std::string>> submit_seen(Command::Body body);

  Leading& leading_;
  Lowerings& lowerings_;
  Mutex turn_;
};

}  // namespace mendfs::metaserver

// "meta.recover": a group has lost its majority for good, and this member goes on as the only one of a new group, with
// all that its log has. The dataservers refuse the old group first. Then the metaserver starts anew, and takes newer
// facts from them as after a restore (restore.h). Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "answers/group.h"
#include "env/env.h"
#include "env/mutex.h"
#include "metaserver/group/member.h"
#include "metaserver/recovery/newer_ring.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class GroupRecovery {
 public:
  /// `on_restore` is called just before the metaserver ends, to say that it must be started again.
  GroupRecovery(Env& env, Member& member, std::function<void()> on_restore)
      : env_(env), member_(member), on_restore_(std::move(on_restore)), turn_(env.loop) {}

  void add_to(rpc::MethodTable& methods);

 private:
  /// What was found, if nothing speaks against a recovery.
  struct Findings {
    std::vector<raft::Introduction> members;  // that answer; this one first
    std::uint64_t epoch = 0;
    ClusterId cluster;
    RingSurvey ring;
  };

  Task<Result<rpc::Value>> recover(std::vector<rpc::Value> parameters);
  Task<Result<Findings>> examine();
  Result<std::optional<RingState>> read_ring(Findings& findings);
  Task<Result<void>> give_up_group(const Findings* findings);
  Task<void> start_anew(Mutex::Lock turn);
  static answers::RecoveryFindings describe(const Findings& findings);

  Env& env_;
  Member& member_;
  std::function<void()> on_restore_;
  Mutex turn_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver

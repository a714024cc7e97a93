// Copies of the metadata, each as of one moment: one now and then, and the "checkpoint.*" methods for people. Every
// member has its own. Most share their files with the state, and so its damage. One a day shares nothing, and stays
// until there is a newer one of its kind. The one from before a restore stays until that is accepted. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "env/background.h"
#include "env/env.h"
#include "env/mutex.h"
#include "metaserver/group/member.h"
#include "metaserver/group/restore.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class Checkpoints {
 public:
  /// The newest `kept` stay. `on_restore`: the metaserver ends at once, and its next start restores a checkpoint.
  Checkpoints(Env& env, Member& member, std::size_t kept, std::function<void()> on_restore)
      : env_(env),
        member_(member),
        kept_(kept),
        on_restore_(std::move(on_restore)),
        turn_(env.loop),
        background_(env.loop) {}

  void add_to(rpc::MethodTable& methods);
  /// Makes a checkpoint, and returns its name. NotFound: there is nothing to copy yet. The work goes on if the caller
  /// is destroyed, because a Member that is interrupted while it saves or copies its state never saves again.
  Task<Result<std::string>> make_detached() { return background_.run(make()); }
  /// Never ends.
  Task<void> keep_making(Duration every);

 private:
  using Parameters = std::vector<rpc::Value>;
  Task<Result<std::string>> make();
  /// Requires: the caller has its turn. `needed`: stays, however old it is.
  Task<Result<std::string>> make_in_turn(std::string needed);
  Task<Result<void>> make_daily(std::string name);
  Result<void> remove_unfinished();
  Result<void> remove_old(const std::set<std::string>& needed);
  Task<Result<rpc::Value>> create();
  Task<Result<rpc::Value>> list();
  Task<Result<rpc::Value>> daily();
  Task<Result<rpc::Value>> restore(Parameters parameters);
  Task<Result<std::string>> save_present(std::string wanted);
  Task<Result<rpc::Value>> gone(Parameters parameters);
  Result<bool> is_restore_accepted();
  Task<Result<void>> note_accepted();
  Result<void> check_not_given_up(const std::string& name, const CheckpointFacts& facts);
  Task<Result<void>> check_keeps_holds(std::string name, Holds its);
  Result<void> check_alone(const std::string& name);
  Task<void> start_anew(std::string name, Mutex::Lock turn);

  Env& env_;
  Member& member_;
  std::size_t kept_;
  std::function<void()> on_restore_;
  Mutex turn_;             // one checkpoint at a time is made, removed or restored
  Background background_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver

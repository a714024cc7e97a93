// checkpoint.rescue: a metaserver without a filesystem waits until all dataservers answer, makes a checkpoint of their
// newest rescue copy, and starts anew to restore that. It changes nothing on them. The file "rescue" in its directory
// keeps the wish over a restart. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "answers/rescue.h"
#include "env/mutex.h"
#include "metaserver/group/member.h"
#include "metaserver/rescue/rescue_fetch.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class Rescuer {
 public:
  /// `on_restore`: as for Checkpoints.
  Rescuer(Env& env, Member& member, std::function<void()> on_restore)
      : env_(env), member_(member), on_restore_(std::move(on_restore)), asking_(env.loop) {}

  void add_to(rpc::MethodTable& methods);
  /// Goes on with what the last start was asked for. Call it when the member is open.
  void resume();
  /// Takes the parameters of a ring.announce: that dataserver may have a new address.
  void hear_announcement(const std::vector<rpc::Value>& parameters);

 private:
  struct Wish {
    ClusterId cluster;
    WallTime until = INT64_MAX;
    std::vector<std::string> dataservers;
    std::string copy;  // the name of the only one to take; empty: the best
    template <class V>
    void fields(V& v) {
      v("cluster", cluster);
      v("until", until);
      v("copy", copy);
      v("dataservers", dataservers);
    }
  };

  Task<Result<rpc::Value>> ask(std::vector<rpc::Value> parameters);
  Task<Result<rpc::Value>> status();
  Result<void> check_blank();
  Task<Result<ClusterId>> find_filesystem(std::vector<std::string> dataservers);
  Task<void> run();
  Task<Result<void>> attempt();
  Task<Result<std::vector<std::string>>> find_dataservers();
  Task<Result<OfferedCopy>> fetch_best(std::vector<OfferedCopy> offers);
  void tell(const char* state, std::string news);
  bool is_fetching() const { return progress_.state == "fetching"; }

  Env& env_;
  Member& member_;
  std::function<void()> on_restore_;
  Wish wish_;
  std::set<std::string> addresses_;  // that were named or announced
  answers::RescueProgress progress_;
  Mutex asking_;
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::metaserver

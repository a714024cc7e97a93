// What exists only while this metaserver leads: it serves mounts and tools, and commands the dataservers. All of it is
// made anew with each election won, and begins as after a restart: with a new epoch, full leases, and no memory of what
// was told to whom. Destroying it ends whatever it was doing. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>

#include "answers/cluster_status.h"
#include "env/env.h"
#include "env/future.h"
#include "metaserver/group/member.h"
#include "metaserver/raft/types.h"
#include "metaserver/service/meta_server.h"
#include "metaserver/service/old_callers.h"
#include "rpc/method_table.h"
#include "rpc/xml.h"

namespace mendfs::metaserver {

/// Logs an UpdateVersion or KeepBytes that another member was asked for. Packed: a Command; the answer: a ControlReply.
constexpr const char* kSubmitMethod = "meta.submit";

class LeaderService {
 public:
  struct Options {
    std::string self;                 // where others call this metaserver
    const MetaServerOptions& server;  // outlives this
    /// Answered by every member; they outlive this.
    const rpc::MethodTable& methods_of_all;
    OldCallers& old_callers;
    std::function<Task<Result<std::string>>()> save_checkpoint;
    std::function<void()> on_serving;
    Redundancy redundancy = {};  // of a new filesystem
  };
  /// `member` leads in `term`.
  LeaderService(Env& env, Member& member, raft::Term term, Options options);
  ~LeaderService();
  LeaderService(const LeaderService&) = delete;
  LeaderService& operator=(const LeaderService&) = delete;

  raft::Term term() const { return term_; }
  /// Clients may ask. Until then `waits_for` is a part of a sentence.
  bool is_serving() const { return is_serving_; }
  const std::string& waits_for() const { return waits_for_; }
  /// It has done its own part of the start, and others have to answer.
  bool waits_for_others() const { return waits_for_ != kOwnWork; }
  /// Returns true if answer() takes this method although the leader does not serve yet.
  bool answers_early(const std::string& method) const;

  /// OutcomeUnknown: this metaserver has ceased to lead meanwhile.
  Task<Result<std::string>> answer(rpc::Call call);
  /// The text of /health.
  std::string health() const;
  /// The answer to ring.status.
  Result<answers::ClusterStatus> status();
  /// See RescueCopier::hurry().
  bool hurry_rescue_copies();
  /// How long the methods took.
  const CallTable& calls() const;
  bool fence_enforced(std::uint64_t number) const;

 private:
  struct Parts;
  /// One that waits for its answer.
  struct Question;

  using StartStep = Task<Result<void>> (LeaderService::*)();

  Task<void> begin();
  /// Returns a callback that sets waits_for().
  std::function<void(std::string)> reporter_of_waits();
  Task<Result<void>> repeat_while_unavailable(StartStep step);
  Task<Result<void>> begin_epoch();
  Task<Result<void>> finish_conversion();
  Task<std::string> submit(std::string packed);
  static Task<void> run(const rpc::MethodTable* methods, rpc::Call call, Promise<Result<std::string>> answer);

  Env& env_;
  Member& member_;
  raft::Term term_;
  Options options_;
  std::unique_ptr<Parts> parts_;
  bool is_serving_ = false;
  static constexpr const char* kOwnWork = "the metadata is being read";
  std::string waits_for_ = kOwnWork;
  std::list<Question*> questions_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver

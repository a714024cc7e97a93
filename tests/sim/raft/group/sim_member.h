// One process of a simulated group: the metaserver's own Member, with its log, its store and its peers, and a small
// service in place of the filesystem's.
//
// The service keeps a list of numbers in the map of versions. The place of a number is the entry of the log that has
// brought it first, and a read answers how far the state is. So each answer tells when its operation took effect.
#pragma once

#include <map>
#include <string>

#include "metaserver/group/member.h"
#include "tests/sim/raft/group/sim_group.h"
#include "tests/sim/raft/group/sim_wire.h"
#include "tests/sim/raft/group/skewed_loop.h"

namespace mendfs::sim {

class SimMember final : private metaserver::Member::Listener, private raft::Observer {
 public:
  SimMember(SimGroup& group, Host host, metaserver::MemberOptions options, SkewedLoop loop);

  /// Whether it has found its group, or waits to be added. Most of what follows requires it.
  bool takes_part() { return is_open_ && member_.replica() != nullptr; }
  /// It has stopped by itself, and its process is to end.
  bool has_ended() const { return has_ended_; }

  void receive(Host from, std::string header);
  void serve(const Request& request, Answer answer);
  /// Saves the state and trims the log, as for a checkpoint.
  void save() { scope_.spawn(save_and(false)); }
  /// As SIGTERM does.
  void stop() { scope_.spawn(save_and(true)); }
  /// For what people ask of a leader.
  Result<void> ask(const std::function<Result<void>(raft::Raft&)>& ask) { return member_.replica()->ask(ask); }

  raft::Introduction introduce() const { return member_.introduce(); }
  const raft::Standing& standing() const { return member_.standing(); }
  raft::Status status() { return member_.replica()->status(); }
  raft::Index applied() { return member_.applied(); }
  Places places();

 private:
  struct Proposed {
    raft::Term term = 0;
    Answer answer;
  };

  metaserver::MemberOptions observed(metaserver::MemberOptions options);
  Task<void> run();
  void follow_standing();
  void end(const Error& error);
  Task<void> save_and(bool ends);
  Task<void> read(Answer answer);

  void on_applied(raft::EntryId entry, const metaserver::Command& command, metaserver::Outcome outcome) override;
  void on_failed() override {}
  void on_start(raft::MemberStore& store, const raft::Raft::Restored& restored) override;
  void on_output(const raft::Raft& raft, const raft::Output& output) override;
  void on_stored(std::uint64_t number) override { group_.record_of(host_).finish(number); }

  SimGroup& group_;
  Host host_;
  SkewedLoop loop_;
  SimWire wire_;
  Env env_;
  metaserver::Member member_;
  bool is_open_ = false;
  bool has_ended_ = false;
  raft::Standing served_;  // the standing that the service knows
  std::map<raft::Index, Proposed> proposed_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::sim

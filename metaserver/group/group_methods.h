// The "meta.*" methods: who belongs to the group of metaservers, and who leads it. Every member answers them; those
// that change the group are the leader's.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "answers/referral.h"
#include "env/env.h"
#include "metaserver/group/member.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class GroupMethods {
 public:
  using Refer = std::function<std::optional<answers::Referral>()>;

  /// `is_serving`: whether this member leads, and clients may ask it.
  GroupMethods(Env& env, Member& member, std::function<bool()> is_serving, Refer refer)
      : env_(env), member_(member), is_serving_(std::move(is_serving)), refer_(std::move(refer)) {}

  void add_to(rpc::MethodTable& methods);
  /// Now and then. A leader admits a directory that has taken the place of a member's; and who was alone may have
  /// moved. Without a leader, it finds out whether there can ever be one again.
  Task<void> keep_members();
  /// Before this one stops: if it leads, another member is to take over, so that nobody has to notice first.
  Task<void> hand_over();
  /// A sentence for whoever asks the wrong one.
  std::string who_leads() const;

 private:
  using Parameters = std::vector<rpc::Value>;

  std::string why_no_leader() const;
  Task<std::string> introduce();
  Task<Result<rpc::Value>> members(Parameters parameters);
  Task<Result<rpc::Value>> status(Parameters parameters);
  Task<Result<rpc::Value>> add_member(Parameters parameters);
  Task<Result<rpc::Value>> remove_member(Parameters parameters);
  Task<Result<rpc::Value>> transfer(Parameters parameters);

  Task<Result<raft::Introduction>> meet(std::string address);
  bool may_join(const raft::Introduction& met) const;
  Result<raft::MemberId> find(const std::string& address) const;
  Result<void> ask_leader(const std::function<Result<void>(raft::Raft&)>& ask);
  /// Begins once no other change is under way, and ends when a majority has it: then nothing undoes it.
  Task<Result<void>> change_members(std::function<Result<void>(raft::Raft&)> change);
  /// Waits for another leader or other members.
  Task<void> until_changed(Time deadline);
  Task<bool> let_lead(raft::MemberId id, Duration wait);

  Env& env_;
  Member& member_;
  std::function<bool()> is_serving_;
  Refer refer_;
  std::vector<raft::Introduction> met_;  // at the last look, while nobody leads
};

}  // namespace mendfs::metaserver

// The "surfstore.*" methods, for clients of another kind that expect a group of metadata servers: a map of names to
// versions and lists of hashes, bytes by their hash, and a switch that makes this member seem dead. Every member
// answers them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "env/env.h"
#include "metaserver/group/member.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class SurfstoreMethods {
 public:
  struct Hooks {
    std::function<bool()> is_serving;  // whether this member leads
    std::function<std::string()> who_leads;
    /// Asks the leader that this member is. Requires: is_serving().
    std::function<Task<Result<std::string>>(rpc::Call)> ask_here;
  };
  SurfstoreMethods(Env& env, Member& member, Hooks hooks) : env_(env), member_(member), hooks_(std::move(hooks)) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> ping(Parameters parameters);
  Task<Result<rpc::Value>> is_leader(Parameters parameters);
  Task<Result<rpc::Value>> is_crashed(Parameters parameters);
  Task<Result<rpc::Value>> crash(Parameters parameters);
  Task<Result<rpc::Value>> restore(Parameters parameters);
  Task<Result<rpc::Value>> update_file(Parameters parameters);
  Task<Result<rpc::Value>> file_map(Parameters parameters);
  Task<Result<rpc::Value>> version(Parameters parameters);
  Task<Result<rpc::Value>> put_block(Parameters parameters);
  Task<Result<rpc::Value>> get_block(Parameters parameters);
  Task<Result<rpc::Value>> has_blocks(Parameters parameters);

  void set_crashed(bool is_crashed);
  Result<void> check_leads() const;
  Result<Address> other_leader() const;
  Task<Result<std::string>> submit(Command::Body body);
  Task<Result<std::string>> try_to_submit(std::string packed);
  Task<Result<rpc::Value>> try_to_read_map();
  Task<void> until_changed();

  Env& env_;
  Member& member_;
  Hooks hooks_;
  bool is_crashed_ = false;
};

}  // namespace mendfs::metaserver

// Brings messages between the members of a group, over a kept connection with each. What cannot be delivered is lost:
// whoever sent it asks again (metaserver/raft/message.h). Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "env/env.h"
#include "env/future.h"
#include "metaserver/raft/message.h"

namespace mendfs::metaserver {

class Peers {
 public:
  struct Hooks {
    std::function<void(raft::Message)> receive;
    /// Of a member; empty for others, which are answered on the connection that they have made.
    std::function<std::string(const raft::MemberId&)> address_of;
  };
  Peers(Env& env, Hooks hooks) : env_(env), hooks_(std::move(hooks)) {}

  void send(raft::Message message);
  /// Takes what a member sends, until the connection ends.
  Task<void> serve(std::shared_ptr<FrameStream> stream);
  /// As if it were cut off: nothing goes out, and nothing comes in.
  void set_cut_off(bool is_cut_off) { is_cut_off_ = is_cut_off; }

 private:
  struct Way {
    std::shared_ptr<FrameStream> stream;  // null: there is none yet
    Time heard{};                         // or opened
    Time tried{};
    bool is_connecting = false;
    std::vector<Frame> waiting;  // for the connection
  };
  void complain(const Error& error);
  Task<void> connect(raft::MemberId member, std::string address);

  Env& env_;
  Hooks hooks_;
  std::map<raft::MemberId, Way> ways_;
  std::map<ErrorCode, Time> complained_;
  bool is_cut_off_ = false;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver

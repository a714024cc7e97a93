// Tells the log who leads, or why nobody does, while this metaserver does not lead: it has nothing else to say. Loop
// thread only.
#pragma once

#include <string>

#include "env/env.h"
#include "metaserver/group/group_methods.h"
#include "metaserver/group/member.h"

namespace mendfs::metaserver {

class GroupNews {
 public:
  GroupNews(Env& env, Member& member, const GroupMethods& methods) : env_(env), member_(member), methods_(methods) {}

  /// To be called about once a second.
  Task<void> look();

 private:
  Task<std::string> news();
  Task<void> ask_another();

  Env& env_;
  Member& member_;
  const GroupMethods& methods_;
  std::string seen_;  // at the last look
  std::string said_;
  std::size_t lonely_looks_ = 0;  // since it has heard a leader
  std::string other_leader_;      // of the group, to which this directory does not belong
};

}  // namespace mendfs::metaserver

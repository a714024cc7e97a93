// What people are told of a metaserver's meta.status(). Pure.
#pragma once

#include <string>

#include "answers/group.h"

namespace mendfs::mend {

/// A line for the leader, and one for each member.
std::string describe_group(const answers::GroupStatus& status);
/// For the page of all servers: the members that do not lead, and what to do about those that are away.
std::string describe_followers(const answers::GroupStatus& status);
/// What is wrong first of all, and what to do. Empty: there is a leader, and all members answer it.
std::string trouble_in_group(const answers::GroupStatus& status);

/// A member of meta.status, as the leader has heard it.
bool member_answers(const answers::GroupMember& member);

}  // namespace mendfs::mend

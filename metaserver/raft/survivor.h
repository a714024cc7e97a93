// A group that can never elect a leader again, and the member with which a new one can begin. Pure.
#pragma once

#include <vector>

#include "metaserver/raft/founding.h"

namespace mendfs::raft {

/// Returns the answer from `group` whose log is the most up to date, or nullptr. The first of equal ones wins.
const Introduction* most_up_to_date(const std::vector<Introduction>& answers, const Uuid& group);

/// Returns whether another directory answers at the member's address, or the member's directory answers under a new ID.
bool is_gone(const Member& member, const std::vector<Introduction>& answers);

/// Returns the member to go on with, if the answers prove that a majority is gone: other directories answer in their
/// places. Returns nullptr while starting the silent members may still help.
const Introduction* find_survivor(const std::vector<Introduction>& answers);

}  // namespace mendfs::raft

// A group that can never elect a leader again, and the member with which a new one can begin. Pure.
#pragma once

#include <vector>

#include "metaserver/raft/founding.h"

namespace mendfs::raft {

/// Of those that have answered, the one of `group` whose log is the most up to date; of equals the first. Null: none.
const Introduction* most_up_to_date(const std::vector<Introduction>& answers, const Uuid& group);

/// Whether another directory answers at the member's address, or its own in a new place.
bool is_gone(const Member& member, const std::vector<Introduction>& answers);

/// The member to go on with, if the answers prove that a majority is gone: other directories answer in their places.
/// Null while starting those that are silent may still help.
const Introduction* find_survivor(const std::vector<Introduction>& answers);

}  // namespace mendfs::raft

// The command that changes the users of the gateways (command.h).
#pragma once

#include <cstdint>

#include "protocol/meta/users.h"

namespace mendfs::metaserver {

/// The reply is the user's record as it is now, or was last.
struct ChangeUser {
  enum class Change : std::uint8_t {
    Add,     // makes the home if it is missing. Uid 0, and no groups, stand for those of the home
    Rotate,  // only the name and the keys count
    Remove,  // only the name counts
    kMax = Remove,
  };
  Change change = Change::Add;
  protocol::UserRecord user;
  template <class V>
  void fields(V& v) {
    v("change", change);
    v("user", user);
  }
};

}  // namespace mendfs::metaserver

// The commands that change the users and the shares of the gateways (command.h).
#pragma once

#include <cstdint>

#include "metaserver/namespace/records/command_traits.h"
#include "protocol/meta/users.h"

namespace mendfs::metaserver {

/// The reply is the user's record as it is now, or was last.
struct ChangeUser {
  static constexpr CommandTraits kTraits{59, 17, Affects::Files, Announce::AtOnce, Quotas::Obeyed, Special::None};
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

/// The reply is the share's record as it is now, or was last.
struct ChangeShare {
  static constexpr CommandTraits kTraits{80, 18, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  /// Of the last two, only the ID counts.
  enum class Change : std::uint8_t { Add, Resume, Revoke, kMax = Revoke };
  Change change = Change::Add;
  protocol::ShareRecord share;
  std::int64_t ran = 0;  // Add forgets the shares that have expired by this running time
  template <class V>
  void fields(V& v) {
    v("change", change);
    v("share", share);
    v("ran", ran);
  }
};

}  // namespace mendfs::metaserver

// The files as the caller of one request sees them. Loop thread only.
#pragma once

#include <functional>

#include "gateway/files/tree.h"
#include "gateway/files/upload.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

/// Paths begin at the account's home, and all is done with its rights. Without an account they begin at the root, and
/// the rights are those of the gateway's user.
struct Home {
  const Caller& caller;
  Tree& tree;
  Uploads& uploads;
};
using HomeAction = std::function<Answer(Exchange&, Home&, Path)>;

/// Makes an action for Routes::add_for_users(). `tree` and `uploads` are the gateway's, and outlive the routes.
UserAction in_home(Tree& tree, Uploads& uploads, HomeAction action);

}  // namespace mendfs::gateway

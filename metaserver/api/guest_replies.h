// The leader's XML-RPC replies as callers without the cluster key get them (answers/guest_view.h). Pure.
#pragma once

#include <string>
#include <string_view>

namespace mendfs::metaserver {

/// Returns the `reply` to `method` without private names. A method with Rights::Status whose answer can contain such
/// names must be listed in this function. Faults and the replies to other methods stay as they are.
std::string reply_for_guest(std::string_view method, std::string reply);

}  // namespace mendfs::metaserver

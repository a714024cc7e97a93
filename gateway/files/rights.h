// What a user of the gateway may do (protocol/meta/rights.h).
#pragma once

#include "protocol/meta/rights.h"

namespace mendfs::gateway {

using protocol::kMayRead;
using protocol::kMaySearch;
using protocol::kMayWrite;
using protocol::may;
using protocol::may_take_name;
using protocol::User;

}  // namespace mendfs::gateway

// The answer to system.calls and node.calls: how often each call came, and how long it took. Pure.
#pragma once

#include "base/call_times.h"
#include "base/error.h"
#include "rpc/value.h"

namespace mendfs::rpc {

Value describe_calls(const CallTable& calls);
/// Passes the error of a failed call on.
Result<CallTable> read_calls(const Result<Value>& answer);

}  // namespace mendfs::rpc

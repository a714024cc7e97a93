// A copy can take longer than a client waits for a byte. As with Amazon, such an answer begins with 200, has a space
// now and then, and ends with the result or with an error. Clients expect that of copies and of completed uploads. Loop
// thread only.
#pragma once

#include <string>

#include "env/loop.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway::s3 {

/// Returns the reply of `work` if that is ready soon. Otherwise it answers the exchange itself. `work` gives XML, and
/// does not use the exchange.
Task<Result<Reply>> answer_slowly(Loop& loop, Exchange& exchange, std::string request_id, Task<Result<Reply>> work);

}  // namespace mendfs::gateway::s3

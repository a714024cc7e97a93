// Byte streams of which some come from proxies that have done the TLS. Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "env/byte_stream.h"

namespace mendfs {

/// On the result, streams from `proxies` count as encrypted. Each is an IP address, or a network such as 10.0.0.0/24;
/// anything else fails with InvalidArgument. `plain` outlives the result.
Result<std::unique_ptr<ByteNetwork>> make_proxied_network(ByteNetwork& plain, const std::vector<std::string>& proxies);

}  // namespace mendfs

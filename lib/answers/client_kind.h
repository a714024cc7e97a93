// What kind of program has a session. Pure.
#pragma once

#include <string_view>

namespace mendfs::answers {

/// Gateways, `mend` and the metaserver have sessions too. Only the name of a mount has a path behind its host.
/// gateway/web/overview.js decides in the same way.
inline bool is_mount(std::string_view client_name) { return client_name.contains(":/"); }

}  // namespace mendfs::answers

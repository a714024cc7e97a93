// JSON that users have written, looked at as text: nothing is built of it, so the time is linear in its size and
// numbers keep all their digits. Pure.
#pragma once

#include <optional>
#include <string_view>

namespace mendfs::gateway {

/// Returns whether all of it is one value, which nests at most 256 levels deep. It may begin with a byte order mark.
bool is_json(std::string_view text);

/// Returns the text of the object's last member of this name. Returns nothing if there is none, or if this is no JSON
/// object.
std::optional<std::string_view> json_of_member(std::string_view object, std::string_view name);

}  // namespace mendfs::gateway

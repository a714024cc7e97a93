// JSON that users have written, looked at as text: nothing is built of it, so the time is linear in its size and
// numbers keep all their digits. Pure.
#pragma once

#include <optional>
#include <string_view>

namespace mendfs::gateway {

/// Whether all of it is one value, which nests at most 256 levels deep. It may begin with a byte order mark.
bool is_json(std::string_view text);

/// The last member of this name as it stands in an object. Nothing: there is none, or this is no object in JSON.
std::optional<std::string_view> json_of_member(std::string_view object, std::string_view name);

}  // namespace mendfs::gateway

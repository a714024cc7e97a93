// The Content-Type of a file for which nobody has named one. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "gateway/http/message.h"

namespace mendfs::gateway {

/// Goes by the ending of the name, in any case. An unknown one gives application/octet-stream. Scripts are plain text,
/// so that no page can load a user's file as its code.
std::string media_type_of(std::string_view file_name);

/// Adds that Content-Type, and the fields that keep a browser from running the file as a page of this origin.
void add_type_fields(std::vector<Field>& fields, std::string_view file_name);

}  // namespace mendfs::gateway

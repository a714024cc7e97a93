#include "protocol/meta/users.h"

#include <algorithm>

#include "base/name_size.h"

namespace mendfs::protocol {

bool is_made_of(std::string_view text, std::string_view signs) {
  return std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || signs.contains(c);
  });
}

bool names_a_bucket(std::string_view name) {
  return !name.empty() && name.size() <= kNameSizeMax && name.front() != '.' && is_made_of(name, ".-_");
}

}  // namespace mendfs::protocol

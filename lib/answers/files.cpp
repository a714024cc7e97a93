#include "answers/files.h"

#include <algorithm>

#include "block/placement.h"

namespace mendfs::answers {

bool FileLocation::is_valid() const {
  const auto has_addresses = [this](const std::vector<Slot>& column) {
    return !column.empty() && std::ranges::max(column) < addresses.size();
  };
  return data_number != 0 && check_layout(layout).ok() && holders.size() == layout.slot_count &&
         std::ranges::all_of(holders, has_addresses);
}

}  // namespace mendfs::answers

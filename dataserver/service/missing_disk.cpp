#include "dataserver/service/missing_disk.h"

#include <fmt/core.h>

#include "base/text.h"

namespace mendfs::dataserver {
namespace {

bool lies_within(const std::string& path, const std::string& directory) {
  return directory == "/" || path == directory || path.starts_with(directory + "/");
}

}  // namespace

Result<void> check_mounted(const StorePlace& place, const Generation& generation,
                           const protocol::HeartbeatRequest& request) {
  const std::string& was = request.known_location.mount;
  const std::string& is = place.location.mount;
  // An operator who has copied the store here, or chosen another machine or directory, has done so on purpose.
  const bool is_same_place = place.location.is_same_host(request.known_location) && lies_within(place.directory, was);
  const bool is_unmounted = !was.empty() && !is.empty() && was != is && lies_within(was, is);
  if (!is_same_place || !is_unmounted || generation == request.confirmed_generation || place.allows_unmounted)
    return {};
  return Error{ErrorCode::Refused,
               as_one_line(fmt::format("the store of dataserver {} was on a disk of its own, and nothing is mounted at "
                                       "{} now: mount that disk, or a new one. To fill {} on the disk of {} instead, "
                                       "start once with --allow-unmounted",
                                       request.slot, was, place.directory, is))};
}

}  // namespace mendfs::dataserver

#include "metaserver/migrate/preconditions.h"

#include <fmt/core.h>

namespace mendfs::metaserver {

Result<void> check_holders_answer(ClusterMap& map) {
  MENDFS_TRY(const SharedRing ring, map.state());
  for (const Slot slot : ring->holders())
    if (!map.watch()->view(slot).reachable)
      return Error{ErrorCode::Unavailable, fmt::format("dataserver {} does not answer", slot)};
  return {};
}

Result<void> check_lapsed_fenced(SessionKeeper& sessions) {
  if (sessions.are_lapsed_fenced()) return {};
  return Error{ErrorCode::Unavailable, "a mount has stopped answering, and not all dataservers refuse its writes yet"};
}

}  // namespace mendfs::metaserver

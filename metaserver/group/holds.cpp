#include "metaserver/group/holds.h"

#include <fmt/chrono.h>
#include <fmt/core.h>

#include "base/page_size.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kHoldsReadAtOnce = 256;

}  // namespace

Task<Result<Holds>> find_holds(Namespace& names, WallTime now) {
  using Page = std::map<SnapshotId, SnapshotRecord>;
  MENDFS_CO_TRY(const RunningTime running, names.running_time());
  Holds holds;
  for (SnapshotId after = 0;;) {
    const auto read_page = [&] { return names.snapshots(after, page_size(kHoldsReadAtOnce)); };
    MENDFS_CO_TRY(const Page page, co_await names.without_blocking(read_page));
    if (page.empty()) co_return holds;
    after = page.rbegin()->first;
    for (const auto& [id, snapshot] : page)
      if (!snapshot.is_deleted() && snapshot.hold.left(now, Duration(running.ran)) > Duration::zero())
        holds[id] = snapshot.hold;
  }
}

SnapshotId find_dropped_hold(const Holds& holds, const Holds& others) {
  for (const auto& [id, hold] : holds) {
    const auto other = others.find(id);
    if (other == others.end() || other->second.longer(hold) != other->second) return id;
  }
  return 0;
}

Result<void> take_permit(Disk& disk, const std::string& permit, const std::string& why) {
  if (disk.remove_now(permit).ok()) return {};
  return Error{ErrorCode::Refused, fmt::format("{}. To do it all the same, create the file {} in the directory of the "
                                               "metaserver that leads, and try again",
                                               why, permit)};
}

std::string utc_text(WallTime time) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", fmt::gmtime(static_cast<std::time_t>(time / 1'000'000'000)));
}

}  // namespace mendfs::metaserver

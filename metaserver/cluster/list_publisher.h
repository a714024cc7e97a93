// Tells mounts where the dataservers are and who holds what. A dataserver refuses mounts that know a newer list than it
// does, so the dataservers hear of a list first. One that does not, for a while, is not waited for. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "protocol/meta/session.h"

namespace mendfs::metaserver {

class ListPublisher {
 public:
  explicit ListPublisher(Leading& leading) : leading_(leading) {}

  /// Call it when this metaserver begins to lead. It assumes that the former leader has told mounts all lists.
  Result<void> start();
  /// Answers a mount that knows the lists of holders up to `lists_known`. A new mount passes nothing. With the
  /// RingInfo::digest that it has heard last, it is told of the dataservers only if something about them has changed.
  /// It is told all lists if its newest one is of an earlier leader, and this metadata does not have it.
  Result<protocol::RingInfo> info(std::optional<std::uint64_t> lists_known = {}, std::uint64_t digest = 0);
  /// Returns the number of the newest list that a mount may know, from this metaserver or an earlier one.
  std::uint64_t newest_told() const { return newest_told_; }
  /// A mount asks before its time when a dataserver knows newer lists than it does. This waits until info() has them,
  /// for as long as the mount would wait before it asked again.
  Task<void> until_published(std::uint64_t lists_known);

 private:
  std::vector<HolderList> news_since(const HolderTable& lists, std::uint64_t lists_known,
                                     std::uint64_t published) const;
  bool may_be_lost(const HolderTable& lists, std::uint64_t number) const;
  std::uint64_t digest_of_slots(const RingState& ring);
  std::uint64_t newest_published(const RingState& ring);

  Leading& leading_;
  std::uint64_t newest_list_ = 0;
  Time newest_list_since_{};
  std::uint64_t newest_told_ = 0;
};

}  // namespace mendfs::metaserver

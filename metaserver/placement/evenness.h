// A dataserver that has much less than another one gets a copy of a range from it, one range at a time. Pure.
//
// What the dataservers say is up to a second old. So the first one that tells of a large write, or of its deletion,
// seems to have much more than the others, or much less. Only what lasts counts.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "metaserver/placement/ring_look.h"

namespace mendfs::metaserver {

class Evenness {
 public:
  explicit Evenness(const PlanOptions& options) : options_(options) {}

  /// Called about every second.
  void note(const RingWatch& watch, Time now);
  /// Called after that, while all lists are whole.
  std::optional<SetHolders::Change> next(const RingLook& look);

 private:
  std::optional<SetHolders::Change> find_move(const RingLook& look) const;

  /// Of a dataserver, since `since_`.
  struct Blocks {
    std::uint64_t least = UINT64_MAX;
    std::uint64_t most = 0;
  };
  const PlanOptions options_;
  std::vector<Blocks> blocks_;
  Time since_{};
};

}  // namespace mendfs::metaserver

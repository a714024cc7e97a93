// Tells whether the product has reached a marked branch since the watch was made.
#pragma once

#include "base/rare.h"

namespace mendfs::sim {

template <BranchName name>
class BranchWatch {
 public:
  BranchWatch() = default;
  BranchWatch(const BranchWatch&) = delete;
  ~BranchWatch() {
    if (was_reached_before_) rare_branch<name>();
  }
  bool is_reached() const { return rare_branch_named<name>.is_reached; }

 private:
  bool was_reached_before_ = rare_branch_named<name>.is_reached.exchange(false);
};

}  // namespace mendfs::sim

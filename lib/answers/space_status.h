// The answer of space.status(group).
#pragma once

namespace mendfs::answers {

struct SpaceStatus {
  /// Space is being freed on a dataserver of the placement group, so a refused write is worth repeating.
  bool is_being_freed = false;
  template <class V>
  void fields(V& v) {
    v("is_being_freed", is_being_freed);
  }
};

}  // namespace mendfs::answers

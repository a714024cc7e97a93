// The answer of space.status(group).
#pragma once

namespace mendfs::answers {

struct SpaceStatus {
  /// Space is being freed on a dataserver of the placement group, so a refused write is worth repeating.
  bool is_being_freed = false;
  /// The trash is being purged there, so the write is worth repeating however long it has waited.
  bool is_purging = false;
  template <class V>
  void fields(V& v) {
    v("is_being_freed", is_being_freed);
    v("is_purging", is_purging);
  }
};

}  // namespace mendfs::answers

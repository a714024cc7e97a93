// The commands about snapshots (command.h). The leader has checked the rights of whoever asks.
#pragma once

#include <cstdint>
#include <string>

#include "base/release.h"
#include "metaserver/namespace/records/command_traits.h"
#include "metaserver/namespace/records/cover.h"
#include "metaserver/namespace/records/hold.h"
#include "protocol/meta/snapshot.h"

namespace mendfs::metaserver {

/// The reply is the snapshot's ID. It fails with Exists if the folder has one of this name, and with TooManyLinks if
/// there are too many.
struct TakeSnapshot {
  static constexpr CommandTraits kTraits{70, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber folder = 0;
  std::string name;
  bool is_scheduled = false;
  template <class V>
  void fields(V& v) {
    v("folder", folder);
    v("name", name);
    v("is_scheduled", is_scheduled);
  }
};

/// Brings a snapshot into its next SnapshotState. It fails with Stale if the snapshot is in another state than the step
/// is for.
struct AdvanceSnapshot {
  static constexpr CommandTraits kTraits{71, 17, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
  enum class Step : std::uint8_t {
    Show,
    Hide,  // also a pending one
    Release,
    Free,  // some of what was saved for it. With the last of that it is gone
    kMax = Free,
  };
  SnapshotId id = 0;
  Step step = Step::Show;
  /// Hide: the hold that the leader has found to be over. It fails with Busy if the snapshot has another one.
  Hold ended = {};
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("step", step);
    v.since(18, "ended", ended);
  }
  void adjust(CommandTraits& traits) const {
    if (step == Step::Free) traits.special = traits.special | Special::LoadsFirst;
  }
};

/// Makes the hold of a snapshot longer, and never shorter. It fails with Stale unless the snapshot is shown.
struct HoldSnapshot {
  static constexpr CommandTraits kTraits{81, 18, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  SnapshotId id = 0;
  Hold hold = {};
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("hold", hold);
  }
};

struct SetSchedule {
  static constexpr CommandTraits kTraits{72, 17, Affects::Retention, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber folder = 0;
  protocol::Schedule schedule;
  template <class V>
  void fields(V& v) {
    v("folder", folder);
    v("schedule", schedule);
  }
};

}  // namespace mendfs::metaserver

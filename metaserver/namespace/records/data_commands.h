// The commands that move the bytes of a file to another data number (command.h,
// docs/decisions/0026-data-numbers.md).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "block/inherited_settings.h"
#include "block/types.h"
#include "metaserver/namespace/records/command_traits.h"

namespace mendfs::metaserver {

/// Makes a file without a name, for the bytes of another one. It has the setting of this ring.
/// The reply is its Attributes. Nobody deletes it while it is open.
struct MakeCopy {
  static constexpr CommandTraits kTraits{48, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber of = 0;
  RingNumber ring = 0;
  std::uint32_t stripe_blocks = 1;
  template <class V>
  void fields(V& v) {
    v("of", of);
    v("ring", ring);
    v.since(18, "stripe_blocks", stripe_blocks);
  }
};

/// Sets Attributes::inherited of a file. No time changes, so a backup does not take the file for changed.
struct SetInherited {
  static constexpr CommandTraits kTraits{79, 18, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber file = 0;
  InheritedSettings inherited = {};
  template <class V>
  void fields(V& v) {
    v("file", file);
    inherited.fields(v, 18);
  }
};

/// The file has the bytes of `copy` from now on. Its old ones are deleted, and `copy` with them. Stale: the file is not
/// as it was when it was copied, or somebody may be changing it.
struct MoveData {
  static constexpr CommandTraits kTraits{49, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber inode = 0;
  InodeNumber copy = 0;
  std::uint64_t change = 0;  // of the file, before it was copied
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("copy", copy);
    v("change", change);
  }
};

/// The file was cut or written since.
struct TakeData {
  static constexpr CommandTraits kTraits{40, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber inode = 0;
  CutList cuts;            // all that is known
  std::uint64_t size = 0;  // of what there is
  /// The dataservers record this size as that of the last truncate, since the one that they have is wrong.
  std::optional<std::uint64_t> truncated_to = std::nullopt;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("cuts", cuts);
    v("size", size);
    v.since(18, "truncated_to", truncated_to);
  }
};

/// What the dataservers know better than this metadata, as TakeData: where the file's bytes are by now.
struct TakePlace {
  static constexpr CommandTraits kTraits{
      50, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::OmitsLayers};
  InodeNumber inode = 0;
  DataPlace place;                // of its top. Number 0: it gets a new one
  std::vector<Layer> below = {};  // all its layers
  /// The layers that have the bytes which the file had before, if it has others now and snapshots may have those.
  std::vector<Layer> former = {};
  Layout former_layout = {};
  /// In the same entry: with the new place and the old cuts, nobody can tell any more what was cut since.
  std::optional<TakeData> data = std::nullopt;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("place", place);
    v.since(17, "below", below);
    v.since(17, "former", former);
    v.since(17, "former_layout", former_layout);
    v.since(18, "data", data);
  }
};

/// All files below the folder are kept as it says now. Stale: it was set anew meanwhile.
struct EndFollowing {
  static constexpr CommandTraits kTraits{51, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber folder = 0;
  std::uint64_t since = 0;  // as in FollowingRecord
  template <class V>
  void fields(V& v) {
    v("folder", folder);
    v("since", since);
  }
};

}  // namespace mendfs::metaserver

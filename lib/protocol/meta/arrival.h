// How a received snapshot is told from others: its top folder has an Arrival as an extended attribute
// (docs/internals/disk-format.md, "A stream").
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/xattr.h"

namespace mendfs::protocol {

constexpr std::string_view kArrivalName = "trusted.mendfs.received";

/// Names a folder in a snapshot among all filesystems. A received snapshot has the key of the one that was sent.
struct SnapshotKey {
  ClusterId cluster;
  std::uint64_t id = 0;
  InodeNumber folder = 0;
  auto operator<=>(const SnapshotKey&) const = default;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("id", id);
    v("folder", folder);
  }
};

struct Arrival {
  SnapshotKey key;
  std::string name;
  std::int64_t time = 0;     // when it was taken, by the clock of its source
  bool is_mirrored = false;  // `mend mirror` has brought it, and may delete it
  std::int64_t every = 0;    // nanoseconds between the runs of that mirror; 0: not known
  /// Files at or below these paths may be missing, or older than the snapshot.
  std::vector<std::string> lacking;
  template <class V>
  void fields(V& v) {
    v("key", key);
    v("name", name);
    v("time", time);
    v("is_mirrored", is_mirrored);
    v("every", every);
    v("lacking", lacking);
  }
};

/// `xattrs` are those of the snapshot's top folder. A snapshot that a schedule took at the same time has the attribute
/// too, but another name.
inline std::optional<Arrival> find_arrival(std::string_view snapshot, const std::vector<Xattr>& xattrs) {
  const auto found = std::ranges::find(xattrs, kArrivalName, &Xattr::name);
  if (found == xattrs.end()) return std::nullopt;
  Result<Arrival> arrival = unpack<Arrival>(found->value);
  if (!arrival.ok() || arrival->name != snapshot) return std::nullopt;
  return std::move(*arrival);
}

}  // namespace mendfs::protocol

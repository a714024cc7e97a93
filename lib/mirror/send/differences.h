// Finds the bytes in which a file may differ from an earlier one, without reading either: both lie on one layer, and
// differ only where a layer above it has blocks (docs/decisions/0043-mirrors.md). In doubt, bytes differ. Loop thread
// only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/base/byte_set.h"
#include "mirror/base/folder.h"
#include "mirror/base/read_file.h"

namespace mendfs::mirror {

/// The highest layer of two files that they share.
struct SharedLayer {
  std::size_t above_in_before = 0;  // so many layers, with the top
  std::size_t above_in_after = 0;
  std::uint64_t keep = 0;  // it shows in both up to this offset
};
std::optional<SharedLayer> find_shared_layer(const protocol::Attributes& before, const protocol::Attributes& after);

class Differences {
 public:
  /// Both are regular files in snapshots. Without `before`, all bytes differ.
  Differences(client::Filesystem& files, const MaybeFile& before, const SeenFile& after);

  /// All bytes from this offset on differ.
  std::uint64_t keep() const { return keep_; }
  /// Returns the first differing stretch from `offset` on, or an empty one. Offsets must rise from call to call.
  Task<Result<Stretch>> next(std::uint64_t offset);

 private:
  Task<Result<void>> map_from(std::uint64_t offset);
  /// Returns false if the dataservers do not tell, or if the layers have changed meanwhile.
  Task<Result<bool>> try_to_map_from(std::uint64_t offset);

  client::Filesystem& files_;
  protocol::Attributes before_;
  protocol::Attributes after_;
  std::uint64_t keep_ = 0;
  client::ByteSet differing_;
  std::uint64_t known_until_ = 0;
};

}  // namespace mendfs::mirror

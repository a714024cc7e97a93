#include "metaserver/namespace/records/layering.h"

#include <utility>

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state_keys.h"

namespace mendfs::metaserver {

Result<void> resolve_layers(State& state, InodeRecord& record) {
  // Each snapshot of the filesystem can add a layer. A circle in a damaged store ends here.
  constexpr std::size_t kDepthMax = 1u << 16;
  std::vector<Layer>& below = record.attributes.below;
  below.clear();
  std::uint64_t limit = record.layering.limit;
  for (InodeNumber next = record.deleting ? 0 : record.layering.below; next != 0;) {
    MENDFS_TRY(std::optional<InodeRecord> layer, state.get_record<InodeRecord>(keys::inode(next)));
    if (!layer || below.size() == kDepthMax) return state.damaged("the metadata store lacks a layer that it names");
    below.push_back({layer->attributes.data(), std::move(layer->attributes.cuts), limit});
    limit = layer->layering.limit;
    next = layer->layering.below;
  }
  return {};
}

}  // namespace mendfs::metaserver

// What the namespace tells of layers.
#include <utility>

#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"

namespace mendfs::metaserver {

Result<std::vector<std::uint64_t>> Namespace::layer_references(InodeNumber inode) {
  MENDFS_TRY(const SeenInode seen, see(inode));
  MENDFS_TRY(const InodeRecord record, load_inode(state_, seen.holder));
  std::vector<std::uint64_t> counts;
  for (InodeNumber next = record.layering.below; next != 0;) {
    // The layers below each one are not resolved here, as a file may have hundreds.
    MENDFS_TRY(const std::optional<InodeRecord> layer, state_.get_record<InodeRecord>(keys::inode(next)));
    if (!layer) return state_.damaged("the metadata store lacks a layer that it names");
    counts.push_back(layer->layering.references);
    next = layer->layering.below;
  }
  return counts;
}

Result<bool> Namespace::is_settled(InodeNumber copy) {
  MENDFS_TRY(const std::optional<std::string> queued, state_.get(keys::queued(keys::kUnsettledTag, copy)));
  return !queued.has_value();
}

Result<bool> Namespace::are_marks_back() {
  MENDFS_TRY(const std::vector<SessionId> sessions, sessions_to_claim());
  for (const SessionId& session : sessions) {
    MENDFS_TRY(const bool may_write, is_open(session));
    if (may_write) return false;
  }
  return true;
}

Result<std::vector<InodeRecord>> Namespace::unsettled_copies(InodeNumber after, std::size_t count_max) {
  MENDFS_TRY(const std::vector<InodeNumber> inodes, queues_.list(state_, keys::kUnsettledTag, after, count_max));
  std::vector<InodeRecord> copies;
  for (const InodeNumber inode : inodes) {
    MENDFS_TRY(InodeRecord copy, load_named_inode(state_, inode));
    copies.push_back(std::move(copy));
  }
  return copies;
}

Result<std::vector<TidyLayer>> Namespace::untidy_layers(InodeNumber after, std::size_t count_max, WallTime now) {
  MENDFS_TRY(const std::vector<InodeNumber> layers, queues_.list(state_, keys::kUntidyTag, after, count_max));
  std::vector<TidyLayer> steps;
  for (const InodeNumber inode : layers) {
    MENDFS_TRY(const InodeRecord layer, load_named_inode(state_, inode));
    MENDFS_TRY(const LayerStep step, next_step(state_, layer, now));
    steps.push_back({inode, step});
  }
  return steps;
}

Result<std::optional<TidyLayer>> Namespace::unqueued_merge_below(InodeNumber layer, WallTime now) {
  const std::optional<TidyLayer> none;
  MENDFS_TRY(const InodeRecord upper, load_inode_alone(state_, layer));
  const InodeNumber below = upper.layering.below;
  if (below == 0) return none;
  MENDFS_TRY(const std::optional<std::string> queued, state_.get(keys::queued(keys::kUntidyTag, below)));
  if (queued) return none;
  MENDFS_TRY(const InodeRecord lower, load_inode_alone(state_, below));
  MENDFS_TRY(const LayerStep step, next_step(state_, lower, now));
  return step == LayerStep::Merge ? TidyLayer{below, step} : none;
}

Result<std::optional<LayerStack>> Namespace::stack_over(InodeNumber layer) {
  MENDFS_TRY(const InodeRecord record, load_inode(state_, layer));
  return metaserver::stack_over(state_, record);
}

}  // namespace mendfs::metaserver

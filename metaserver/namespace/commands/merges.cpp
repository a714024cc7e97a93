// What becomes of layers that nobody shares any more (docs/decisions/0030-layers.md).
//
// A restore relies on this. At every moment of a merge, a stack with both layers reads the same bytes. The one that
// goes is deleted with `moved_to`, the number that has absorbed it. A merge cuts the lower one at the upper one's
// limit, and only seals the upper one. A layer is changed only once the dataservers have recorded the deletion of all
// else that lay on it. Blocks are dropped without any command, from a layer that has a stack_over() it.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/rare.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

Result<LayerStep> step_below_file(State& state, const InodeRecord& layer, const InodeRecord& file, WallTime now) {
  if (file.is_orphan()) return LayerStep::Leave;
  // Blocks may lie beyond the file's size, and their writer may come back.
  if (size_is_unsure(file) || (file.attributes.mode & protocol::kHasStrays) != 0) return LayerStep::Wait;
  if (!file.layering.is_frozen) {
    const bool is_resting = now < file.attributes.ctime || now - file.attributes.ctime >= kRestBeforeMerge.count();
    return is_resting ? LayerStep::Merge : LayerStep::Wait;
  }
  if (layer.layering.below == 0) return LayerStep::Collapse;
  MENDFS_TRY(const InodeRecord lower, load_named_inode(state, layer.layering.below));
  return lower.layering.references == 1 ? LayerStep::Wait : LayerStep::Collapse;
}

/// Deletes the layer, and all below it on which nobody else lies.
Result<void> delete_layers(Context& context, InodeRecord layer) {
  while (layer.layering.references == 0) {
    const InodeNumber below = layer.layering.below;
    MENDFS_TRY_VOID(leave_layer(context, layer));
    context.state.remove(keys::layer_of(layer.attributes.data()));
    begin_deletion(context, layer);
    if (below == 0) break;
    MENDFS_TRY(layer, load_named_inode(context.state, below));
  }
  return {};
}

/// `upper` takes the bytes of the layer on which it lies, and its place on the next one. That layer's record is left
/// with the old number of `upper`, to be deleted. The caller stores both.
Result<void> take_bytes(Context& context, InodeRecord& upper, InodeRecord& lower) {
  const InodeNumber number = lower.attributes.data();
  lower.moved_to = {number, lower.attributes.layout};
  lower.attributes.moved_data = upper.attributes.data();
  lower.layering.references = lower.layering.referrers = 0;
  upper.attributes.moved_data = number == upper.inode() ? 0 : number;
  upper.attributes.cuts = std::exchange(lower.attributes.cuts, {});
  upper.layering.below = 0;
  upper.layering.limit = kEndless;
  upper.layering.is_frozen = false;
  raise_inode_change(context, upper);
  context.queues.add(context.state, keys::kCutTag, upper.inode());
  return pass_reference(context, lower, upper);
}

/// What does not show of the layer goes. The number is above those of both, so that whoever still takes one of them for
/// what it was is answered Stale.
void cut_for(const InodeRecord& upper, InodeRecord& lower, std::uint64_t size) {
  CutList& cuts = lower.attributes.cuts;
  cuts.add({std::max(cuts.number(), upper.attributes.cuts.number()) + 1, size});
  lower.layering.limit = std::min(lower.layering.limit, size);
}

Result<void> collapse(Context& context, InodeRecord layer) {
  MENDFS_TRY(InodeRecord file, load_named_inode(context.state, layer.layering.referrers));
  const std::uint64_t truncated_at = file.attributes.cuts.number() - file.attributes.merge_cuts;
  const std::uint64_t size = std::min(file.attributes.size, file.layering.limit);
  cut_for(file, layer, size);
  context.state.remove(keys::layer_of(layer.attributes.data()));
  MENDFS_TRY_VOID(take_bytes(context, file, layer));
  MENDFS_TRY_VOID(limit_layers(context, file, size));
  // This cut removes no bytes. The restore of a checkpoint takes the size from it.
  if (size < file.attributes.size) {
    rare_branch<"merge: a file is longer than the layer that it takes back">();
    file.attributes.cuts.add({file.attributes.cuts.number() + 1, file.attributes.size});
  }
  file.attributes.merge_cuts = file.attributes.cuts.number() - truncated_at;
  MENDFS_ASSERT(layer.layering.references == 0 && layer.layering.below == 0);
  store_inode(context.state, file);
  begin_deletion(context, layer);
  return {};
}

Result<EndMerge> begin_merge(Context& context, InodeNumber layer) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord old, load_named_inode(state, layer));
  MENDFS_TRY(InodeRecord upper, load_named_inode(state, old.layering.referrers));
  if (!upper.is_layer()) {
    MENDFS_TRY_VOID(freeze(context, upper));
    store_inode(state, upper);
    MENDFS_TRY(upper, load_named_inode(state, upper.layering.below));
  }
  MENDFS_TRY_VOID(seal(context, upper.inode()));
  MENDFS_TRY(upper, load_named_inode(state, upper.inode()));

  MENDFS_TRY(InodeRecord lower,
             make_layer(context, {old.attributes.data(), old.attributes.layout}, old.attributes.cuts));
  MENDFS_TRY_VOID(pass_reference(context, old, lower));
  cut_for(upper, lower, upper.layering.limit);
  store_inode(state, lower);
  MENDFS_TRY_VOID(seal(context, lower.inode()));
  MENDFS_TRY_VOID(lie_on(context, upper, lower.inode(), upper.layering.limit));
  store_inode(state, upper);
  context.queues.add(state, keys::kCutTag, lower.inode());
  context.queues.add(state, keys::kUntidyTag, lower.inode());

  unmark_all_writers(context, old);
  context.queues.remove(state, keys::kCutTag, layer);
  context.queues.remove(state, keys::kUntidyTag, layer);
  MENDFS_TRY_VOID(leave_ring(state, old));
  MENDFS_ASSERT(old.layering.below == 0);
  state.remove(keys::inode(layer));
  return EndMerge{upper.inode(), lower.inode()};
}

/// `upper` has all that showed of `lower`, and takes its place on the next layer. The caller stores both.
Result<void> take_place(Context& context, InodeRecord& upper, InodeRecord& lower) {
  const std::uint64_t limit = std::exchange(upper.layering.limit, kEndless);
  upper.layering.below = 0;
  lower.moved_to = {upper.attributes.data(), upper.attributes.layout};
  lower.layering.references = lower.layering.referrers = 0;
  lower.layering.limit = std::min(lower.layering.limit, limit);
  return pass_reference(context, lower, upper);
}

}  // namespace

Result<LayerStep> next_step(State& state, const InodeRecord& layer, WallTime now) {
  if (layer.layering.references == 0) return LayerStep::Delete;
  if (layer.layering.references > 1) return LayerStep::Leave;
  MENDFS_TRY(const std::optional<WallTime> paused_until, state.get_record<WallTime>(keys::merges_paused()));
  MENDFS_TRY(const InodeRecord upper, load_named_inode(state, layer.layering.referrers));
  if (upper.deleting || (paused_until && now < *paused_until)) return LayerStep::Wait;
  if (!upper.is_layer()) return step_below_file(state, layer, upper, now);
  return upper.layering.references == 0 ? LayerStep::Wait : LayerStep::Merge;
}

Result<std::optional<LayerStack>> stack_over(State& state, const InodeRecord& layer) {
  const std::optional<LayerStack> none;
  InodeRecord top = layer;
  std::uint32_t depth = 0;
  for (; top.layering.references == 1; ++depth) {
    MENDFS_TRY(std::optional<InodeRecord> upper, state.get_record<InodeRecord>(keys::inode(top.layering.referrers)));
    if (!upper || upper->deleting) return none;
    // A clone of a frozen file would lie beside it, and not on it.
    if (!upper->is_layer() && (upper->layering.is_frozen || (upper->is_orphan() && !is_kept(*upper)))) break;
    top = std::move(*upper);
  }
  if (depth == 0 || (top.is_layer() && top.layering.references == 0)) return none;
  MENDFS_TRY_VOID(resolve_layers(state, top));
  return std::optional<LayerStack>({protocol::ref_of(top.attributes), depth});
}

void pause_merges(Context& context) {
  const WallTime until = std::min(context.time, INT64_MAX - kMergesPausedFor.count()) + kMergesPausedFor.count();
  context.state.put_record(keys::merges_paused(), until);
}

Body apply_body(Context& context, const TidyLayer& command) {
  MENDFS_TRY(InodeRecord layer, load_inode(context.state, command.layer));
  if (!layer.is_layer()) return Error{ErrorCode::InvalidArgument, "this is no layer"};
  MENDFS_TRY(const LayerStep step, next_step(context.state, layer, context.time));
  if (step != command.step) {
    rare_branch<"merge: the next step of a layer has changed">();
    return Error{ErrorCode::Stale, "something else is to become of the layer by now"};
  }
  switch (step) {
    case LayerStep::Wait:
      break;
    case LayerStep::Leave:
      context.queues.remove(context.state, keys::kUntidyTag, command.layer);
      break;
    case LayerStep::Delete:
      MENDFS_TRY_VOID(delete_layers(context, std::move(layer)));
      break;
    case LayerStep::Collapse:
      MENDFS_TRY_VOID(collapse(context, std::move(layer)));
      break;
    case LayerStep::Merge: {
      MENDFS_TRY(const EndMerge end, begin_merge(context, command.layer));
      return pack(end);
    }
  }
  return done();
}

Body apply_body(Context& context, const EndMerge& command) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord upper, load_inode(state, command.upper));
  MENDFS_TRY(InodeRecord lower, load_inode(state, command.lower));
  if (!upper.is_layer() || upper.layering.below != command.lower || lower.layering.references != 1) {
    rare_branch<"merge: the layers have changed under it">();
    return Error{ErrorCode::Stale, "these layers are not to be merged any more"};
  }
  if (command.is_upwards) {
    rare_branch<"merge: it ends upwards">();
    state.remove(keys::layer_of(lower.attributes.data()));
    MENDFS_TRY_VOID(take_place(context, upper, lower));
  } else {
    state.remove(keys::layer_of(upper.attributes.data()));
    state.put_record(keys::layer_of(lower.attributes.data()), upper.inode());
    MENDFS_TRY_VOID(take_bytes(context, upper, lower));
  }
  MENDFS_ASSERT(lower.layering.references == 0 && lower.layering.below == 0);
  store_inode(state, upper);
  // Nothing is written into the layer before the dataservers know where the other number has gone.
  MENDFS_TRY_VOID(lie_on(context, lower, upper.inode(), kEndless));
  begin_deletion(context, lower);
  return done();
}

}  // namespace mendfs::metaserver

// What is taken from the dataservers after a return to older metadata.
#include <algorithm>
#include <utility>

#include "metaserver/namespace/commands/cuts.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/saved_bytes.h"
#include "metaserver/namespace/records/migration_copy.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

/// A checkpoint that was made while a file was being copied knows the copy as a file without a name. These bytes are
/// the file's now, so no dataserver may hear that they are gone.
Result<void> forget_copy(Context& context, InodeNumber number) {
  MENDFS_TRY(const std::optional<InodeRecord> found, context.state.get_record<InodeRecord>(keys::inode(number)));
  const auto is_copy =
      old_logs::recognises_copy_by_mode_alone(context.level) ? may_be_migration_copy : is_migration_copy;
  if (!found || !is_copy(*found)) return {};
  MENDFS_TRY_VOID(apply_body(context, DeleteInode{.inode = number}));
  MENDFS_TRY_VOID(apply_body(context, ForgetInode{.inode = number}));
  return {};
}

/// The layer of this number has become the top of a file. Its record goes on without any bytes.
Result<void> forget_layer(Context& context, InodeNumber number) {
  MENDFS_TRY(const std::optional<InodeNumber> known, context.state.get_record<InodeNumber>(keys::layer_of(number)));
  if (!known) return {};
  context.state.remove(keys::layer_of(number));
  MENDFS_TRY(InodeRecord layer, load_named_inode(context.state, *known));
  MENDFS_TRY(layer.attributes.moved_data, draw_number(context.state));
  store_inode(context.state, layer);
  return {};
}

/// Finds or makes the record of a layer, which lies on `lower` then. Answers its inode.
Result<InodeNumber> take_layer(Context& context, const Layer& told, const Layout& layout, InodeNumber lower,
                               std::uint64_t limit) {
  State& state = context.state;
  MENDFS_TRY(const std::optional<InodeNumber> known, state.get_record<InodeNumber>(keys::layer_of(told.number)));
  MENDFS_TRY(InodeRecord layer,
             known ? load_inode_alone(state, *known) : make_layer(context, {told.number, layout}, told.cuts));
  layer.attributes.cuts.merge(told.cuts);
  MENDFS_TRY_VOID(leave_layer(context, layer));
  if (lower != 0) MENDFS_TRY_VOID(refer_to(context, layer, lower, limit));
  store_inode(state, layer);
  if (!old_logs::leaves_restored_layers_unqueued(context.level)) MENDFS_TRY_VOID(ask_for_tidying(context, layer));
  MENDFS_TRY_VOID(seal(context, layer.inode()));
  return layer.inode();
}

/// The snapshots that have the file's bytes get a frozen copy on the layers where those are by now.
Result<void> keep_former_bytes(Context& context, const TakePlace& command) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord file, load_inode(state, command.inode));
  MENDFS_TRY(const Cover sharing, cover_of_bytes(state, file));
  if (sharing.empty()) return {};
  InodeRecord copy;
  MENDFS_TRY(copy.attributes.inode, draw_number(state));
  copy.attributes.mode = S_IFREG | protocol::kMayHaveHoles;
  copy.attributes.size = file.attributes.size;
  copy.attributes.layout = command.former_layout;
  MENDFS_TRY_VOID(enter_ring(state, copy));
  MENDFS_TRY(Counters counters, load_counters(state));
  ++counters.inode_count;
  store_counters(state, counters);
  store_inode(state, copy);
  MENDFS_TRY_VOID(apply_body(context, TakePlace{copy.inode(), {0, command.former_layout}, command.former}));
  MENDFS_TRY(copy, load_inode(state, copy.inode()));
  MENDFS_TRY_VOID(hand_bytes_over(state, file, copy));
  store_inode(state, copy);
  store_inode(state, file);
  return {};
}

/// They are told again, since one dataserver may know more than the others.
void take_cuts(Context& context, protocol::Attributes& file, const CutList& cuts) {
  if (!file.cuts.merge(cuts)) return;
  context.queues.add(context.state, keys::kCutTag, file.inode);
  file.merge_cuts = 0;
}

}  // namespace

Body apply_body(Context& context, const DropDeleted& command) {
  protocol::RemoveRequest request;
  request.parent = command.parent;
  request.name = command.name;
  request.is_final = true;
  return apply_body(context, request);
}

Body apply_body(Context& context, const TakeData& command) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, command.inode));
  if (!record.is_file()) return Error{ErrorCode::InvalidArgument, "only files have data"};
  if (command.size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
  protocol::Attributes& attributes = record.attributes;
  take_cuts(context, attributes, command.cuts);
  attributes.mode = (attributes.mode & ~protocol::kSizeIsOwed) | protocol::kMayHaveHoles;
  if (command.truncated_to) set_size_and_tell(context, record, *command.truncated_to);
  attributes.size = command.size;
  touch_content(context, record);
  store_inode(context.state, record);
  return done();
}

Body apply_body(Context& context, const TakePlace& command) {
  State& state = context.state;
  if (!command.former.empty()) MENDFS_TRY_VOID(keep_former_bytes(context, command));
  MENDFS_TRY(InodeRecord file, load_inode(state, command.inode));
  if (!file.is_file() || file.is_layer()) return Error{ErrorCode::InvalidArgument, "only files have bytes"};
  protocol::Attributes& attributes = file.attributes;
  const auto& [top, layout] = command.place;
  if (top != command.inode) MENDFS_TRY_VOID(forget_copy(context, top));
  MENDFS_TRY_VOID(forget_layer(context, top));
  MENDFS_TRY_VOID(leave_layer(context, file));
  InodeNumber lower = 0;
  std::uint64_t limit = kEndless;
  for (auto layer = command.below.rbegin(); layer != command.below.rend(); ++layer) {
    if (layer->number != command.inode) MENDFS_TRY_VOID(forget_copy(context, layer->number));
    MENDFS_TRY(lower, take_layer(context, *layer, layout, lower, limit));
    limit = layer->limit;
  }
  if (top == 0) {
    MENDFS_TRY(attributes.moved_data, draw_number(state));
  } else if (top != attributes.data()) {
    attributes.moved_data = top == command.inode ? 0 : top;
    attributes.cuts = {};
    attributes.merge_cuts = 0;
    attributes.mode |= protocol::kMayHaveHoles;
    if (!file.untold_truncate) context.queues.remove(state, keys::kCutTag, command.inode);
  }
  // The dataservers must hear of the top with its cuts, or a later restore takes these for truncates of its layers.
  if (command.data) take_cuts(context, attributes, command.data->cuts);
  MENDFS_TRY_VOID(change_layout(state, file, layout));
  raise_inode_change(context, file);
  if (lower != 0) {
    MENDFS_TRY_VOID(lie_on(context, file, lower, limit));
    file.layering.is_frozen = true;
    // Only a new top is known to be empty.
    if (top != 0) MENDFS_TRY_VOID(thaw(context, file));
  }
  // Else a layer that it alone has is never merged.
  MENDFS_TRY_VOID(ask_for_tidying(context, file));
  // They were cut off, or are a part of it now.
  if (command.data) attributes.mode &= ~protocol::kHasStrays;
  store_inode(state, file);
  return command.data ? apply_body(context, *command.data) : done();
}

}  // namespace mendfs::metaserver

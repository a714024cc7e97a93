#include "metaserver/namespace/commands/layers.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "metaserver/namespace/commands/saved_bytes.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

Result<InodeRecord> make_nameless(Context& context, const Layout& layout) {
  InodeRecord record;
  record.kind = InodeKind::Layer;
  MENDFS_TRY(record.attributes.inode, draw_number(context.state));
  record.attributes.mode = S_IFREG | protocol::kIsLayer | protocol::kMayHaveHoles;
  record.attributes.layout = layout;
  MENDFS_TRY_VOID(enter_ring(context.state, record));
  touch_content(context, record);
  return record;
}

/// Nothing is merged for a file without a name: it is mostly about to go. If it is kept, what its top hides is dropped.
Result<void> queue_if_untidy(Context& context, const InodeRecord& layer) {
  if (layer.layering.references > 1) return {};
  if (layer.layering.references == 1) {
    MENDFS_TRY(const auto last, context.state.get_record<InodeRecord>(keys::inode(layer.layering.referrers)));
    if (last && last->is_orphan() && !last->is_layer()) {
      if (old_logs::leaves_layers_of_kept_files(context.level) || !is_kept(*last) || last->layering.is_frozen)
        return {};
    }
  }
  context.queues.add(context.state, keys::kUntidyTag, layer.inode());
  return {};
}

}  // namespace

Result<InodeNumber> draw_number(State& state) {
  MENDFS_TRY(Counters counters, load_counters(state));
  MENDFS_TRY(const InodeNumber number, next_inode_number(counters));
  store_counters(state, counters);
  return number;
}

Result<InodeRecord> make_layer(Context& context, const DataPlace& place, CutList cuts) {
  MENDFS_TRY(InodeRecord layer, make_nameless(context, place.layout));
  // Only the inodes that lie on a layer know where it ends.
  layer.attributes.size = kFileSizeMax;
  layer.attributes.moved_data = place.number;
  layer.attributes.cuts = std::move(cuts);
  context.state.put_record(keys::layer_of(place.number), layer.inode());
  store_inode(context.state, layer);
  return layer;
}

Result<void> lie_on(Context& context, InodeRecord& record, InodeNumber layer, std::uint64_t limit) {
  MENDFS_TRY_VOID(refer_to(context, record, layer, limit));
  return resolve_layers(context.state, record);
}

Result<void> refer_to(Context& context, InodeRecord& record, InodeNumber layer, std::uint64_t limit) {
  MENDFS_TRY(InodeRecord lower, load_inode_alone(context.state, layer));
  ++lower.layering.references;
  lower.layering.referrers ^= record.inode();
  store_inode(context.state, lower);
  record.layering.below = layer;
  record.layering.limit = limit;
  return {};
}

Result<void> leave_layer(Context& context, InodeRecord& record) {
  if (record.layering.below == 0) return {};
  MENDFS_TRY(InodeRecord lower, load_inode_alone(context.state, std::exchange(record.layering.below, 0)));
  if (lower.layering.references == 0) return context.state.damaged("the metadata store has not counted a file");
  --lower.layering.references;
  lower.layering.referrers ^= record.inode();
  store_inode(context.state, lower);
  record.layering.limit = kEndless;
  record.layering.is_frozen = false;
  record.attributes.below.clear();
  return queue_if_untidy(context, lower);
}

Result<void> pass_reference(Context& context, InodeRecord& from, InodeRecord& to) {
  if (from.layering.below == 0) return {};
  MENDFS_TRY(InodeRecord lower, load_named_inode(context.state, from.layering.below));
  lower.layering.referrers ^= from.inode() ^ to.inode();
  store_inode(context.state, lower);
  to.layering.below = std::exchange(from.layering.below, 0);
  to.layering.limit = std::exchange(from.layering.limit, kEndless);
  from.layering.is_frozen = false;
  from.attributes.below.clear();
  // The layer may have been left untidied while a file without a name lay on it.
  if (lower.layering.references == 1) context.queues.add(context.state, keys::kUntidyTag, lower.inode());
  return resolve_layers(context.state, to);
}

Result<void> ask_for_tidying(Context& context, const InodeRecord& record) {
  if (record.layering.below == 0) return {};
  MENDFS_TRY(const InodeRecord lower, load_inode_alone(context.state, record.layering.below));
  return queue_if_untidy(context, lower);
}

Result<void> freeze(Context& context, InodeRecord& file) {
  if (file.layering.is_frozen) return {};
  protocol::Attributes& attributes = file.attributes;
  MENDFS_TRY(InodeRecord layer, make_layer(context, {attributes.data(), attributes.layout}, attributes.cuts));
  MENDFS_TRY_VOID(pass_reference(context, file, layer));
  store_inode(context.state, layer);
  MENDFS_TRY(const std::optional<std::string> untold, context.state.get(keys::queued(keys::kCutTag, file.inode())));
  if (untold) context.queues.add(context.state, keys::kCutTag, layer.inode());
  // The file keeps its cuts: mounts see by their number whether it was truncated.
  MENDFS_TRY(attributes.moved_data, draw_number(context.state));
  file.layering.is_frozen = true;
  raise_inode_change(context, file);
  // The reference must have been passed on, or the layer on which the file lay would count it for ever.
  MENDFS_ASSERT(file.layering.below == 0);
  return lie_on(context, file, layer.inode(), kEndless);
}

Result<void> seal(Context& context, InodeNumber layer) {
  MENDFS_TRY(InodeRecord record, load_inode_alone(context.state, layer));
  CutList& cuts = record.attributes.cuts;
  if (cuts.is_sealed()) return {};
  cuts.add({cuts.number() + 1, kEndless});
  store_inode(context.state, record);
  context.queues.add(context.state, keys::kCutTag, layer);
  return {};
}

Result<void> thaw(Context& context, InodeRecord& file) {
  if (!std::exchange(file.layering.is_frozen, false)) return {};
  MENDFS_TRY_VOID(seal(context, file.layering.below));
  MENDFS_TRY_VOID(resolve_layers(context.state, file));
  MENDFS_TRY(InodeRecord note, make_note(context, file, false));
  tell_layers(context, file, std::move(note));
  return {};
}

Result<void> limit_layers(Context& context, InodeRecord& file, std::uint64_t size) {
  if (file.layering.below == 0) return {};
  if (size > 0) {
    file.layering.limit = std::min(file.layering.limit, size);
    MENDFS_TRY_VOID(thaw(context, file));
    return resolve_layers(context.state, file);
  }
  MENDFS_TRY_VOID(seal(context, file.layering.below));
  // A writer on another mount may take one of these for the top. So their seals are told with the file's cut.
  MENDFS_TRY(const InodeRecord left, load_named_inode(context.state, file.layering.below));
  file.layering.news = protocol::ref_of(left.attributes);
  MENDFS_TRY(InodeRecord note, make_note(context, file, true));
  tell_layers(context, file, std::move(note));
  return {};
}

Result<InodeRecord> make_note(Context& context, InodeRecord& file, bool takes_reference) {
  MENDFS_TRY(InodeRecord note, make_nameless(context, file.attributes.layout));
  if (takes_reference) MENDFS_TRY_VOID(pass_reference(context, file, note));
  return note;
}

void tell_layers(Context& context, const InodeRecord& file, InodeRecord note) {
  note.layering.news = protocol::ref_of(file.attributes);
  begin_deletion(context, note);
}

void begin_deletion(Context& context, InodeRecord& record) {
  unmark_all_writers(context, record);
  context.queues.remove(context.state, keys::kCutTag, record.inode());
  context.queues.remove(context.state, keys::kUntidyTag, record.inode());
  context.queues.add(context.state, keys::kDeletionTag, record.inode());
  record.deleting = true;
  store_inode(context.state, record);
}

Body apply_body(Context& context, const ThawFile& command) {
  MENDFS_TRY(InodeRecord file, load_inode(context.state, command.inode));
  MENDFS_TRY(const InodeNumber saved, save_bytes(context, file));
  if (saved == 0 && !file.layering.is_frozen) return done();
  MENDFS_TRY_VOID(thaw(context, file));
  store_inode(context.state, file);
  return done();
}

}  // namespace mendfs::metaserver

// Files whose bytes are moved to another data number, because their folder's settings have changed.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/rare.h"
#include "block/placement.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/pools.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "metaserver/namespace/tables/rings.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

Error changed() { return {ErrorCode::Stale, "the file was changed while it was copied"}; }

/// Nothing is on its way to it, and all that was cut off is known.
Result<bool> is_at_rest(State& state, const InodeRecord& file) {
  if (!file.is_file() || size_is_unsure(file)) return false;
  MENDFS_TRY(const std::optional<std::string> cut, state.get(keys::queued(keys::kCutTag, file.inode())));
  return !cut;
}

/// A merge that gives a file its first number back leaves a cut.
bool may_have_had_other_number(const protocol::Attributes& file) {
  return file.data() != file.inode || file.cuts.number() > 0;
}

/// The leader has chosen a ring of the pool that has room. For any other one the pool chooses.
Result<Layout> layout_for_copy(State& state, const RingRecord& ring, InodeNumber copy) {
  MENDFS_TRY(const std::vector<PoolRecord> pools, load_pools(state));
  for (const PoolRecord& pool : pools)
    if (pool.has(ring.number)) return layout_of(ring);
  return layout_for_file(state, layout_of(ring), copy);
}

}  // namespace

Body apply_body(Context& context, const MakeCopy& command) {
  MENDFS_TRY(const InodeRecord file, load_inode(context.state, command.of));
  if (!file.is_file()) return Error{ErrorCode::InvalidArgument, "only files have bytes"};
  MENDFS_TRY(const RingRecord ring, find_ring(context.state, command.ring));
  MENDFS_TRY(Counters counters, load_counters(context.state));
  InodeRecord copy;
  copy.kind = InodeKind::MigrationCopy;
  MENDFS_TRY(copy.attributes.inode, next_inode_number(counters));
  ++counters.inode_count;
  store_counters(context.state, counters);
  copy.attributes.mode = S_IFREG;
  MENDFS_TRY(copy.attributes.layout, layout_for_copy(context.state, ring, copy.inode()));
  copy.attributes.layout.start = file.attributes.layout.start % copy.attributes.layout.slot_count;
  copy.attributes.layout.stripe_blocks = command.stripe_blocks;
  if (command.stripe_blocks != 1) MENDFS_TRY_VOID(check_layout(copy.attributes.layout));
  MENDFS_TRY_VOID(enter_ring(context.state, copy));
  touch_content(context, copy);
  store_inode(context.state, copy);
  context.queues.add(context.state, keys::kOrphanTag, copy.inode());
  return pack(copy.attributes);
}

Body apply_body(Context& context, const SetInherited& command) {
  MENDFS_TRY(InodeRecord file, load_inode(context.state, command.file));
  file.attributes.inherited = command.inherited;
  store_inode(context.state, file);
  return done();
}

Body apply_body(Context& context, const MoveData& command) {
  MENDFS_TRY(InodeRecord file, load_inode(context.state, command.inode));
  MENDFS_TRY(InodeRecord copy, load_inode(context.state, command.copy));
  MENDFS_TRY(const bool is_file_at_rest, is_at_rest(context.state, file));
  if (!is_file_at_rest || file.attributes.change != command.change) {
    rare_branch<"migration: the file has changed under it">();
    return changed();
  }
  // A hole at the end makes no copy longer.
  bool is_as_long = copy.attributes.size == file.attributes.size || protocol::may_have_holes(file.attributes.mode);
  // Strays make it longer.
  const std::uint64_t stored_end = std::max(copy.attributes.size, file.attributes.size);
  if ((file.attributes.mode & protocol::kHasStrays) != 0 && copy.attributes.size == stored_end) is_as_long = true;
  if (!copy.is_file() || !copy.is_orphan() || copy.attributes.cuts.number() != 0 || !is_as_long)
    return Error{ErrorCode::InvalidArgument, "this is no whole copy"};
  std::optional<InodeRecord> note;
  if (file.layering.below != 0) {
    MENDFS_TRY_VOID(seal(context, file.layering.below));
    MENDFS_TRY(note, make_note(context, file, true));
  } else if (!old_logs::moves_data_without_note(context.level) && may_have_had_other_number(file.attributes)) {
    // A checkpoint may know it by that number, and the new ring has not heard what became of it.
    MENDFS_TRY(note, make_note(context, file, false));
  }
  // The copy has all bytes: no layer may show through its holes.
  MENDFS_ASSERT(file.layering.below == 0);
  const std::uint64_t cut = file.attributes.cuts.number();
  copy.moved_to = {copy.attributes.data(), copy.attributes.layout};
  copy.attributes.moved_data = file.attributes.data();
  const Layout before = file.attributes.layout;
  MENDFS_TRY_VOID(change_layout(context.state, file, copy.attributes.layout));
  MENDFS_TRY_VOID(change_layout(context.state, copy, before));
  std::swap(copy.attributes.cuts, file.attributes.cuts);
  // Mounts see by this number whether a file was cut, and so does a restore: it does not fall. No byte of the copy lies
  // beyond this cut.
  if (cut > 0) {
    file.attributes.cuts.add({cut, stored_end});
    context.queues.add(context.state, keys::kCutTag, command.inode);
  }
  file.attributes.moved_data = copy.moved_to.number;
  raise_inode_change(context, file);
  store_inode(context.state, file);
  if (note) tell_layers(context, file, std::move(*note));
  store_inode(context.state, copy);
  return apply_body(context, DeleteInode{.inode = command.copy});
}

Body apply_body(Context& context, const EndFollowing& command) {
  const std::string key = keys::following(command.folder);
  MENDFS_TRY(const std::optional<FollowingRecord> record, context.state.get_record<FollowingRecord>(key));
  if (!record) return done();
  if (record->since != command.since) {
    rare_branch<"migration: the folder is set anew meanwhile">();
    return Error{ErrorCode::Stale, "the folder was set anew meanwhile"};
  }
  context.state.remove(key);
  return done();
}

}  // namespace mendfs::metaserver

// Makes layers, and counts who lies on them (records/layering.h).
//
// These functions change the record that they are given, Attributes::below included, and the caller stores it. They
// load and store other layers and the counters.
#pragma once

#include <cstdint>

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/layer_commands.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// Gives out the next number, which may become an inode number or a data number.
Result<InodeNumber> draw_number(State& state);
/// Stores a new layer with these bytes, on which nobody lies yet.
Result<InodeRecord> make_layer(Context& context, const DataPlace& place, CutList cuts);
/// Puts the record on the layer. Requires: it lies on none yet.
Result<void> lie_on(Context& context, InodeRecord& record, InodeNumber layer, std::uint64_t limit);
/// Works like lie_on(), but leaves Attributes::below as it is.
Result<void> refer_to(Context& context, InodeRecord& record, InodeNumber layer, std::uint64_t limit);
/// Takes the record off its layer at once, if it lies on one.
Result<void> leave_layer(Context& context, InodeRecord& record);
/// `to` lies where `from` did, and `from` nowhere. Requires: `to` lies on none.
Result<void> pass_reference(Context& context, InodeRecord& from, InodeRecord& to);
/// Has the LayerKeeper look at the layer below it, if it is the only one there.
Result<void> ask_for_tidying(Context& context, const InodeRecord& record);

/// The file's top becomes a layer, and the file gets an empty top. Nothing happens if it is frozen already. Dataservers
/// hear nothing.
Result<void> freeze(Context& context, InodeRecord& file);
/// Mounts that take this layer for a top are answered Stale, by every holder that hears of it.
Result<void> seal(Context& context, InodeNumber layer);
/// Seals what a frozen file lies on, and tells the dataservers its new top.
Result<void> thaw(Context& context, InodeRecord& file);
/// Call it when the file was cut to `size`. Nothing of its layers shows beyond that any more.
Result<void> limit_layers(Context& context, InodeRecord& file, std::uint64_t size);
/// Tells the dataservers what the file consists of now. `note` is deleted for that: with its own bytes, if it has taken
/// some of the file's, and with its reference.
void tell_layers(Context& context, const InodeRecord& file, InodeRecord note);
/// Makes an inode for tell_layers(), in the file's ring. It has taken the file's reference, if `takes_reference`.
Result<InodeRecord> make_note(Context& context, InodeRecord& file, bool takes_reference);
/// Stores a layer or a note as deleted, and queues it for the dataservers.
void begin_deletion(Context& context, InodeRecord& record);

/// Decides what TidyLayer does next with this layer (merges.cpp).
Result<LayerStep> next_step(State& state, const InodeRecord& layer, WallTime now);
/// Returns the highest inode through which all see the layer, and always will. What that hides of the layer may go.
/// Returns nothing if there is none, or the layer is about to be deleted.
Result<std::optional<LayerStack>> stack_over(State& state, const InodeRecord& layer);
/// Whether the trash or a snapshot keeps the file, even if it has no name.
inline bool is_kept(const InodeRecord& file) { return file.trash_count > 0 || file.snapshots.is_held; }
/// Only old logs cause this pause (old_logs::lacks_restore_record()).
void pause_merges(Context& context);

}  // namespace mendfs::metaserver

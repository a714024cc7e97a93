#include "metaserver/namespace/commands/census.h"

#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "block/placement.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/parents.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "metaserver/namespace/tables/rings.h"
#include "metaserver/namespace/tables/trash.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kOrphansFolderName = "lost+found";

/// Nobody knows who owned orphaned data. So only the owner of the root gets access to it.
Result<InodeRecord> make_unowned(Context& context, std::uint32_t mode, const Layout& layout) {
  MENDFS_TRY(const InodeRecord root, load_named_inode(context.state, kRootInode));
  MENDFS_TRY(Counters counters, load_counters(context.state));
  InodeRecord record;
  MENDFS_TRY(record.attributes.inode, next_inode_number(counters));
  ++counters.inode_count;
  store_counters(context.state, counters);
  record.attributes.mode = mode;
  record.attributes.uid = root.attributes.uid;
  record.attributes.gid = root.attributes.gid;
  record.attributes.layout = layout;
  record.attributes.inherited = root.attributes.inherited;
  record.attributes.atime = context.time;
  touch_content(context, record);
  MENDFS_TRY_VOID(enter_ring(context.state, record));
  return record;
}

Result<void> trash_as_orphaned(Context& context, InodeNumber inode, InodeNumber parent, std::string name,
                               Duration keep) {
  TrashRecord entry;
  entry.inode = inode;
  entry.parent = parent;
  entry.name = std::move(name);
  entry.reason = protocol::TrashReason::Orphaned;
  entry.client = "census";
  return put_in_trash(context, std::move(entry), keep);
}

/// Returns the earlier folder or a new one, outside the trash: a folder must enter the trash after its entries.
Result<InodeNumber> take_orphans_folder(Context& context, InodeNumber before) {
  State& state = context.state;
  MENDFS_TRY(const FolderRecord known, load_folder(state, before));
  MENDFS_TRY(const std::optional<TrashRecord> entry, find_trash(state, known.trash_id));
  InodeRecord folder;
  if (entry) {
    MENDFS_TRY(folder, take_from_trash(state, *entry));
  } else {
    MENDFS_TRY(const InodeRecord root, load_named_inode(state, kRootInode));
    MENDFS_TRY(const Layout layout, layout_for_new(state, root.attributes.layout));
    MENDFS_TRY(folder, make_unowned(context, S_IFDIR | 0700, layout));
    folder.parent = kRootInode;
    folder.name = kOrphansFolderName;
  }
  store_inode(state, folder);
  return folder.inode();
}

/// Two inodes with one data number would delete each other's bytes.
Result<bool> may_become_file(State& state, const DataPlace& place) {
  MENDFS_TRY(const std::optional<InodeRecord> own, state.get_record<InodeRecord>(keys::inode(place.number)));
  MENDFS_TRY(const std::optional<std::string> layer, state.get(keys::layer_of(place.number)));
  MENDFS_TRY(const std::optional<RingRecord> ring, load_ring(state, ring_index(place.layout.ring)));
  return !(own && own->attributes.data() == place.number) && !layer && ring && !ring->has_ended;
}

/// The file gets a new inode number, as mounts were told that the old one is gone.
Result<InodeNumber> make_file_of(Context& context, const TrashOrphans::Data& data) {
  MENDFS_TRY(InodeRecord file, make_unowned(context, S_IFREG | 0600 | protocol::kMayHaveHoles, data.place.layout));
  file.attributes.size = std::min(data.size, kFileSizeMax);
  if (data.cuts.is_sealed()) {
    // It was a layer, and cannot be written.
    MENDFS_TRY(const InodeRecord layer, make_layer(context, data.place, data.cuts));
    MENDFS_TRY_VOID(lie_on(context, file, layer.inode(), kEndless));
    file.layering.is_frozen = true;
  } else {
    file.attributes.moved_data = data.place.number;
    file.attributes.cuts = data.cuts;
  }
  store_inode(context.state, file);
  return file.inode();
}

OrphanCount& count_in_event(CensusRecord& census, WallTime now) {
  std::vector<CensusRecord::Event>& events = census.events;
  if (events.empty() || now < events.back().time || now - events.back().time >= kOrphanEventLasts.count())
    events.push_back({now, {}});
  if (events.size() > kOrphanEventsKept) events.erase(events.begin());
  return events.back().orphans;
}

}  // namespace

Result<CensusRecord> load_census(State& state) {
  MENDFS_TRY(std::optional<CensusRecord> census, state.get_record<CensusRecord>(keys::census()));
  return std::move(census).value_or(CensusRecord());
}

Result<void> end_numbers(State& state, const Counters& counters) {
  if (counters.inodes_made == 0) return {};
  MENDFS_TRY(CensusRecord census, load_census(state));
  census.numbers_before += counters.inodes_made;
  state.put_record(keys::census(), census);
  state.put(keys::last_given(counters.epoch << kEpochShift | counters.inodes_made), {});
  return {};
}

Result<void> pause_census(Context& context) {
  MENDFS_TRY(CensusRecord census, load_census(context.state));
  census.restored_at = context.time;
  context.state.put_record(keys::census(), census);
  return {};
}

Body apply_body(Context& context, const TrashOrphans& command) {
  if (command.keep <= 0) return Error{ErrorCode::InvalidArgument, "orphans stay in the trash for some time"};
  const Duration keep(command.keep);
  MENDFS_TRY(CensusRecord census, load_census(context.state));
  bool has_any = false;
  for (const TrashOrphans::Data& data : command.found) {
    MENDFS_TRY(const bool is_free, may_become_file(context.state, data.place));
    if (!is_free) continue;
    if (!std::exchange(has_any, true)) {
      MENDFS_TRY(census.folder, take_orphans_folder(context, census.folder));
    }
    MENDFS_TRY(const InodeNumber file, make_file_of(context, data));
    const std::string name = "orphan-" + std::to_string(data.place.number);
    MENDFS_TRY_VOID(trash_as_orphaned(context, file, census.folder, name, keep));
    OrphanCount& count = count_in_event(census, context.time);
    ++count.files;
    count.bytes += std::min(data.size, UINT64_MAX - count.bytes);
    count.is_held = count.is_held || command.keep == TrashOrphans::kHeld;
  }
  if (!has_any) return done();
  MENDFS_TRY_VOID(trash_as_orphaned(context, census.folder, kRootInode, kOrphansFolderName, keep));
  context.state.put_record(keys::census(), census);
  return done();
}

Body apply_body(Context& context, const EndCensus& command) {
  MENDFS_TRY(CensusRecord census, load_census(context.state));
  ++census.count;
  census.ended_at = context.time;
  census.last = command.result;
  context.state.put_record(keys::census(), census);
  return done();
}

}  // namespace mendfs::metaserver

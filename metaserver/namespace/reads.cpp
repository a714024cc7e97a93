// What the namespace answers without changing.
#include <algorithm>

#include "base/page_size.h"
#include "block/placement.h"
#include "metaserver/namespace/commands/cuts.h"
#include "metaserver/namespace/commands/sessions.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/pools.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "metaserver/namespace/tables/rings.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

/// A session that was opened below level 19 has no kind, but its name shows which program has opened it.
answers::ClientKind kind_of_session(const SessionRecord& record) {
  using answers::ClientKind;
  if (record.client_kind != ClientKind::Unstated) return record.client_kind;
  if (record.client_name.contains(":/")) return ClientKind::Mount;
  if (record.client_name.contains(":gateway on ")) return ClientKind::Gateway;
  return record.client_name.starts_with("the metaserver, which ") ? ClientKind::Migration : ClientKind::Tool;
}

}  // namespace

Result<InodeRecord> Namespace::find(InodeNumber parent, const std::string& name) {
  MENDFS_TRY_VOID(check_name(name));
  MENDFS_TRY(InodeRecord directory, load_directory(state_, parent));
  if (name == ".") return directory;
  if (name == "..") return load_inode(state_, directory.parent);
  MENDFS_TRY(Dentries dentries, Dentries::open(state_, parent));
  MENDFS_TRY(const std::optional<InodeNumber> found, dentries.find(name));
  if (!found) return Error{ErrorCode::NotFound, "no such name"};
  return load_named_inode(state_, *found);
}

Result<protocol::Attributes> Namespace::lookup(InodeNumber parent, const std::string& name) {
  if (protocol::is_in_snapshot(parent)) return look_up_in_snapshot(parent, name);
  Result<InodeRecord> record = find(parent, name);
  if (record.code() == ErrorCode::NotFound && name == protocol::kSnapshotsName) return find_snapshots_directory(parent);
  if (!record.ok()) return record.error();
  return std::move(record->attributes);
}

Result<InodeRecord> Namespace::shown_record(InodeNumber number) {
  if (!protocol::is_in_snapshot(number)) return load_inode(state_, number);
  MENDFS_TRY(SeenInode seen, see(number));
  return std::move(seen.record);
}

Result<protocol::OpenRequest::Answer> Namespace::open(const protocol::OpenRequest& request) {
  if (protocol::is_in_snapshot(request.inode)) {
    MENDFS_TRY(protocol::Attributes frozen, attributes(request.inode));
    return protocol::OpenRequest::Answer{std::move(frozen), false};
  }
  const bool is_by_name = request.parent != 0;
  Result<InodeRecord> record = is_by_name ? find(request.parent, request.name) : load_inode(state_, request.inode);
  if (record.code() == ErrorCode::Corruption || record.code() == ErrorCode::Io) return record.error();
  if (is_by_name && (!record.ok() || record->inode() != request.inode))
    return Error{ErrorCode::StaleHandle, "the name leads elsewhere now"};
  if (!record.ok()) return record.error();
  const bool is_written = is_written_elsewhere(*record, request.call.session);
  return protocol::OpenRequest::Answer{std::move(record->attributes), is_written};
}

Result<protocol::Attributes> Namespace::attributes(InodeNumber inode) {
  MENDFS_TRY(InodeRecord record, shown_record(inode));
  return std::move(record.attributes);
}

Result<NamesRead> Namespace::read_directory(InodeNumber inode, std::uint64_t cookie, std::uint32_t count_max) {
  count_max = std::clamp(count_max, 1u, page_size(protocol::kDirectoryPageMax));
  if (protocol::is_in_snapshot(inode)) return list_in_snapshot(inode, cookie, count_max);
  MENDFS_TRY(const InodeRecord directory, load_directory(state_, inode));
  MENDFS_TRY(Dentries dentries, Dentries::open(state_, inode));
  MENDFS_TRY(DirectoryPage page, dentries.page(cookie, count_max));
  NamesRead reply;
  reply.parent = directory.parent;
  reply.end = page.end;
  reply.entries.reserve(page.entries.size());
  for (DirectoryPage::Entry& entry : page.entries) {
    Result<InodeRecord> record = load_named_inode(state_, entry.inode);
    // All that are not in memory are then loaded together, in the order of the disk.
    if (record.code() == ErrorCode::Busy) continue;
    if (!record.ok()) return record.error();
    reply.entries.push_back({std::move(entry.name), entry.hash, std::move(record->attributes)});
    reply.next = entry.hash;
  }
  if (reply.entries.size() < page.entries.size()) return not_in_memory();
  return reply;
}

Result<std::string> Namespace::read_link(InodeNumber inode) {
  MENDFS_TRY(InodeRecord record, shown_record(inode));
  if (!S_ISLNK(record.attributes.mode)) return Error{ErrorCode::InvalidArgument, "not a symlink"};
  return std::move(record.symlink_target);
}

Result<std::string> Namespace::xattr(InodeNumber inode, const std::string& name) {
  if (protocol::is_in_snapshot(inode)) {
    MENDFS_TRY(SeenInode seen, see(inode));
    const auto found = std::ranges::find(seen.xattrs, name, &NamedValue::name);
    if (found == seen.xattrs.end()) return Error{ErrorCode::NoAttribute, "no such extended attribute"};
    return std::move(found->value);
  }
  MENDFS_TRY(const InodeRecord record, load_inode(state_, inode));
  // Most inodes have none, and the kernel asks for security.capability before every write.
  if (record.xattr_count == 0) return Error{ErrorCode::NoAttribute, "no such extended attribute"};
  MENDFS_TRY(std::optional<std::string> value, state_.get(keys::xattr(inode, name)));
  if (!value) return Error{ErrorCode::NoAttribute, "no such extended attribute"};
  return std::move(*value);
}

Result<std::vector<std::string>> Namespace::xattr_names(InodeNumber inode) {
  MENDFS_TRY(SeenInode seen, see(inode));
  std::vector<std::string> names;
  names.reserve(seen.xattrs.size());
  for (NamedValue& xattr : seen.xattrs) names.push_back(std::move(xattr.name));
  return names;
}

Result<protocol::Attributes> Namespace::resolve(std::string_view path) {
  if (!path.starts_with('/')) return Error{ErrorCode::InvalidArgument, "a path begins with '/'"};
  MENDFS_TRY(protocol::Attributes at, attributes(kRootInode));
  while (!path.empty()) {
    const std::size_t size = std::min(path.find('/'), path.size());
    const std::string name(path.substr(0, size));
    path.remove_prefix(std::min(size + 1, path.size()));
    if (name.empty()) continue;
    Result<protocol::Attributes> next = lookup(at.inode, name);
    if (next.code() == ErrorCode::NotFound)
      return Error{ErrorCode::NotFound, "there is no such file or folder in this filesystem"};
    if (!next.ok()) return next;
    at = std::move(*next);
  }
  return at;
}

Result<std::uint64_t> Namespace::inode_count() {
  MENDFS_TRY(const Counters counters, load_counters(state_));
  return counters.inode_count;
}

Result<InodeNumber> Namespace::inode_high() {
  MENDFS_TRY(const Counters counters, load_counters(state_));
  return counters.inode_high;
}

Result<std::uint64_t> Namespace::epoch() {
  MENDFS_TRY(const Counters counters, load_counters(state_));
  return counters.epoch;
}

Result<std::optional<Uuid>> Namespace::start_of(std::uint64_t epoch) {
  return state_.get_record<Uuid>(keys::start(epoch));
}

Result<AcceptedLoss> Namespace::accepted_loss() {
  MENDFS_TRY(const std::optional<AcceptedLoss> accepted, state_.get_record<AcceptedLoss>(keys::accepted_loss()));
  return accepted.value_or(AcceptedLoss());
}

Result<RestoreRecord> Namespace::last_restore() {
  MENDFS_TRY(const std::optional<RestoreRecord> logged, state_.get_record<RestoreRecord>(keys::last_restore()));
  if (logged) return *logged;
  // A restore from before level 18 has left no record of its own.
  MENDFS_TRY(const AcceptedLoss loss, accepted_loss());
  if (loss.epoch == 0) return RestoreRecord();
  MENDFS_TRY(const CensusRecord record, census());
  return RestoreRecord{loss.epoch, record.restored_at};
}

Result<bool> Namespace::has_kept(std::uint64_t index, std::uint64_t epoch) {
  MENDFS_TRY(const std::uint64_t current, this->epoch());
  if (epoch >= current) return epoch == current;
  // The metadata that a restore has undone had epochs of its own.
  MENDFS_TRY(const std::optional<std::string> own, state_.get(keys::epoch(epoch)));
  if (!own) return false;
  // What the next epoch found when it began was there to stay.
  std::optional<Result<std::uint64_t>> next_began;
  MENDFS_TRY_VOID(state_.scan(keys::epoch(epoch + 1), keys::after_prefix(std::string(1, keys::kEpochTag)),
                              [&](std::string_view, std::string_view value) {
                                next_began = unpack<std::uint64_t>(value);
                                return false;
                              }));
  if (!next_began) return state_.damaged("the metadata store lacks the beginning of an epoch");
  MENDFS_TRY(const std::uint64_t began, *next_began);
  return index < began;
}

Result<FormerAddresses> Namespace::former_addresses(Slot slot) {
  MENDFS_TRY(std::optional<FormerAddresses> former, state_.get_record<FormerAddresses>(keys::former_addresses(slot)));
  return std::move(former).value_or(FormerAddresses());
}

Result<std::optional<ClusterRecord>> Namespace::cluster() { return state_.get_record<ClusterRecord>(keys::cluster()); }

Result<InodePage> Namespace::inodes(InodeNumber after, std::size_t count_max) {
  std::vector<InodeRecord> records;
  bool readable = true;
  const std::string end = keys::after_prefix(std::string(1, keys::kInodeTag));
  MENDFS_TRY_VOID(state_.scan(keys::inode(after + 1), end, [&](std::string_view, std::string_view value) {
    Result<InodeRecord> record = unpack<InodeRecord>(value);
    readable = record.ok();
    if (readable) records.push_back(std::move(*record));
    return readable && records.size() < count_max;
  }));
  if (!readable) return state_.damaged("the metadata store holds an inode that cannot be read");
  InodePage found;
  found.inodes.reserve(records.size());
  // Others wait for so many at once.
  constexpr std::size_t kLayersMax = 16384;
  std::size_t layers = 0;
  for (InodeRecord& record : records) {
    found.last = record.inode();
    if (record.deleting) continue;
    MENDFS_TRY_VOID(resolve_layers(state_, record));
    layers += record.attributes.below.size();
    found.inodes.push_back(std::move(record.attributes));
    if (layers >= page_size(kLayersMax)) break;
  }
  return found;
}

Result<std::vector<RingRecord>> Namespace::rings() { return load_rings(state_); }

Result<Redundancy> Namespace::setting_of(const Layout& layout) {
  MENDFS_TRY(const std::optional<RingRecord> ring, load_ring(state_, ring_index(layout.ring)));
  if (!ring) return Error{ErrorCode::Unavailable, "the dataservers have not said yet where this file is"};
  // Of a ring that was made after a restored checkpoint, only its files know the block size.
  return Redundancy{.block_size = layout.block_size, .copy_count = ring->copy_count, .write_min = ring->write_min};
}

Result<std::vector<PoolRecord>> Namespace::pools() { return load_pools(state_); }

Result<bool> Namespace::are_inodes_counted() { return metaserver::are_inodes_counted(state_); }

Result<RingUse> Namespace::ring_use(RingNumber ring) { return load_ring_use(state_, ring); }

Result<std::shared_ptr<const HolderTable>> Namespace::lists() {
  if (!lists_) {
    MENDFS_TRY(HolderTable lists, load_lists(state_));
    lists_ = std::make_shared<const HolderTable>(std::move(lists));
  }
  return lists_;
}

Result<std::map<Slot, LeavingRecord>> Namespace::leaving() {
  if (leaving_) return *leaving_;
  std::map<Slot, LeavingRecord> found;
  bool readable = true;
  const std::string end = keys::after_prefix(keys::leaving(UINT32_MAX));
  MENDFS_TRY_VOID(state_.scan(keys::leaving(0), end, [&](std::string_view key, std::string_view value) {
    const Result<LeavingRecord> record = unpack<LeavingRecord>(value);
    readable = record.ok();
    if (readable) found[static_cast<Slot>(keys::big_endian_at(key, key.size() - 8))] = *record;
    return readable;
  }));
  if (!readable) return state_.damaged("the metadata store holds a dataserver that cannot be read");
  return leaving_.emplace(std::move(found));
}

Result<SlotRecord> Namespace::slot(Slot slot) {
  MENDFS_TRY(std::optional<SlotRecord> record, state_.get_record<SlotRecord>(keys::slot(slot)));
  if (!record) return Error{ErrorCode::NotFound, "no dataserver has this ID"};
  return std::move(*record);
}

Result<std::vector<OpenSessionInfo>> Namespace::open_sessions() {
  std::vector<OpenSessionInfo> sessions;
  bool readable = true;
  const std::string prefix(1, keys::kSessionTag);
  MENDFS_TRY_VOID(state_.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view value) {
    Result<SessionRecord> record = unpack<SessionRecord>(value);
    readable = record.ok() && key.size() == 17;
    if (!readable) return false;
    if (record->fence == 0) {
      const SessionId id{keys::big_endian_at(key, 1), keys::big_endian_at(key, 9)};
      const answers::ClientKind kind = kind_of_session(*record);
      sessions.push_back({id, std::move(record->client_name), std::move(record->release), kind});
    }
    return true;
  }));
  if (!readable) return state_.damaged("the metadata store holds a session that cannot be read");
  return sessions;
}

Result<Release> Namespace::release_of(const SessionId& session) {
  MENDFS_TRY(SessionRecord record, load_open_session(state_, session));
  return std::move(record.release);
}

Result<bool> Namespace::is_open(const SessionId& session) {
  Result<SessionRecord> record = load_open_session(state_, session);
  if (!record.ok() && record.code() != ErrorCode::Refused) return record.error();
  return record.ok();
}

Result<std::vector<LeftOpenInfo>> Namespace::left_open() {
  std::vector<LeftOpenInfo> all;
  bool readable = true;
  const std::string prefix(1, keys::kLeftOpenTag);
  MENDFS_TRY_VOID(state_.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view value) {
    Result<LeftOpenRecord> record = unpack<LeftOpenRecord>(value);
    readable = record.ok() && key.size() == 17;
    if (readable) all.push_back({keys::session_at(key, 1), record->since, std::move(record->inodes)});
    return readable;
  }));
  if (!readable) return state_.damaged("the metadata store holds a list of files that cannot be read");
  return all;
}

Result<std::vector<protocol::Fence>> Namespace::fences_above(std::uint64_t number) {
  std::vector<protocol::Fence> fences;
  if (number == UINT64_MAX) return fences;
  bool readable = true;
  const std::string end = keys::after_prefix(std::string(1, keys::kFenceTag));
  MENDFS_TRY_VOID(state_.scan(keys::fence(number + 1), end, [&](std::string_view key, std::string_view value) {
    const Result<SessionId> session = unpack<SessionId>(value);
    readable = session.ok() && key.size() == 9;
    if (readable) fences.push_back({keys::big_endian_at(key, 1), *session});
    return readable;
  }));
  if (!readable) return state_.damaged("the metadata store holds a fence that cannot be read");
  return fences;
}

Result<bool> Namespace::needs_cut(const protocol::SetAttributesRequest& request) {
  MENDFS_TRY(const InodeRecord record, load_inode(state_, request.inode));
  return metaserver::needs_cut(record, request);
}

Result<std::vector<SessionId>> Namespace::writers(InodeNumber inode) {
  MENDFS_TRY(InodeRecord record, load_inode(state_, inode));
  return std::move(record.writers);
}

Result<bool> Namespace::is_size_owed(InodeNumber inode, const SessionId& asking) {
  MENDFS_TRY(const InodeRecord record, load_inode(state_, inode));
  return (record.attributes.mode & protocol::kSizeIsOwed) != 0 && is_written_elsewhere(record, asking);
}

Result<std::vector<InodeNumber>> Namespace::orphans(InodeNumber after, std::size_t count_max) {
  return queues_.list(state_, keys::kOrphanTag, after, count_max);
}

Result<InodeNumber> Namespace::untold_move(InodeNumber inode) {
  MENDFS_TRY(const InodeRecord record, load_inode(state_, inode));
  if (record.attributes.moved_data == 0) return InodeNumber{0};
  // It may have been frozen since. The number of a layer may also be the inode of another file.
  const std::vector<Layer>& below = record.attributes.below;
  const InodeNumber copy = below.empty() ? record.attributes.moved_data : below.back().number;
  MENDFS_TRY(const std::optional<InodeRecord> old, state_.get_record<InodeRecord>(keys::inode(copy)));
  return old && old->deleting && old->moved_to.number == copy ? copy : 0;
}

Result<std::map<InodeNumber, FollowingRecord>> Namespace::following(InodeNumber after, std::size_t count_max) {
  std::map<InodeNumber, FollowingRecord> folders;
  bool readable = true;
  const std::string end = keys::after_prefix(std::string(1, keys::kFollowingTag));
  MENDFS_TRY_VOID(state_.scan(keys::following(after + 1), end, [&](std::string_view key, std::string_view value) {
    Result<FollowingRecord> record = unpack<FollowingRecord>(value);
    readable = record.ok() && key.size() == 9;
    if (readable) folders[keys::big_endian_at(key, 1)] = std::move(*record);
    return readable && folders.size() < count_max;
  }));
  if (!readable) return state_.damaged("the metadata store holds a setting that cannot be read");
  return folders;
}

Result<std::optional<FollowingRecord>> Namespace::following_of(InodeNumber folder) {
  return state_.get_record<FollowingRecord>(keys::following(folder));
}

Result<std::vector<PendingCuts>> Namespace::queued_files(char queue, InodeNumber after, std::size_t count_max) {
  MENDFS_TRY(const std::vector<InodeNumber> inodes, queues_.list(state_, queue, after, count_max));
  std::vector<PendingCuts> files;
  for (const InodeNumber inode : inodes) {
    Result<InodeRecord> found = load_named_inode(state_, inode);
    // All that are not in memory are then loaded together.
    if (found.code() == ErrorCode::Busy) continue;
    MENDFS_TRY(InodeRecord record, std::move(found));
    std::vector<protocol::CutRecord> before;
    // Whoever still writes to a layer of the file must not get past its cut.
    if (!record.attributes.below.empty()) before = protocol::records_of(protocol::ref_of(record.attributes));
    // If the note of a restored top lacks its cuts, a later restore takes these for truncates.
    std::optional<protocol::FileRef>& news = record.layering.news;
    if (old_logs::notes_top_without_cuts(level_) && news && news->owner != 0 && !news->below.empty() &&
        news->cuts.number() == 0) {
      const Result<InodeRecord> owner = load_inode(state_, news->owner);
      if (owner.code() == ErrorCode::Busy) continue;
      if (owner.ok() && owner->attributes.data() == news->inode && owner->attributes.cuts.number() > 0 &&
          !owner->attributes.below.empty())
        news = protocol::ref_of(owner->attributes);
    }
    if (record.layering.news)
      for (protocol::CutRecord& told : protocol::records_of(*record.layering.news)) before.push_back(std::move(told));
    if (record.deleting) record.untold_truncate.reset();
    const bool is_at_inode = record.attributes.data() == inode;
    if (record.untold_truncate && !is_at_inode)
      before.push_back({.inode = inode, .cuts = {}, .truncate = record.untold_truncate});
    files.push_back({inode,
                     {.inode = record.attributes.data(),
                      .cuts = std::move(record.attributes.cuts),
                      .deleted = record.deleting,
                      .moved_to = record.moved_to,
                      .truncate = is_at_inode ? record.untold_truncate : std::nullopt},
                     record.attributes.layout,
                     std::move(before),
                     record.untold_truncate ? record.untold_truncate->index : 0});
  }
  if (files.size() < inodes.size()) return not_in_memory();
  return files;
}

Result<std::vector<PendingCuts>> Namespace::deletions(InodeNumber after, std::size_t count_max) {
  return queued_files(keys::kDeletionTag, after, count_max);
}

Result<std::vector<PendingCuts>> Namespace::unacknowledged_cuts(InodeNumber after, std::size_t count_max) {
  return queued_files(keys::kCutTag, after, count_max);
}

Result<std::vector<PendingRecovery>> Namespace::recoveries(InodeNumber after, std::size_t count_max) {
  MENDFS_TRY(const std::vector<InodeNumber> inodes, queues_.list(state_, keys::kRecoveryTag, after, count_max));
  std::vector<PendingRecovery> pending;
  for (const InodeNumber inode : inodes) {
    MENDFS_TRY(InodeRecord record, load_named_inode(state_, inode));
    pending.push_back({inode, protocol::ref_of(record.attributes), record.recovery.value_or(0)});
  }
  return pending;
}

}  // namespace mendfs::metaserver

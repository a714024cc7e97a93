#include "metaserver/recovery/newer_data.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "env/future.h"
#include "metaserver/group/gone_files.h"
#include "metaserver/group/way_back.h"
#include "metaserver/namespace/records/migration_copy.h"
#include "protocol/common/timing.h"
#include "protocol/control/known_cuts.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

/// A page of the tree may come on top.
constexpr std::size_t kFilesAtOnce = protocol::KnownCutsRequest::kCountMax / 2;
/// Of all files that are compared together. Others wait for so many at once.
constexpr std::size_t kLayersComparedAtOnce = 4096;
/// So few commands go into the log with one write.
constexpr std::size_t kLoggedAtOnce = 128;

CutList without_seal(const CutList& all) {
  CutList cuts;
  for (const Cut& cut : all.cuts())
    if (cut.size != kEndless) cuts.add(cut);
  return cuts;
}

/// The metadata forgets cuts that all dataservers have recorded. One that is back with an old store lacks them.
void add_known_cuts(std::vector<Layer>& layers, const protocol::FileRef& known) {
  std::map<InodeNumber, const CutList*> cuts{{known.inode, &known.cuts}};
  for (const Layer& layer : known.below) cuts[layer.number] = &layer.cuts;
  for (Layer& layer : layers)
    if (const auto found = cuts.find(layer.number); found != cuts.end()) layer.cuts.merge(*found->second);
}

/// The sizes may differ: that of a saved checkpoint includes later writes.
bool have_same_truncate(const protocol::CutRecord& a, const protocol::CutRecord& b) {
  return a.truncate && b.truncate && a.truncate->epoch == b.truncate->epoch && a.truncate->index == b.truncate->index;
}

}  // namespace

Task<Result<void>> NewerData::take() {
  if (leading_.map.watch() == nullptr) co_return Result<void>();  // there is no data yet
  MENDFS_CO_TRY(last_given_, leading_.names.last_given());
  MENDFS_CO_TRY_VOID(co_await read_untold());
  MENDFS_CO_TRY_VOID(co_await read_untold_of_saved());
  MENDFS_CO_TRY_VOID(co_await drop_deleted_snapshots());
  TreeWalk walk(leading_.names);
  Files files;
  std::uint64_t compared = 0;
  while (!walk.is_done()) {
    co_await walk.load();
    MENDFS_CO_TRY(std::vector<TreeWalk::Entry> found, walk.next());
    for (TreeWalk::Entry& entry : found) {
      if (!S_ISREG(entry.attributes.mode)) continue;
      MENDFS_CO_TRY(KnownFile file, known_file(std::move(entry)));
      files.push_back(std::move(file));
    }
    if (files.size() < page_size(kFilesAtOnce) && !walk.is_done()) {
      co_await sleep_for(leading_.loop, Duration(0));
      continue;
    }
    say_(fmt::format("{} files were compared with their data so far", compared));
    compared += files.size();
    MENDFS_CO_TRY_VOID(co_await compare(std::exchange(files, {})));
  }
  MENDFS_CO_TRY_VOID(co_await compare_trash());
  MENDFS_CO_TRY_VOID(co_await compare_nameless());
  leading_.env.log.warn("the metadata fits the data again files={} deleted={} changed={}", compared, deleted_,
                        changed_);
  co_return Result<void>();
}

Result<NewerData::KnownFile> NewerData::known_file(TreeWalk::Entry entry) {
  KnownFile file;
  file.entry = std::move(entry);
  if (file.entry.attributes.below.empty()) return file;
  MENDFS_TRY(const InodeRecord record, leading_.names.record(file.entry.attributes.inode));
  file.had_empty_top = record.layering.is_frozen;
  return file;
}

/// The dataservers hear of these while they are asked, so their answers may have them or not.
Task<Result<void>> NewerData::read_untold() {
  for (const auto queue : {&Namespace::unacknowledged_cuts, &Namespace::deletions}) {
    for (InodeNumber after = 0;;) {
      const auto read_page = [&] { return (leading_.names.*queue)(after, page_size(kFilesAtOnce)); };
      const auto read_more = [&](const PendingCuts& file) { return leading_.names.snapshot(file.inode); };
      MENDFS_CO_TRY(const std::vector<PendingCuts> page,
                    co_await leading_.names.without_blocking(read_page, read_more));
      if (page.empty()) break;
      after = page.back().inode;
      for (const PendingCuts& file : page) {
        // The gate keeps them from hearing of a deleted snapshot.
        MENDFS_CO_TRY(const std::optional<SnapshotRecord> snapshot, leading_.names.snapshot(file.inode));
        if (!snapshot) add_known(untold_, file.record);
        if (file.truncated_at != 0 && !file.record.truncate) add_known(untold_, file.before.back());
      }
      co_await turn_for_long(leading_.loop);
    }
  }
  co_return Result<void>();
}

/// Dataservers that were away or full lack the last truncates and clones. Without those, this metadata would give their
/// cut numbers out again, and the way back would meet two cuts of one number.
Task<Result<void>> NewerData::read_untold_of_saved() {
  if (leading_.member.is_recovering()) co_return Result<void>();
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const std::vector<std::string> names = saved_checkpoints(leading_.env.disk);
  for (const std::string& name : names) {
    Result<std::vector<protocol::CutRecord>> records =
        co_await find_untold_in_checkpoint(leading_.env, ring->cluster.cluster, name);
    while (records.code() == ErrorCode::NoSpace || records.code() == ErrorCode::Busy) {
      if (leading_.submitter.failure()) co_return *leading_.submitter.failure();
      say_(fmt::format("the checkpoint {} must be read first: {}", name, records.error().message));
      co_await sleep_for(leading_.loop, timing::kLeadAgainAfter);
      records = co_await find_untold_in_checkpoint(leading_.env, ring->cluster.cluster, name);
    }
    // Its damage may be the reason for this restore.
    if (!records.ok()) {
      leading_.env.log.warn("the last truncates and clones may be undone, as the checkpoint {} cannot be read: {}",
                            name, records.error().message);
      continue;
    }
    for (const protocol::CutRecord& record : *records) add_known(untold_, record);
  }
  co_return Result<void>();
}

/// Their files may have been overwritten since. They are released at once, so that nothing is kept for them.
Task<Result<void>> NewerData::drop_deleted_snapshots() {
  using Snapshots = std::map<SnapshotId, SnapshotRecord>;
  for (SnapshotId after = 0;;) {
    const auto read_page = [&] { return leading_.names.snapshots(after, page_size(kFilesAtOnce)); };
    MENDFS_CO_TRY(const Snapshots page, co_await leading_.names.without_blocking(read_page));
    if (page.empty()) co_return Result<void>();
    after = page.rbegin()->first;
    std::set<InodeNumber> ids;
    for (const auto& entry : page) ids.insert(entry.first);
    KnownRecords known;
    MENDFS_CO_TRY_VOID(co_await ask_for_records(std::move(ids), &known));
    std::vector<Command::Body> changes;
    for (const auto& [id, snapshot] : page) {
      if (!known.at(id).deleted) continue;
      if (!snapshot.is_deleted()) {
        rare_branch<"restore: a snapshot was deleted after the checkpoint">();
        leading_.env.log.warn("a snapshot was deleted after the checkpoint name={}", snapshot.name);
      }
      // Those that it is past are refused.
      for (const AdvanceSnapshot::Step step : {AdvanceSnapshot::Step::Hide, AdvanceSnapshot::Step::Release})
        changes.emplace_back(AdvanceSnapshot{id, step, snapshot.hold});
    }
    MENDFS_CO_TRY_VOID(co_await submit_all(std::move(changes)));
  }
}

/// Its files may have expired since, or have been restored and changed.
Task<Result<void>> NewerData::compare_trash() {
  for (std::uint64_t after = 0;;) {
    const auto read_page = [&] { return leading_.names.trash_after(after, page_size(kFilesAtOnce)); };
    const auto read_more = [&](const TrashRecord& entry) { return leading_.names.attributes(entry.inode); };
    MENDFS_CO_TRY(const std::vector<TrashRecord> entries,
                  co_await leading_.names.without_blocking(read_page, read_more));
    if (entries.empty()) co_return Result<void>();
    after = entries.back().id;
    Files files;
    for (const TrashRecord& trashed : entries) {
      TreeWalk::Entry entry;
      MENDFS_CO_TRY(entry.attributes, leading_.names.attributes(trashed.inode));
      if (!S_ISREG(entry.attributes.mode)) continue;
      MENDFS_CO_TRY(KnownFile file, known_file(std::move(entry)));
      file.trash_id = trashed.id;
      files.push_back(std::move(file));
    }
    MENDFS_CO_TRY_VOID(co_await compare(std::move(files)));
  }
}

/// Those that are only open, and frozen copies: they may have been cloned since, and their layers merged.
Task<Result<void>> NewerData::compare_nameless() {
  for (InodeNumber after = 0;;) {
    const auto read_page = [&] { return leading_.names.inodes(after, page_size(kFilesAtOnce)); };
    MENDFS_CO_TRY(InodePage page, co_await leading_.names.without_blocking(read_page));
    if (page.last == 0) co_return Result<void>();
    after = page.last;
    Files files;
    for (protocol::Attributes& attributes : page.inodes) {
      if (attributes.link_count > 0 || !S_ISREG(attributes.mode) || protocol::is_layer(attributes.mode)) continue;
      MENDFS_CO_TRY(const InodeRecord record, leading_.names.record(attributes.inode));
      if (record.trash_count > 0) continue;
      KnownFile& file = files.emplace_back();
      file.entry.attributes = std::move(attributes);
      file.had_empty_top = record.layering.is_frozen;
      file.is_only_in_snapshots = record.snapshots.is_held;
    }
    MENDFS_CO_TRY_VOID(co_await compare(std::move(files)));
    co_await turn_for_long(leading_.loop);
  }
}

Task<Result<void>> NewerData::compare(Files files) {
  for (auto next = files.begin(); next != files.end();) {
    Files some;
    for (std::size_t layers = 0; next != files.end() && layers < page_size(kLayersComparedAtOnce); ++next) {
      layers += next->entry.attributes.below.size();
      some.push_back(std::move(*next));
    }
    MENDFS_CO_TRY_VOID(co_await compare_together(std::move(some)));
  }
  co_return Result<void>();
}

Task<Result<void>> NewerData::compare_together(Files files) {
  MENDFS_CO_TRY_VOID(co_await find_bytes(&files));
  MENDFS_CO_TRY_VOID(co_await find_former_bytes(&files));
  // First: the number that a deleted file had may be a layer of another one by now.
  MENDFS_CO_TRY_VOID(co_await take_places(&files));
  MENDFS_CO_TRY(Files left, co_await drop_deleted(std::move(files)));
  std::vector<InodeNumber> with_broken_top;
  for (const KnownFile& file : left) {
    if (!file.now.has_broken_top || !file.is_named_or_trashed()) continue;
    leading_.env.log.warn("a file is as it was before the earlier restore inode={} path={}",
                          file.entry.attributes.inode, file.entry.path);
    with_broken_top.push_back(file.entry.attributes.inode);
  }
  MENDFS_CO_TRY_VOID(co_await take_sizes(std::move(left)));
  co_return co_await give_new_tops(std::move(with_broken_top));
}

/// The dataservers forget a top only for a higher one. Else a later restore would follow the broken one again, and take
/// the file for deleted once that top is freed.
Task<Result<void>> NewerData::give_new_tops(std::vector<InodeNumber> inodes) {
  std::vector<Command::Body> changes;
  for (const InodeNumber inode : inodes) {
    rare_branch<"restore: a newer top lies on bytes that are gone">();
    MENDFS_CO_TRY(const protocol::Attributes file, leading_.names.attributes(inode));
    TakePlace frozen{.inode = inode, .place = {0, file.layout}, .below = file.below};
    frozen.below.insert(frozen.below.begin(), Layer{file.data(), file.cuts, kEndless});
    changes.emplace_back(std::move(frozen));
    changes.emplace_back(ThawFile{inode});
  }
  co_return co_await submit_all(std::move(changes));
}

Task<Result<void>> NewerData::find_bytes(Files* files) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  std::vector<KnownFile*> open;
  for (KnownFile& file : *files) open.push_back(&file);
  KnownRecords known;
  known.try_emplace(0);  // of bytes whose file does not matter
  dead_.clear();
  while (!open.empty()) {
    std::set<InodeNumber> missing;
    std::erase_if(open, [&](KnownFile* file) {
      std::optional<NewestLayers> found = find_newest_layers(as_truncated(*file, known), known, last_given_, missing);
      if (found && found->has_broken_top)
        found = find_newest_layers(file->entry.attributes, known, last_given_, missing);
      if (!found) return false;
      file->now = std::move(*found);
      // A census has dropped the record that says so. Its old bytes may have become a part of another file.
      const protocol::Attributes& old = file->entry.attributes;
      if (dead_.contains(old.inode)) {
        rare_branch<"restore: a census has dropped the record of a file">();
        file->now = {{old.inode, old.layout, {}}, true};
      }
      // Whoever stores a byte of a top records it first.
      const std::optional<protocol::FileRef>& told = known.at(old.inode).newest;
      file->may_be_written = !file->had_empty_top || !absent_.empty() || (told && told->inode >= old.data()) ||
                             has_other_layers(old, file->now.file) || file->now.file.cuts.number() > old.cuts.number();
      // An interrupted give_new_tops() leaves an empty top, of which the dataservers must still hear.
      file->may_be_written |= told && file->is_named_or_trashed() && !was_given(last_given_, told->inode);
      // What only snapshots have does not grow with a file of that number in other metadata.
      const std::optional<protocol::Truncate>& truncate = known.at(old.inode).truncate;
      if (truncate && file->is_named_or_trashed() && is_news(*truncate)) heed_truncate(*file, *truncate);
      // A ring ends when no file is left in it.
      file->now.is_deleted |= ring->lists->has_ended(range_at(0, file->now.file.layout.ring));
      return true;
    });
    MENDFS_CO_TRY_VOID(co_await ask_for_records(std::move(missing), &known));
  }
  co_return Result<void>();
}

/// With the size of its last truncate, if that is later than all that the metadata knows of its bytes.
protocol::Attributes NewerData::as_truncated(const KnownFile& file, const KnownRecords& known) {
  protocol::Attributes attributes = file.entry.attributes;
  const auto record = known.find(attributes.inode);
  if (record == known.end() || !record->second.truncate || !file.is_named_or_trashed()) return attributes;
  const protocol::Truncate& truncate = *record->second.truncate;
  if (is_news(truncate) && truncate.epoch >= attributes.content_change >> kEpochShift) attributes.size = truncate.size;
  return attributes;
}

/// The next restore believes the last truncate that the dataservers have recorded, so they must hear of a better one.
void NewerData::heed_truncate(KnownFile& file, const protocol::Truncate& truncate) {
  if (file.now.has_broken_top) {
    // It is undone together with that top.
    file.truncated_to = file.now.least_size;
    return;
  }
  file.now.least_size = std::max(file.now.least_size, truncate.size);
  const auto untold = untold_.find(file.entry.attributes.inode);
  if (untold != untold_.end() && untold->second.truncate == truncate) file.truncated_to = truncate.size;
}

/// One that this metadata has may have been followed by another one, which only absent dataservers know.
bool NewerData::is_news(const protocol::Truncate& truncate) {
  const Result<bool> is_kept = leading_.names.has_kept(truncate.index, truncate.epoch);
  return is_kept.ok() && !*is_kept;
}

Task<Result<void>> NewerData::find_former_bytes(Files* files) {
  std::vector<InodeNumber> changed;
  for (const KnownFile& file : *files)
    if (file.is_moved() || file.now.is_deleted) changed.push_back(file.entry.attributes.inode);
  const auto read_sharing = [this](InodeNumber inode) { return leading_.names.shares_bytes(inode); };
  co_await leading_.names.load_each(std::move(changed), read_sharing);
  Files bytes;
  std::vector<KnownFile*> owners;
  std::set<InodeNumber> only_in_snapshots;
  for (KnownFile& file : *files) {
    const protocol::Attributes& old = file.entry.attributes;
    if (!file.is_moved() && !file.now.is_deleted) continue;
    const Result<InodeRecord> record = leading_.names.record(old.inode);
    bool is_held = record.ok() && record->snapshots.is_held;
    // If its snapshots are gone, its number may be the top of another file by now.
    if (is_held && file.now.is_deleted) {
      MENDFS_CO_TRY(is_held, leading_.names.is_left_in_snapshot(*record));
    }
    if (is_held) {
      // Only snapshots have it. Its newer top is from a restored checkpoint in which it still had a name, and may have
      // been freed as an orphan since.
      rare_branch<"restore: bytes that only snapshots have were moved">();
      only_in_snapshots.insert(old.inode);
    } else {
      // An empty file is written without a new layer.
      const Result<bool> is_shared = leading_.names.shares_bytes(old.inode);
      if (old.size == 0 || !is_shared.ok() || !*is_shared) continue;
    }
    protocol::Attributes& alone = bytes.emplace_back().entry.attributes = old;
    alone.moved_data = old.data();
    alone.inode = 0;
    owners.push_back(&file);
  }
  MENDFS_CO_TRY_VOID(co_await find_bytes(&bytes));
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const NewestLayers& found = bytes[i].now;
    const bool are_others = owners[i]->now.is_deleted || found.file.inode != owners[i]->now.file.inode;
    if (!are_others || found.is_deleted) continue;
    if (only_in_snapshots.contains(owners[i]->entry.attributes.inode))
      owners[i]->now = found;
    else
      owners[i]->former = found.file;
  }
  co_return Result<void>();
}

Task<Result<void>> NewerData::ask_for_records(std::set<InodeNumber> numbers, KnownRecords* known) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_CO_TRY(const AcceptedLoss loss, leading_.names.accepted_loss());
  for (auto next = numbers.begin(); next != numbers.end();) {
    protocol::KnownCutsRequest request{.cluster = ring->cluster.cluster, .inodes = {}, .restore_epoch = loss.epoch};
    request.start = leading_.incarnation.start;
    for (; next != numbers.end() && request.inodes.size() < page_size(protocol::KnownCutsRequest::kCountMax); ++next) {
      request.inodes.push_back(*next);
      known->try_emplace(*next);
      if (const auto own = untold_.find(*next); own != untold_.end()) add_known(*known, own->second);
    }
    MENDFS_CO_TRY(const std::vector<protocol::KnownCutsReply> replies, co_await ask_all(std::move(request)));
    for (const protocol::KnownCutsReply& reply : replies) {
      for (const protocol::CutRecord& record : reply.records) {
        add_known(*known, record);
        // If it were told again, the way back would take it for a new truncate.
        const auto own = untold_.find(record.inode);
        if (own != untold_.end() && have_same_truncate(own->second, record)) own->second.truncate.reset();
      }
      dead_.insert(reply.dead.begin(), reply.dead.end());
    }
  }
  co_return Result<void>();
}

Task<Result<NewerData::Files>> NewerData::drop_deleted(Files files) {
  Files left;
  std::vector<std::string> gone;
  std::vector<Command::Body> changes;
  for (KnownFile& file : files) {
    if (!file.now.is_deleted) {
      left.push_back(std::move(file));
    } else if (file.trash_id != 0) {
      rare_branch<"restore: an entry of the trash has lost its data">();
      DropTrash drop;
      drop.ids.push_back(file.trash_id);
      changes.emplace_back(std::move(drop));
    } else if (file.entry.parent != 0) {
      changes.emplace_back(DropDeleted{.parent = file.entry.parent, .name = std::move(file.entry.name)});
      gone.push_back(std::move(file.entry.path));
    }
  }
  deleted_ += gone.size();
  for (const std::string& path : gone)
    leading_.env.log.warn("a file was deleted after the checkpoint, and its data is gone path={}", path);
  MENDFS_CO_TRY_VOID(co_await add_gone_files(leading_.env.disk, std::move(gone)));
  MENDFS_CO_TRY_VOID(co_await submit_all(std::move(changes)));
  co_return left;
}

Task<Result<void>> NewerData::take_places(const Files* files) {
  std::vector<Command::Body> changes;
  for (const KnownFile& file : *files) {
    const protocol::Attributes& old = file.entry.attributes;
    const protocol::FileRef& now = file.now.file;
    const bool is_thawed = file.had_empty_top && file.may_be_written;
    if (!file.former && !is_thawed && !has_other_layers(old, now)) continue;
    const Result<InodeRecord> record = leading_.names.record(old.inode);
    if (file.is_moved() && record.ok() && is_migration_copy(*record)) {
      // Its bytes became those of the file, and have moved on with that. If it followed them, its deletion would free
      // them.
      rare_branch<"restore: the copy of a migration has moved on">();
      changes.emplace_back(DeleteInode{.inode = old.inode});
      changes.emplace_back(ForgetInode{.inode = old.inode});
      continue;
    }
    TakePlace change{.inode = old.inode, .place = {now.inode, now.layout}, .below = now.below};
    if (file.now.is_deleted) {
      change.place.layout = old.layout;
      change.below.clear();
    } else if (file.is_frozen()) {
      change.place.number = 0;
      change.below.insert(change.below.begin(), Layer{now.inode, now.cuts, kEndless});
    }
    // It is not migrated back unasked: the gate holds its present copies, and the disks may have no room for more.
    if (change.place.layout.copy_count < old.layout.copy_count && file.entry.parent != 0)
      leading_.env.log.warn(
          "a file was migrated after the checkpoint: mend set gives it its copies again copies={} path={}",
          now.layout.copy_count, file.entry.path);
    if (file.former) {
      rare_branch<"restore: snapshots keep the former bytes of a file">();
      change.former = file.former->below;
      change.former.insert(change.former.begin(), Layer{file.former->inode, file.former->cuts, kEndless});
      change.former_layout = file.former->layout;
    }
    CutList cuts = without_seal(now.cuts);
    if (!file.now.is_deleted && !file.is_only_in_snapshots && (file.is_moved() || cuts.number() > old.cuts.number()))
      change.data = {.inode = old.inode, .cuts = std::move(cuts), .size = file.now.least_size};
    changes.emplace_back(std::move(change));
    if (changes.size() >= kLoggedAtOnce) MENDFS_CO_TRY_VOID(co_await submit_all(std::exchange(changes, {})));
  }
  co_return co_await submit_all(std::move(changes));
}

/// The data ends where it ends on any of the dataservers. Beyond that, there may be a hole that was not cut off.
Task<Result<void>> NewerData::take_sizes(Files files) {
  // A restore that was interrupted may have given a file an empty top, and not yet its size.
  std::erase_if(files, [](const KnownFile& file) { return !file.may_be_written && !file.is_named_or_trashed(); });
  if (files.empty()) co_return Result<void>();
  // What a dead writer has left behind a gap is no part of the file, unless a reported size reaches over it.
  // Gaps are found for the first files of a request.
  const auto has_strays = [](const KnownFile& file) {
    const protocol::Attributes& old = file.entry.attributes;
    return (old.mode & protocol::kHasStrays) != 0 && !file.is_moved() &&
           without_seal(file.now.file.cuts).number() <= old.cuts.number();
  };
  std::stable_partition(files.begin(), files.end(), has_strays);
  // Without a cut such a file has only grown, though under other metadata maybe from a smaller size.
  for (KnownFile& file : files)
    if (has_strays(file)) file.now.least_size = std::max(file.now.least_size, file.entry.attributes.size);
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  protocol::ExtentsRequest request{.cluster = ring->cluster.cluster, .files = {}};
  for (const KnownFile& file : files) {
    // Its layers may have been sealed a moment ago. One without a name may be gone.
    const Result<protocol::Attributes> taken = leading_.names.attributes(file.entry.attributes.inode);
    protocol::FileRef& asked = request.files.emplace_back(taken.ok() ? protocol::ref_of(*taken) : file.now.file);
    if (!file.is_frozen()) asked.cuts = file.now.file.cuts;
    if (!taken.ok()) asked.below.clear();
    add_known_cuts(asked.below, file.now.file);
    asked.owner = 0;
    if (has_strays(file)) request.known_sizes.push_back(file.now.least_size);
  }
  MENDFS_CO_TRY(const std::vector<protocol::ExtentsReply> replies, co_await ask_all(std::move(request)));
  std::vector<Command::Body> changes;
  for (std::size_t i = 0; i < files.size(); ++i) {
    const protocol::Attributes& old = files[i].entry.attributes;
    const protocol::FileRef& now = files[i].now.file;
    CutList cuts = without_seal(now.cuts);
    std::uint64_t end = 0;
    std::uint64_t gap = UINT64_MAX;
    for (const protocol::ExtentsReply& reply : replies) {
      end = std::max(end, reply.sizes.at(i));
      if (i < reply.gaps.size()) gap = std::min(gap, reply.gaps[i]);
    }
    // The layers of an empty one may have bytes that lay behind a gap when the snapshot was taken.
    const std::uint64_t size =
        files[i].is_only_in_snapshots ? old.size : std::max(files[i].now.least_size, std::min(end, gap));
    // Mounts take a lower number for an older state.
    if (cuts.number() < old.cuts.number()) cuts.add({old.cuts.number(), size});
    MENDFS_ASSERT(cuts.number() >= old.cuts.number());
    // Whoever was to report the size may be gone.
    const bool is_owed = (old.mode & protocol::kSizeIsOwed) != 0;
    const bool is_same = size == old.size && cuts.number() == old.cuts.number() && !files[i].is_moved();
    if (is_same && !is_owed && !files[i].truncated_to) continue;
    changes.emplace_back(
        TakeData{.inode = old.inode, .cuts = std::move(cuts), .size = size, .truncated_to = files[i].truncated_to});
  }
  changed_ += changes.size();
  co_return co_await submit_all(std::move(changes));
}

template <class Request>
Task<Result<std::vector<typename Request::Reply>>> NewerData::ask_all(Request request) {
  using Answer = Result<std::optional<typename Request::Reply>>;
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  std::vector<Task<Answer>> questions;
  // Those that have left for good never answer.
  for (const Slot slot : ring->holders())
    if (!absent_.contains(slot)) questions.push_back(ask(slot, request));
  std::vector<Answer> answers = co_await all_of(leading_.loop, std::move(questions));
  std::vector<typename Request::Reply> replies;
  for (Answer& answer : answers) {
    if (!answer.ok()) co_return answer.error();
    if (*answer) replies.push_back(std::move(**answer));
  }
  co_return replies;
}

/// Until it answers, or others have taken its place. If its disk is lost, an empty store does too: its neighbours know
/// what it has lost.
template <class Request>
Task<Result<std::optional<typename Request::Reply>>> NewerData::ask(Slot slot, Request request) {
  using Reply = typename Request::Reply;
  while (!leading_.submitter.failure()) {
    MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
    if (!ring->holders().contains(slot)) {
      rare_branch<"restore: a dataserver is replaced while it is asked">();
      co_return std::optional<Reply>();
    }
    Request copy = request;
    Result<Reply> reply = co_await calls_.call<Request>(slot, std::move(copy), timing::kControlTimeout);
    if (reply.ok()) co_return std::optional<Reply>(std::move(*reply));
    say_(fmt::format("dataserver {} must answer first: {}", slot, reply.error().message));
    co_await sleep_for(leading_.loop, timing::kLeadAgainAfter);
  }
  co_return *leading_.submitter.failure();
}

Task<Result<void>> NewerData::submit_all(std::vector<Command::Body> changes) {
  std::vector<Task<Result<Outcome>>> commands;
  for (Command::Body& change : changes) commands.push_back(leading_.submitter.submit(std::move(change)));
  const std::vector<Result<Outcome>> outcomes = co_await all_of(leading_.loop, std::move(commands));
  for (const Result<Outcome>& outcome : outcomes)
    if (!outcome.ok()) co_return outcome.error();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver

#include "tests/sim/seeds/snapshotter.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "protocol/meta/clone.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/permits.h"
#include "tests/sim/seeds/mirrorer.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kSnapshotClonesMax = 3;
constexpr std::uint32_t kScheduledKept = 2;
constexpr auto kPendingAwaitedIfFull = 30s;
constexpr const char* kNamesFolder = "/names";
constexpr const char* kSnapshotIsGone = "it is gone";
constexpr std::uint64_t kSnapshotReadSize = std::uint64_t{128} * 1024;
/// A number in a snapshot ends as that of the inode did.
constexpr InodeNumber kOriginBits = (InodeNumber{1} << 22) - 1;

/// It may refuse a forward or a seal, and then lacks these although it counts as complete.
bool has_holder_in_reserve(Cluster& cluster) {
  const HolderTable lists = cluster.lists();
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    const std::uint64_t free_bytes = cluster.data(slot).disk().space()->free_bytes;
    if (free_bytes < cluster.seat(slot).reserve_size() && !lists.ranges_of(slot).empty()) return true;
  }
  return false;
}

/// specification/undo.md: "A snapshot that contains files that are open for writing [...] appears when that dataserver
/// is back or has been replaced". specification/faults.md: "a dataserver with enough space takes its place".
bool lacks_space_to_replace(Cluster& cluster, const Journal& journal) {
  Ranges written = journal.shared.ranges();
  written.merge(ranges_of(journal.locked.layouts));
  for (const auto& file : journal.files) written.merge(ranges_of(file->layouts));
  const HolderTable lists = cluster.lists();
  const auto is_lost = [&](const Holder& holder) { return cluster.is_retired(holder.slot); };
  return cluster.is_drain_short() && std::ranges::any_of(lists.lists(), [&](const auto& known) {
           const HolderList& list = known.second;
           return written.contains(list.range) &&
                  (list.holders.size() < list.write_min || std::ranges::any_of(list.holders, is_lost));
         });
}

bool may_wait_for_space(Cluster& cluster, const Journal& journal) {
  return has_holder_in_reserve(cluster) || lacks_space_to_replace(cluster, journal);
}

void add_names_of(const Journal::File& file, std::set<std::string>& names) {
  names.insert({file.name, file.new_name});
  names.insert(file.old_names.begin(), file.old_names.end());
}

bool is_modified(const protocol::Attributes& one, const protocol::Attributes& other) {
  if (((one.mode ^ other.mode) & protocol::kStatBits) != 0 || one.uid != other.uid || one.gid != other.gid) return true;
  return !S_ISDIR(one.mode) &&
         (one.size != other.size || one.mtime != other.mtime || ((one.inode ^ other.inode) & kOriginBits) != 0);
}

std::string describe_frozen(const protocol::Attributes& inode) {
  return fmt::format("inode {}, mode {:o}, {} links, {} bytes, times {} {} {}", inode.inode,
                     inode.mode & protocol::kStatBits, inode.link_count, inode.size, inode.atime, inode.mtime,
                     inode.ctime);
}

}  // namespace

void Snapshotter::start() {
  SimProcess& machine = cluster_.new_client();
  is_done_ = false;
  scope_.spawn(work(machine.env(), cluster_.mount_options(machine)));
}

Task<void> Snapshotter::work(Env& env, client::Options mount) {
  const std::unique_ptr<client::Filesystem> filesystem = co_await mount_patiently(env, std::move(mount));
  if (options_.has_schedule) co_await set_schedule(env.loop, *filesystem, kScheduledKept);
  while (!is_stopping_ && journal_.failure.empty()) {
    if (options_.has_schedule && env.random.below(4) == 0) co_await check_scheduled(*filesystem);
    const std::size_t drawn = env.random.below(options_.kept_max + 1);
    if (drawn >= kept_.size() && kept_.size() < options_.kept_max) {
      co_await take(*filesystem);
    } else {
      const std::size_t any = drawn % kept_.size();
      co_await check_one(*filesystem, &kept_[any]);
      if (options_.clones) co_await clone_from(*filesystem, &kept_[any], env.random.next());
      if (options_.holds) co_await hold(*filesystem, &kept_[any], env.random.below(20'000) * 1ms + 1ms);
      if (env.random.below(2) == 0) kept_.erase(kept_.begin() + static_cast<std::ptrdiff_t>(any));
      // What fails is tried again the next time.
      (void)co_await delete_others(*filesystem);
    }
    co_await sleep_for(env.loop, std::chrono::milliseconds(env.random.below(2000)));
  }
  if (options_.has_schedule) co_await check_expiry(env.loop, *filesystem);
  if (options_.has_schedule) co_await set_schedule(env.loop, *filesystem, 0);
  co_await filesystem->unmount(env.loop.now() + 5s);
  is_done_ = true;
}

Task<void> Snapshotter::set_schedule(Loop& loop, client::Filesystem& filesystem, std::uint32_t hourly) {
  protocol::FolderRequest request = folder_request(folder_op::ScheduleSnapshots{{.hourly = hourly}}, "/");
  for (;;) {
    const Result<protocol::FolderReply> set = co_await filesystem.ask_folder(request);
    if (set.ok()) co_return;
    co_await sleep_for(loop, 1s);
  }
}

/// specification/undo.md: "A schedule keeps the first snapshot of each of the last N hours", and "reserves one more of
/// these than it keeps".
Task<void> Snapshotter::check_expiry(Loop& loop, client::Filesystem& filesystem) {
  for (const Time begun = loop.now(); journal_.failure.empty(); co_await sleep_for(loop, 1s)) {
    const Result<protocol::FolderReply> all = co_await list_all_snapshots(filesystem);
    const auto count = all.ok() ? std::ranges::count(all->snapshots, true, &protocol::SnapshotInfo::is_scheduled) : 0;
    if (count > 0 && count <= kScheduledKept + 1) co_return;
    // specification/undo.md: a snapshot "stays pending while a dataserver is too full to catch up", and "pending
    // snapshots do not count yet".
    const auto is_shown = [](const auto& snapshot) { return snapshot.is_scheduled && !snapshot.is_pending; };
    const bool are_others_pending = count > 0 && std::ranges::count_if(all->snapshots, is_shown) <= kScheduledKept + 1;
    const bool is_overdue = loop.now() >= begun + kPendingAwaitedIfFull;
    if (journal_.excuse(are_others_pending && is_overdue && may_wait_for_space(cluster_, journal_),
                        "a snapshot waits for space"))
      co_return;
    if (loop.now() >= begun + kSettlesWithin / 2)
      journal_.fail(fmt::format("a schedule of {} snapshots has {} although all is well: {}", kScheduledKept, count,
                                cluster_.describe()));
  }
}

/// Nobody knows its moment. But its files have bytes that they once had, and it goes only for newer ones.
Task<void> Snapshotter::check_scheduled(client::Filesystem& filesystem) {
  Result<protocol::FolderReply> all = co_await list_all_snapshots(filesystem);
  if (!all.ok()) co_return;
  std::erase_if(all->snapshots, [](const auto& snapshot) { return !snapshot.is_scheduled || snapshot.is_pending; });
  if (all->snapshots.empty()) co_return;
  Kept kept = about_to_take(all->snapshots.back().name, "");
  for (Before& before : kept.files) {
    before.seen = {};
    before.must_be_there = false;
  }
  kept.shared_moment = kept.locked_number = kept.name_tree_count = 0;
  kept.is_shown = true;
  const Result<std::string> wrong = co_await compare(filesystem, &kept);
  has_read_scheduled_ = has_read_scheduled_ || (wrong.ok() && wrong->empty());
  if (wrong.ok() && wrong->empty()) co_return;
  // specification/undo.md: "Once a snapshot is deleted, reads of its open files fail with ESTALE."
  const bool is_gone = wrong.ok() ? *wrong == kSnapshotIsGone
                                  : wrong.code() == ErrorCode::StaleHandle || wrong.code() == ErrorCode::NotFound;
  all = co_await list_all_snapshots(filesystem);
  if (is_gone && !all.ok()) co_return;
  const bool is_replaced =
      is_gone && std::ranges::count(all->snapshots, kept.name, &protocol::SnapshotInfo::name) == 0 &&
      std::ranges::count(all->snapshots, true, &protocol::SnapshotInfo::is_scheduled) >= kScheduledKept;
  if (journal_.excuse(is_replaced, "a scheduled snapshot ends while it is read")) co_return;
  journal_.fail(fmt::format("snapshot {}: {}", kept.name, wrong.ok() ? *wrong : wrong.error().message));
}

Task<void> Snapshotter::clone_from(client::Filesystem& filesystem, const Kept* kept, std::uint64_t drawn) {
  co_await check_clones(filesystem);
  if (kept->contents.empty() || clones_.size() >= kSnapshotClonesMax) co_return;
  const auto source = std::next(kept->contents.begin(), static_cast<long>(drawn % kept->contents.size()));
  const Result<protocol::Attributes> file =
      co_await find_path(filesystem, kept->folder + "/.snap/" + kept->name + source->first);
  if (!file.ok()) co_return journal_.fail(fmt::format("snapshot {}: {}", kept->name, file.error().message));
  if (!S_ISREG(file->mode) || file->size == 0) co_return;
  const std::string path = fmt::format("/from-snapshot-{}", clones_.size());
  clones_[path];
  const Time begun = journal_.now();
  Layout made_in = file->layout;
  const Result<void> cloned = co_await clone_to_path(filesystem, file->inode, path, &made_in);
  if (cloned.ok()) {
    clones_[path] = source->second;
    has_cloned_ = true;
    co_return;
  }
  // specification/undo.md: "A file that has 32 layers is not cloned again".
  const bool is_too_deep = cloned.code() == ErrorCode::TooManyLinks && file->below.size() >= protocol::kLayerCountMax;
  if (journal_.excuse(is_too_deep, "a file has too many layers for a clone")) co_return;
  // specification/undo.md: "the source and the target must have the same copies, block size and stripe size [...] all
  // dataservers of the source must answer".
  const bool may_differ = journal_.may_migrate(file->layout) || journal_.may_migrate(made_in);
  const bool is_refused = (cloned.code() == ErrorCode::InvalidArgument && may_differ) ||
                          (cloned.code() == ErrorCode::Busy && journal_.troubled_until >= begun);
  if (!journal_.excuse(is_refused, "a clone is refused"))
    journal_.fail("a clone from a snapshot fails: " + cloned.error().message);
}

Task<void> Snapshotter::check_clones(client::Filesystem& filesystem) {
  for (const auto& clone : clones_) {
    if (!clone.second) continue;
    const Time begun = journal_.now();
    const Result<protocol::Attributes> file = co_await find_path(filesystem, clone.first);
    Result<std::string> bytes = Error{ErrorCode::NotFound, "it is gone"};
    if (file.ok()) bytes = co_await content_of_inode(filesystem, file->inode);
    if (bytes.ok() && *bytes == *clone.second) continue;
    if (file.ok() && journal_.excuse_away_copy(bytes.code(), ranges_of(file->layout), begun)) continue;
    journal_.fail(
        fmt::format("the clone {}: {}", clone.first, bytes.ok() ? "it has other bytes" : bytes.error().message));
  }
}

Snapshotter::Kept Snapshotter::about_to_take(std::string name, std::string folder) const {
  Kept kept;
  kept.name = std::move(name);
  kept.folder = std::move(folder);
  if (journal_.shared.model) kept.shared_moment = journal_.shared.model->now();
  kept.locked_number = journal_.locked.synced;
  kept.name_tree_count = journal_.name_trees.size();
  for (const auto& file : journal_.files) {
    if (!kept.folder.empty() || file->inode == 0 || file->may_be_empty) continue;
    Before& before = kept.files.emplace_back();
    before.file = file.get();
    before.seen = file->model.seen_by_others();
    before.must_be_there = !file->unlinked;
    add_names_of(*file, before.names);
  }
  return kept;
}

Task<void> Snapshotter::take(client::Filesystem& filesystem) {
  ++taken_count_;
  Kept kept = about_to_take(fmt::format("s{}", taken_count_), next_folder());
  protocol::FolderRequest request = folder_request(folder_op::CreateSnapshot{kept.name}, kept.folder + "/");
  const Time begun = journal_.now();
  const Result<protocol::FolderReply> made = co_await filesystem.ask_folder(std::move(request));
  // specification/undo.md: "When a metadata restore takes effect after a restart of the metaserver, snapshots and
  // clones are refused until each mount has either reported which files it is writing or lost its session."
  const bool is_refused = made.code() == ErrorCode::Busy;
  const bool is_unanswered = made.code() == ErrorCode::OutcomeUnknown || made.code() == ErrorCode::Unavailable;
  const bool has_reason = is_refused ? journal_.may_wait_for_claims(begun) : is_unanswered;
  if (!made.ok() && (journal_.troubled_until < begun || !has_reason))
    journal_.fail("a snapshot is refused: " + made.error().message);
  if (journal_.excuse(is_refused, "a snapshot is refused")) co_return;
  // Without an answer it may be there or not.
  kept.is_shown = made.ok() && !made->snapshots.at(0).is_pending;
  // specification/undo.md: "Its moment is already fixed", also while it is pending. Nothing that is written from now on
  // is in it.
  if (made.ok())
    for (Before& before : kept.files) before.last = before.file->model.mark();
  if (kept.is_shown) fix_moment(kept);
  kept_.push_back(std::move(kept));
  co_await check_one(filesystem, &kept_.back());
  const Kept& later = kept_.back();
  for (const Kept& earlier : kept_) {
    if (&earlier == &later || earlier.folder != later.folder || !earlier.entries || !later.entries) continue;
    check_mtimes(earlier, later);
    if (options_.diffs) co_await check_diff(filesystem, &earlier, &later);
  }
}

std::string Snapshotter::next_folder() const {
  if (taken_count_ % 2 == 1 || options_.folders.empty()) return "";
  const std::string& folder = options_.folders[taken_count_ / 4 % options_.folders.size()];
  return folder == kNamesFolder && journal_.name_trees.empty() ? "" : folder;
}

/// specification/undo.md: "so that no backup program mistakes it for unchanged".
void Snapshotter::check_mtimes(const Kept& earlier, const Kept& later) {
  for (const auto& [path, bytes] : later.contents) {
    if (path.starts_with(Mirrorer::kFolder)) continue;
    const auto before = earlier.contents.find(path);
    if (before == earlier.contents.end() || before->second == bytes || before->second.size() != bytes.size()) continue;
    const WallTime mtime = later.tree.at(path).mtime;
    if (earlier.tree.at(path).mtime != mtime) continue;
    journal_.fail(fmt::format("byte {} of {} differs between snapshots {} and {}, with the same size and the mtime {}",
                              std::ranges::mismatch(bytes, before->second).in1 - bytes.begin(), path, earlier.name,
                              later.name, mtime));
  }
}

/// It names all that was added or removed, and nothing else as that. Of the rest it names all that a full walk
/// finds changed.
Task<void> Snapshotter::check_diff(client::Filesystem& filesystem, const Kept* earlier, const Kept* later) {
  using Kind = protocol::PathChange::Kind;
  std::map<std::string, Kind> expected;
  for (const auto& entry : earlier->tree)
    if (!later->tree.contains(entry.first)) expected[entry.first] = Kind::Removed;
  for (const auto& entry : later->tree)
    if (!earlier->tree.contains(entry.first)) expected[entry.first] = Kind::Added;
  for (const auto& file : later->contents)
    if (earlier->contents.contains(file.first) && earlier->contents.at(file.first) != file.second)
      expected[file.first] = Kind::Modified;
  for (const auto& [path, file] : later->tree)
    if (earlier->tree.contains(path) && is_modified(earlier->tree.at(path), file)) expected[path] = Kind::Modified;
  const std::string what = fmt::format("the diff of the snapshots {} and {}", earlier->name, later->name);
  protocol::FolderRequest request =
      folder_request(folder_op::CompareSnapshots{earlier->name, later->name}, later->folder + "/");
  do {
    const Result<protocol::FolderReply> page = co_await filesystem.ask_folder(request);
    if (!page.ok()) co_return journal_.fail(fmt::format("{}: {}", what, page.error().message));
    for (const protocol::PathChange& change : page->changes) {
      const auto known = expected.extract("/" + change.path);
      if (change.kind != (known.empty() ? Kind::Modified : known.mapped()))
        journal_.fail(fmt::format("{} is wrong about {}", what, change.path));
    }
    request.after = page->next;
  } while (!request.after.empty());
  if (!expected.empty()) {
    const std::string& path = expected.begin()->first;
    const auto in = [&path](const Kept* kept) {
      return kept->tree.contains(path) ? describe_frozen(kept->tree.at(path)) : "nothing";
    };
    journal_.fail(fmt::format("{} lacks {}: first {}, then {}", what, path, in(earlier), in(later)));
  }
  has_diffed_ = true;
}

void Snapshotter::note_names(const Kept& kept) {
  if (journal_.name_trees.empty() || (!kept.folder.empty() && kept.folder != kNamesFolder)) return;
  SeenNames seen{kept.name, std::max<std::size_t>(kept.name_tree_count, 1) - 1, journal_.name_trees.size(), {}};
  const std::string top = kept.folder.empty() ? kNamesFolder : "";
  for (const auto& entry : kept.tree)
    if (entry.first.starts_with(top + "/")) seen.paths.insert(entry.first.substr(top.size()));
  seen_names_.push_back(std::move(seen));
}

/// specification/undo.md: "A snapshot has all names as they were at one moment".
void Snapshotter::check_names() {
  const auto& trees = journal_.name_trees;
  for (const SeenNames& seen : seen_names_) {
    bool is_found = false;
    for (std::size_t i = seen.first; i <= seen.last && i < trees.size() && !is_found; ++i)
      is_found = trees[i] == seen.paths;
    if (!is_found) journal_.fail(fmt::format("snapshot {} has names that were not there together", seen.snapshot));
  }
}

/// Of the files that several mounts write.
std::string Snapshotter::compare_common_file(const Kept& kept, const std::string& path,
                                             const std::string& bytes) const {
  if (path == "/shared" && journal_.shared.model) {
    // A copy, since the oracle learns from what it is shown.
    SharedModel model = *journal_.shared.model;
    if (const auto wrong = model.check(bytes, kept.shared_moment, 0)) return path + " has " + *wrong;
  }
  if (path != "/locked") return "";
  std::uint64_t number = 0;
  std::memcpy(&number, bytes.data(), std::min(bytes.size(), sizeof number));
  if (number >= kept.locked_number && number <= journal_.locked.written) return "";
  return fmt::format("{} says {}, not {} to {}", path, number, kept.locked_number, journal_.locked.written);
}

Task<void> Snapshotter::take_by(Loop& loop, client::Filesystem& filesystem, Time deadline) {
  const std::size_t before = kept_.size();
  while (journal_.failure.empty() && (kept_.size() == before || !kept_.back().is_shown)) {
    if (loop.now() >= deadline) journal_.fail("no snapshot can be taken although all is well");
    co_await take(filesystem);
  }
}

void Snapshotter::fix_moment(Kept& kept) {
  for (Before& before : kept.files) {
    if (before.model) continue;
    before.model = before.file->model;
    before.model->forget_after(before.last);
    before.must_be_there = before.must_be_there && !before.file->unlinked;
    add_names_of(*before.file, before.names);
  }
}

std::string Snapshotter::compare_with_oracle(Kept& kept, const std::string& path, InodeNumber number,
                                             const std::string& bytes) {
  for (Before& before : kept.files) {
    if (((before.file->inode ^ number) & kOriginBits) != 0 || !before.names.contains(path.substr(1))) continue;
    before.must_be_there = false;
    if (!before.model) continue;
    const FileModel::Seen later = before.model->seen_by_others();
    const FileModel::Seen seen{std::min(before.seen.bytes, later.bytes), std::min(before.seen.size, later.size)};
    if (const auto wrong = before.model->check(0, kSnapshotReadSize, bytes, seen)) return path + " has " + *wrong;
  }
  return "";
}

Task<Result<std::string>> Snapshotter::compare(client::Filesystem& filesystem, Kept* kept) {
  const Result<protocol::Attributes> top = co_await find_path(filesystem, kept->folder + "/.snap/" + kept->name);
  if (top.code() == ErrorCode::NotFound) co_return std::string(kept->is_shown ? kSnapshotIsGone : "");
  if (!top.ok()) co_return top.error();
  kept->is_shown = true;
  fix_moment(*kept);
  using Tree = std::map<std::string, protocol::Attributes>;
  MENDFS_CO_TRY(const Tree tree, co_await list_tree(filesystem, top->inode));
  std::map<std::string, std::string> entries;
  for (const auto& entry : tree) entries[entry.first] = describe_frozen(entry.second);
  if (!kept->entries) {
    kept->entries = entries;
    kept->tree = tree;
    note_names(*kept);
  }
  if (entries != *kept->entries) co_return std::string("its names or their attributes have changed");

  for (const auto& entry : tree) {
    if (!S_ISREG(entry.second.mode) && !S_ISLNK(entry.second.mode)) continue;
    const Time begun = journal_.now();
    Result<std::string> content = co_await content_of_inode(filesystem, entry.second.inode);
    if (!content.ok() && journal_.excuse_away_copy(content.code(), ranges_of(entry.second.layout), begun))
      co_return std::string();
    MENDFS_CO_TRY(const std::string bytes, std::move(content));
    ++read_count_;
    has_read_folder_ = has_read_folder_ || !kept->folder.empty();
    const auto known = kept->contents.try_emplace(entry.first, bytes);
    if (known.first->second != bytes) co_return entry.first + " has changed";
    if (!known.second) continue;
    const std::string wrong = compare_with_oracle(*kept, entry.first, entry.second.inode, bytes) +
                              compare_common_file(*kept, kept->folder + entry.first, bytes);
    if (!wrong.empty()) co_return wrong;
    if (options_.may_have && !options_.may_have(kept->folder + entry.first, bytes))
      co_return entry.first + " has bytes that it never had";
  }
  for (const Before& before : kept->files)
    if (before.must_be_there) co_return "it lacks " + before.file->name;
  co_return std::string();
}

Task<void> Snapshotter::check_one(client::Filesystem& filesystem, Kept* kept) {
  const Result<std::string> wrong = co_await compare(filesystem, kept);
  if (wrong.ok() && wrong->empty()) co_return;
  journal_.fail(fmt::format("snapshot {}: {}", kept->name, wrong.ok() ? *wrong : wrong.error().message));
}

Task<void> Snapshotter::check(client::Filesystem& filesystem) {
  for (Kept& kept : kept_) co_await check_one(filesystem, &kept);
  co_await check_clones(filesystem);
}

Task<void> Snapshotter::hold(client::Filesystem& filesystem, const Kept* kept, Duration length) {
  const Time end = journal_.now() + length;
  Time& until = held_until_[kept->name];
  protocol::FolderRequest request =
      folder_request(folder_op::HoldSnapshot{kept->name, length.count()}, kept->folder + "/");
  const Result<protocol::FolderReply> held = co_await filesystem.ask_folder(std::move(request));
  if (held.ok()) until = std::max(until, end);
}

Task<Result<bool>> Snapshotter::delete_one(client::Filesystem& filesystem, std::string folder, std::string name) {
  const protocol::FolderRequest request = folder_request(folder_op::DeleteSnapshot{name}, folder + "/");
  Result<protocol::FolderReply> deleted = co_await filesystem.ask_folder(request);
  const auto held = held_until_.find(name);
  if (held != held_until_.end() && deleted.ok() && journal_.now() < held->second)
    journal_.fail(fmt::format("snapshot {} is deleted before its hold is over", name));
  if (held != held_until_.end() && deleted.code() == ErrorCode::Refused) {
    has_met_hold_ = true;
    if (!is_done_) co_return false;
    held->second = Time();
    if (give_permit(cluster_, deleted.error().message)) deleted = co_await filesystem.ask_folder(request);
  }
  if (!deleted.ok()) co_return deleted.error();
  co_return true;
}

Task<Result<void>> Snapshotter::delete_others(client::Filesystem& filesystem) {
  MENDFS_CO_TRY(const protocol::FolderReply all, co_await list_all_snapshots(filesystem));
  for (const protocol::SnapshotInfo& snapshot : all.snapshots) {
    if (std::ranges::count(kept_, snapshot.name, &Kept::name) > 0 || (snapshot.is_scheduled && !is_done_)) continue;
    if (!snapshot.is_scheduled && !snapshot.name.starts_with('s')) continue;
    const std::string folder = snapshot.path == "/" ? "" : snapshot.path;
    MENDFS_CO_TRY(const bool is_deleted, co_await delete_one(filesystem, folder, snapshot.name));
    if (!is_deleted) continue;
    const Result<protocol::Attributes> top = co_await find_path(filesystem, folder + "/.snap/" + snapshot.name);
    if (top.ok()) journal_.fail(fmt::format("snapshot {} is there after its deletion", snapshot.name));
  }
  co_return Result<void>();
}

Task<void> Snapshotter::clear(Loop& loop, client::Filesystem& filesystem) {
  const Time deadline = loop.now() + kSettlesWithin;
  for (;;) {
    const Result<protocol::FolderReply> all = co_await list_all_snapshots(filesystem);
    if (all.ok() && std::ranges::none_of(all->snapshots, &protocol::SnapshotInfo::is_pending)) break;
    // specification/undo.md: "A snapshot also stays pending while a dataserver is too full to catch up."
    const bool is_overdue = loop.now() >= deadline - kSettlesWithin + kPendingAwaitedIfFull;
    if (journal_.excuse(all.ok() && is_overdue && may_wait_for_space(cluster_, journal_), "a snapshot waits for space"))
      break;
    if (loop.now() >= deadline) {
      journal_.fail(all.ok() ? "a snapshot is pending although all is well" : all.error().message);
      break;
    }
    co_await sleep_for(loop, 1s);
  }
  kept_.clear();
  const Result<void> deleted = co_await delete_others(filesystem);
  if (!deleted.ok()) journal_.fail("a snapshot cannot be deleted: " + deleted.error().message);
  co_await check_clones(filesystem);
  for (const auto& clone : std::exchange(clones_, {})) {
    const Result<void> removed = co_await remove_path(filesystem, clone.first);
    if (!removed.ok() && clone.second) journal_.fail("a clone cannot be deleted: " + removed.error().message);
  }
}

}  // namespace mendfs::sim

#include "tests/sim/seeds/snapshotter.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "protocol/common/timing.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;
using SnapshotAction = protocol::FolderRequest::Action;

constexpr std::size_t kSnapshotsKeptMax = 3;
constexpr std::uint64_t kSnapshotReadSize = std::uint64_t{128} * 1024;
/// A number in a snapshot ends as that of the inode did.
constexpr InodeNumber kOriginBits = (InodeNumber{1} << 22) - 1;

bool surely_has_name(const Journal::File& file) { return !file.unlinked && !file.may_be_gone && !file.in_doubt; }

void add_names_of(const Journal::File& file, std::set<std::string>& names) {
  names.insert({file.name, file.new_name});
  names.insert(file.other_names.begin(), file.other_names.end());
  for (const auto& old : file.old_names) names.insert(old.second);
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
  while (!is_stopping_ && journal_.failure.empty()) {
    const std::size_t drawn = env.random.below(kSnapshotsKeptMax + 1);
    if (drawn >= kept_.size() && kept_.size() < kSnapshotsKeptMax) {
      co_await take(*filesystem);
    } else {
      const std::size_t any = drawn % kept_.size();
      co_await check_one(*filesystem, &kept_[any]);
      if (env.random.below(2) == 0) kept_.erase(kept_.begin() + static_cast<std::ptrdiff_t>(any));
      // What fails is tried again the next time.
      (void)co_await delete_others(*filesystem);
    }
    co_await sleep_for(env.loop, std::chrono::milliseconds(env.random.below(2000)));
  }
  co_await filesystem->unmount(env.loop.now() + 5s);
  is_done_ = true;
}

Task<void> Snapshotter::take(client::Filesystem& filesystem) {
  Kept kept;
  kept.name = fmt::format("s{}", ++taken_count_);
  if (taken_count_ % 2 == 0) kept.folder = folder_;
  for (const auto& file : journal_.files) {
    if (!kept.folder.empty() || file->inode == 0 || file->may_be_empty) continue;
    Before& before = kept.files.emplace_back();
    before.file = file.get();
    before.seen = file->model.seen_by_others();
    before.must_be_there = surely_has_name(*file);
    add_names_of(*file, before.names);
  }
  protocol::FolderRequest request = folder_request(SnapshotAction::CreateSnapshot, kept.folder + "/");
  request.snapshot = kept.name;
  const Result<protocol::FolderReply> made = co_await filesystem.ask_folder(std::move(request));
  if (journal_.excuse(made.code() == ErrorCode::Busy, "a snapshot is refused")) co_return;
  // Without an answer it may be there or not.
  kept.is_shown = made.ok() && !made->snapshots.at(0).is_pending;
  // undo.md: it is "as of one moment", and nothing that is written from now on is in it.
  if (kept.is_shown) fix_moment(kept);
  kept_.push_back(std::move(kept));
  co_await check_one(filesystem, &kept_.back());
}

void Snapshotter::fix_moment(Kept& kept) {
  for (Before& before : kept.files) {
    if (before.model) continue;
    before.model = before.file->model;
    before.must_be_there = before.must_be_there && surely_has_name(*before.file);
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
  if (top.code() == ErrorCode::NotFound) co_return std::string(kept->is_shown ? "it is gone" : "");
  if (!top.ok()) co_return top.error();
  kept->is_shown = true;
  fix_moment(*kept);
  using Tree = std::map<std::string, protocol::Attributes>;
  MENDFS_CO_TRY(const Tree tree, co_await list_tree(filesystem, top->inode));
  std::map<std::string, std::string> entries;
  for (const auto& entry : tree) entries[entry.first] = describe_frozen(entry.second);
  if (!kept->entries) kept->entries = entries;
  if (entries != *kept->entries) co_return std::string("its names or their attributes have changed");

  for (const auto& entry : tree) {
    if (!S_ISREG(entry.second.mode) && !S_ISLNK(entry.second.mode)) continue;
    MENDFS_CO_TRY(const std::string bytes, co_await content_of_inode(filesystem, entry.second.inode));
    ++read_count_;
    has_read_folder_ = has_read_folder_ || !kept->folder.empty();
    const auto known = kept->contents.try_emplace(entry.first, bytes);
    if (known.first->second != bytes) co_return entry.first + " has changed";
    const std::string wrong = known.second ? compare_with_oracle(*kept, entry.first, entry.second.inode, bytes) : "";
    if (!wrong.empty()) co_return wrong;
  }
  for (const Before& before : kept->files)
    if (before.must_be_there) co_return "it lacks " + before.file->name;
  co_return std::string();
}

Task<void> Snapshotter::check_one(client::Filesystem& filesystem, Kept* kept) {
  const Result<std::string> wrong = co_await compare(filesystem, kept);
  if (wrong.ok() ? wrong->empty() : journal_.excuse_away_copy(wrong.code())) co_return;
  journal_.fail(fmt::format("snapshot {}: {}", kept->name, wrong.ok() ? *wrong : wrong.error().message));
}

Task<void> Snapshotter::check(client::Filesystem& filesystem) {
  for (Kept& kept : kept_) co_await check_one(filesystem, &kept);
}

Task<Result<void>> Snapshotter::delete_others(client::Filesystem& filesystem) {
  MENDFS_CO_TRY(const protocol::FolderReply all,
                co_await filesystem.ask_folder(folder_request(SnapshotAction::ListSnapshots, "/")));
  for (const protocol::SnapshotInfo& snapshot : all.snapshots) {
    if (std::ranges::count(kept_, snapshot.name, &Kept::name) > 0) continue;
    const std::string folder = snapshot.path == "/" ? "" : snapshot.path;
    protocol::FolderRequest request = folder_request(SnapshotAction::DeleteSnapshot, folder + "/");
    request.snapshot = snapshot.name;
    MENDFS_CO_TRY_VOID(co_await filesystem.ask_folder(std::move(request)));
    const Result<protocol::Attributes> top = co_await find_path(filesystem, folder + "/.snap/" + snapshot.name);
    if (top.ok()) journal_.fail(fmt::format("snapshot {} is there after its deletion", snapshot.name));
  }
  co_return Result<void>();
}

Task<void> Snapshotter::clear(Loop& loop, client::Filesystem& filesystem) {
  // The last fault may have taken a call of the metaserver, which is repeated only when its time is over.
  const Time deadline = loop.now() + timing::kControlTimeout;
  for (;;) {
    const Result<protocol::FolderReply> all =
        co_await filesystem.ask_folder(folder_request(SnapshotAction::ListSnapshots, "/"));
    if (all.ok() && std::ranges::none_of(all->snapshots, &protocol::SnapshotInfo::is_pending)) break;
    if (!journal_.excuse(loop.now() < deadline, "a snapshot is pending for one more second, behind a lost call")) {
      journal_.fail(all.ok() ? "a snapshot is pending although all is well" : all.error().message);
      break;
    }
    co_await sleep_for(loop, 1s);
  }
  kept_.clear();
  const Result<void> deleted = co_await delete_others(filesystem);
  if (!deleted.ok()) journal_.fail("a snapshot cannot be deleted: " + deleted.error().message);
}

}  // namespace mendfs::sim

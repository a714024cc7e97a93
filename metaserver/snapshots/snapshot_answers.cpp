#include "metaserver/snapshots/snapshot_answers.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <utility>

#include "base/page_size.h"
#include "base/text.h"
#include "metaserver/snapshots/tree_diff.h"

namespace mendfs::metaserver {
namespace {

namespace folder_op = protocol::folder_op;
using protocol::FolderReply;
using protocol::SnapshotInfo;

/// A page ends at this size. That leaves room for one more entry, and for the reply's own two paths.
constexpr std::size_t kSnapshotPageBytes = protocol::kFolderReplySizeMax - 3 * protocol::kPathSizeMax - 640;
constexpr Duration kSnapshotPageTakesMax = std::chrono::milliseconds(500);
/// If counting the space takes longer, a list shows the previous count.
constexpr Duration kSpaceCountTakesMax = std::chrono::seconds(3);
/// So many are handled in one turn of the loop, while other requests wait.
constexpr std::size_t kLookedAtInTurn = 64;

SnapshotInfo describe_own(const SnapshotRecord& snapshot) {
  SnapshotInfo info;
  info.name = snapshot.name;
  info.time = snapshot.time;
  info.is_pending = snapshot.state == SnapshotState::Pending;
  info.is_scheduled = snapshot.is_scheduled;
  info.amount = snapshot.amount;
  return info;
}

/// Returns nothing unless the snapshot contains the folder, or was taken of one below it that the user may list.
Result<std::optional<SnapshotInfo>> describe_for(Subject& subject, InodeNumber folder, const SnapshotRecord& snapshot,
                                                 bool has_folder) {
  std::optional<SnapshotInfo> info;
  if (snapshot.is_deleted()) return info;
  if (has_folder) {
    info = describe_own(snapshot);
    info->is_inherited = snapshot.folder != folder;
    if (info->is_inherited) info->amount = {};
    return info;
  }
  MENDFS_TRY(const Subject::Folder* const own, subject.folder(snapshot.folder));
  if (!own->is_on_way || own->depth <= subject.path().size() || !own->may_list) return info;
  MENDFS_TRY(const Subject::Folder* const parent, subject.folder(own->parent));
  info = describe_own(snapshot);
  info->path = subject.rest_of(*parent, own->name).substr(0, protocol::kPathSizeMax);
  return info;
}

Result<void> check_hold_length(std::int64_t length) {
  if (length > 0 && length <= protocol::kHoldMax) return {};
  return Error{ErrorCode::InvalidArgument, "a hold lasts for some time, and for 3650 days at most"};
}

Result<protocol::Attributes> folder_at_path(const Subject& subject) {
  const std::optional<protocol::Attributes>& found = subject.found();
  if (!found) return Error{ErrorCode::NotFound, "there is no such folder in this filesystem"};
  if (!S_ISDIR(found->mode))
    return Error{ErrorCode::NotDirectory, "only folders have snapshots: for a file see mend versions"};
  return *found;
}

}  // namespace

Result<SnapshotRecord> SnapshotAnswers::named(InodeNumber folder, const std::string& name) {
  MENDFS_TRY(std::vector<SnapshotRecord> all, leading_.names.snapshots_with(folder));
  const auto found = std::ranges::find(all, name, &SnapshotRecord::name);
  if (found != all.end()) return std::move(*found);
  return Error{ErrorCode::NotFound,
               fmt::format("it has no snapshot {}: see mend snapshot list", as_one_line(name.substr(0, 255)))};
}

Result<SnapshotRecord> SnapshotAnswers::own_named(const Subject& subject, const std::string& name) {
  MENDFS_TRY(const protocol::Attributes folder, folder_at_path(subject));
  MENDFS_TRY(SnapshotRecord snapshot, named(folder.inode, name));
  if (snapshot.folder == folder.inode) return snapshot;
  return Error{ErrorCode::InvalidArgument, "this snapshot is of a folder that it was in: name that folder"};
}

WallTime SnapshotAnswers::held_until(const SnapshotRecord& snapshot) const {
  const Duration left = keeper_.hold_left(snapshot);
  return left == Duration::zero() ? 0 : leading_.loop.wall_now() + left.count();
}

SnapshotAnswers::Answer SnapshotAnswers::handle(Subject& subject, folder_op::ListSnapshots) {
  MENDFS_CO_TRY(const protocol::Attributes folder, folder_at_path(subject));
  const std::string& after = subject.request().after;
  SnapshotId last = 0;
  const char* const end = after.data() + after.size();
  if (!after.empty() && std::from_chars(after.data(), end, last).ptr != end)
    co_return Error{ErrorCode::InvalidArgument, "no page of the snapshots begins there"};
  if (after.empty()) co_await space_.count_now(kSpaceCountTakesMax);
  MENDFS_CO_TRY(const std::vector<SnapshotRecord> with_folder, leading_.names.snapshots_with(folder.inode));
  std::set<SnapshotId> ids;
  for (const SnapshotRecord& snapshot : with_folder) ids.insert(snapshot.id);
  FolderReply page;
  MENDFS_CO_TRY(page.schedule, leading_.names.schedule(folder.inode));
  const std::optional<SnapshotBytes> held = space_.held();
  if (held && subject.is_admin()) page.held_by_snapshots = held->total;
  for (std::size_t size = 0;;) {
    using Some = std::map<SnapshotId, SnapshotRecord>;
    const auto read_page = [&] { return leading_.names.snapshots(last, page_size(kLookedAtInTurn)); };
    const auto read_more = [&](const Some::value_type& entry) { return leading_.names.path_of(entry.second.folder); };
    MENDFS_CO_TRY(const Some some, co_await leading_.names.without_blocking(read_page, read_more));
    for (const auto& entry : some) {
      if (size >= kSnapshotPageBytes) {
        page.next = std::to_string(last);
        co_return page;
      }
      last = entry.first;
      MENDFS_CO_TRY(std::optional<SnapshotInfo> info,
                    describe_for(subject, folder.inode, entry.second, ids.contains(last)));
      if (info && held && !info->is_inherited) info->frees = held->alone.contains(last) ? held->alone.at(last) : 0;
      if (info) info->held_until = held_until(entry.second);
      if (info) size += pack(page.snapshots.emplace_back(std::move(*info))).size();
    }
    if (some.size() < page_size(kLookedAtInTurn)) co_return page;
    co_await turn_for_long(leading_.loop);
  }
}

SnapshotAnswers::Answer SnapshotAnswers::handle(Subject& subject, folder_op::CompareSnapshots compare) {
  MENDFS_CO_TRY(const protocol::Attributes folder, folder_at_path(subject));
  const std::string& after = subject.request().after;
  TreeDiff::Pair top;
  MENDFS_CO_TRY(SnapshotRecord oldest, named(folder.inode, compare.earlier));
  MENDFS_CO_TRY(top.before, leading_.names.directory_in(oldest, folder.inode));
  top.after = folder;
  if (!compare.later.empty()) {
    MENDFS_CO_TRY(const SnapshotRecord second, named(folder.inode, compare.later));
    MENDFS_CO_TRY(top.after, leading_.names.directory_in(second, folder.inode));
    if (second.id == oldest.id) co_return FolderReply();
    if (second.id < oldest.id) oldest = second;
  }
  TreeDiff diff(subject, std::move(oldest));
  MENDFS_CO_TRY_VOID(diff.begin(std::move(top), after));
  FolderReply page;
  std::size_t size = 0;
  const Time end = leading_.loop.now() + kSnapshotPageTakesMax;
  for (std::size_t count = 1; !diff.is_done(); ++count) {
    co_await diff.load();
    MENDFS_CO_TRY(std::optional<protocol::PathChange> change, diff.next());
    if (change) size += pack(page.changes.emplace_back(std::move(*change))).size();
    if (size >= kSnapshotPageBytes || (leading_.loop.now() > end && diff.cursor() != after)) {
      page.next = diff.cursor();
      break;
    }
    if (count % page_size(kLookedAtInTurn) == 0) co_await turn_for_long(leading_.loop);
  }
  page.left = diff.passed_over();
  co_return page;
}

SnapshotAnswers::Answer SnapshotAnswers::handle(Subject& subject, folder_op::CreateSnapshot create) {
  MENDFS_CO_TRY(const protocol::Attributes folder, folder_at_path(subject));
  TakeSnapshot command{folder.inode, std::move(create.name), false};
  MENDFS_CO_TRY(const SnapshotId id, co_await keeper_.take(std::move(command)));
  MENDFS_CO_TRY(const SnapshotRecord snapshot, co_await keeper_.until_shown(id));
  FolderReply reply;
  reply.snapshots.push_back(describe_own(snapshot));
  co_return reply;
}

SnapshotAnswers::Answer SnapshotAnswers::handle(Subject& subject, folder_op::DeleteSnapshot remove) {
  MENDFS_CO_TRY(const SnapshotRecord snapshot, own_named(subject, remove.name));
  MENDFS_CO_TRY_VOID(co_await keeper_.remove(snapshot));
  FolderReply reply;
  reply.snapshots.push_back(describe_own(snapshot));
  co_return reply;
}

SnapshotAnswers::Answer SnapshotAnswers::handle(Subject& subject, folder_op::HoldSnapshot hold) {
  MENDFS_CO_TRY_VOID(check_hold_length(hold.length));
  MENDFS_CO_TRY(const SnapshotRecord snapshot, own_named(subject, hold.name));
  MENDFS_CO_TRY_VOID(co_await keeper_.hold(snapshot.id, leading_.loop.wall_now() + hold.length, Duration(hold.length)));
  MENDFS_CO_TRY(const SnapshotRecord held, own_named(subject, hold.name));
  FolderReply reply;
  reply.snapshots.emplace_back(describe_own(held)).held_until = held_until(held);
  co_return reply;
}

SnapshotAnswers::Answer SnapshotAnswers::handle(Subject& subject, folder_op::ScheduleSnapshots set) {
  if (set.schedule.hold != 0) MENDFS_CO_TRY_VOID(check_hold_length(set.schedule.hold));
  MENDFS_CO_TRY(const protocol::Attributes folder, folder_at_path(subject));
  const SetSchedule command{folder.inode, set.schedule};
  MENDFS_CO_TRY_VOID(co_await scheduler_.set(command));
  FolderReply reply;
  reply.schedule = set.schedule;
  co_return reply;
}

}  // namespace mendfs::metaserver

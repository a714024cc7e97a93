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

using protocol::FolderReply;
using protocol::FolderRequest;
using protocol::SnapshotInfo;

/// A page is full with so much. One more entry fits, and the reply's own two paths.
constexpr std::size_t kSnapshotPageBytes = protocol::kFolderReplySizeMax - 3 * protocol::kPathSizeMax - 640;
constexpr Duration kSnapshotPageTakesMax = std::chrono::milliseconds(500);
/// Then a list has the count before.
constexpr Duration kSpaceCountTakesMax = std::chrono::seconds(3);
/// Others wait for so many at once.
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

/// Nothing: it neither has the folder nor is of one below it that the user can list.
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

}  // namespace

SnapshotAnswers::Answer SnapshotAnswers::answer(Subject& subject, FolderRequest request) {
  const std::optional<protocol::Attributes> folder = subject.found();
  if (!folder) co_return Error{ErrorCode::NotFound, "there is no such folder in this filesystem"};
  if (!S_ISDIR(folder->mode))
    co_return Error{ErrorCode::NotDirectory, "only folders have snapshots: for a file see mend versions"};
  if (request.only_reads())
    MENDFS_CO_TRY_VOID(subject.check(*folder, protocol::kMayRead | protocol::kMaySearch));
  else if (!subject.is_admin())
    co_return Error{ErrorCode::AccessDenied, "only administrators take, schedule and delete snapshots"};
  MENDFS_CO_TRY(FolderReply reply, co_await act(subject, *folder, std::move(request)));
  MENDFS_CO_TRY(reply.schedule, leading_.names.schedule(folder->inode));
  co_return reply;
}

SnapshotAnswers::Answer SnapshotAnswers::act(Subject& subject, protocol::Attributes folder, FolderRequest request) {
  using Action = FolderRequest::Action;
  if (request.action == Action::ListSnapshots) return list(subject, folder.inode, std::move(request.after));
  if (request.action == Action::CompareSnapshots) return compare(subject, std::move(folder), std::move(request));
  if (request.action == Action::CreateSnapshot) return create(folder.inode, std::move(request.snapshot));
  if (request.action == Action::DeleteSnapshot) return remove(folder.inode, std::move(request.snapshot));
  return set_schedule(folder.inode, request.schedule);
}

Result<SnapshotRecord> SnapshotAnswers::named(InodeNumber folder, const std::string& name) {
  MENDFS_TRY(std::vector<SnapshotRecord> all, leading_.names.snapshots_with(folder));
  const auto found = std::ranges::find(all, name, &SnapshotRecord::name);
  if (found != all.end()) return std::move(*found);
  return Error{ErrorCode::NotFound,
               fmt::format("it has no snapshot {}: see mend snapshot list", as_one_line(name.substr(0, 255)))};
}

SnapshotAnswers::Answer SnapshotAnswers::list(Subject& subject, InodeNumber folder, std::string after) {
  SnapshotId last = 0;
  const char* const end = after.data() + after.size();
  if (!after.empty() && std::from_chars(after.data(), end, last).ptr != end)
    co_return Error{ErrorCode::InvalidArgument, "no page of the snapshots begins there"};
  if (after.empty()) co_await space_.count_now(kSpaceCountTakesMax);
  MENDFS_CO_TRY(const std::vector<SnapshotRecord> with_folder, leading_.names.snapshots_with(folder));
  std::set<SnapshotId> ids;
  for (const SnapshotRecord& snapshot : with_folder) ids.insert(snapshot.id);
  FolderReply page;
  const std::optional<SnapshotBytes> held = space_.held();
  if (held && subject.is_admin()) page.held_by_snapshots = held->total;
  for (std::size_t size = 0;;) {
    using Some = std::map<SnapshotId, SnapshotRecord>;
    MENDFS_CO_TRY(const Some some, leading_.names.snapshots(last, page_size(kLookedAtInTurn)));
    for (const auto& entry : some) {
      if (size >= kSnapshotPageBytes) {
        page.next = std::to_string(last);
        co_return page;
      }
      last = entry.first;
      MENDFS_CO_TRY(std::optional<SnapshotInfo> info, describe_for(subject, folder, entry.second, ids.contains(last)));
      if (info && held && !info->is_inherited) info->frees = held->alone.contains(last) ? held->alone.at(last) : 0;
      if (info) size += pack(page.snapshots.emplace_back(std::move(*info))).size();
    }
    if (some.size() < page_size(kLookedAtInTurn)) co_return page;
    co_await turn_for_long(leading_.loop);
  }
}

SnapshotAnswers::Answer SnapshotAnswers::compare(Subject& subject, protocol::Attributes folder, FolderRequest request) {
  TreeDiff::Pair top;
  MENDFS_CO_TRY(const SnapshotRecord first, named(folder.inode, request.snapshot));
  MENDFS_CO_TRY(top.before, leading_.names.directory_in(first, folder.inode));
  top.after = folder;
  if (!request.later_snapshot.empty()) {
    MENDFS_CO_TRY(const SnapshotRecord second, named(folder.inode, request.later_snapshot));
    MENDFS_CO_TRY(top.after, leading_.names.directory_in(second, folder.inode));
    if (second.id == first.id) co_return FolderReply();
  }
  TreeDiff diff(subject);
  MENDFS_CO_TRY_VOID(diff.begin(std::move(top), request.after));
  FolderReply page;
  std::size_t size = 0;
  const Time end = leading_.loop.now() + kSnapshotPageTakesMax;
  for (std::size_t count = 1; !diff.is_done(); ++count) {
    MENDFS_CO_TRY(std::optional<protocol::PathChange> change, diff.next());
    if (change) size += pack(page.changes.emplace_back(std::move(*change))).size();
    if (size >= kSnapshotPageBytes || (leading_.loop.now() > end && diff.cursor() != request.after)) {
      page.next = diff.cursor();
      break;
    }
    if (count % page_size(kLookedAtInTurn) == 0) co_await turn_for_long(leading_.loop);
  }
  page.left = diff.passed_over();
  co_return page;
}

SnapshotAnswers::Answer SnapshotAnswers::create(InodeNumber folder, std::string name) {
  TakeSnapshot command{folder, std::move(name), false};
  MENDFS_CO_TRY(const SnapshotId id, co_await keeper_.take(std::move(command)));
  MENDFS_CO_TRY(const SnapshotRecord snapshot, co_await keeper_.until_shown(id));
  FolderReply reply;
  reply.snapshots.push_back(describe_own(snapshot));
  co_return reply;
}

SnapshotAnswers::Answer SnapshotAnswers::remove(InodeNumber folder, std::string name) {
  MENDFS_CO_TRY(const SnapshotRecord snapshot, named(folder, name));
  if (snapshot.folder != folder)
    co_return Error{ErrorCode::InvalidArgument, "this snapshot is of a folder that it was in: delete it there"};
  MENDFS_CO_TRY_VOID(co_await keeper_.remove(snapshot.id));
  FolderReply reply;
  reply.snapshots.push_back(describe_own(snapshot));
  co_return reply;
}

SnapshotAnswers::Answer SnapshotAnswers::set_schedule(InodeNumber folder, protocol::Schedule schedule) {
  const SetSchedule command{folder, schedule};
  MENDFS_CO_TRY_VOID(co_await scheduler_.set(command));
  co_return FolderReply();
}

}  // namespace mendfs::metaserver

#include "metaserver/api/folder_methods.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <optional>
#include <utility>

#include "env/future.h"
#include "metaserver/snapshots/snapshot_versions.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

namespace folder_op = protocol::folder_op;
using protocol::FolderReply;
using protocol::FolderRequest;

/// A page's entries take at most so much. The rest is for the path and the other fields.
constexpr std::size_t kEntryBytesMax = protocol::kFolderReplySizeMax - protocol::kPathSizeMax - 512;
/// A page ends after this time, so it may be empty without being the last.
constexpr Duration kPageTakesMax = std::chrono::milliseconds(500);

/// Returns false if the page is full. `size` counts the bytes of its entries.
bool add_to_page(FolderReply& page, std::size_t& size, protocol::TrashEntry entry) {
  size += pack(entry).size();
  if (size > kEntryBytesMax) return false;
  page.entries.push_back(std::move(entry));
  return true;
}

Error within_snapshot() { return {ErrorCode::ReadOnly, "this is in a snapshot: name the path without .snap"}; }
Error nothing_there() { return {ErrorCode::NotFound, "there is no such file or folder in this filesystem"}; }

/// The caller is most likely a `mend` before 2.0.0, whose requests have another layout.
Error unreadable_folder_request(const Error& cause) {
  return {cause.code,
          "mend must be of version 2.0.0 or later; the metaserver cannot read this request: " + cause.message};
}

Result<void> check_needs(const Subject& subject, folder_op::Needs needs) {
  if (needs == folder_op::Needs::Administrator && !subject.is_admin())
    return Error{ErrorCode::AccessDenied, "only administrators may do this"};
  const std::optional<protocol::Attributes>& found = subject.found();
  if (needs == folder_op::Needs::RightToList && found && S_ISDIR(found->mode))
    return subject.check(*found, protocol::kMayRead | protocol::kMaySearch);
  return {};
}

template <class Operation>
constexpr bool kIsAboutSnapshots =
    requires(SnapshotAnswers& answers, Subject& subject, Operation operation) { answers.handle(subject, operation); };

}  // namespace

void FolderMethods::add_to(rpc::MethodTable& methods) {
  methods.add_packed(FolderRequest::kMethod, "Sums, quotas, the trash, versions and snapshots of a path, for mend.",
                     [this](std::string packed) { return serve(std::move(packed)); });
}

Task<std::string> FolderMethods::serve(std::string packed) {
  Result<FolderRequest> request = unpack<FolderRequest>(packed);
  if (!request.ok()) co_return protocol::pack_answer(unreadable_folder_request(request.error()));
  const Result<FolderReply> reply = co_await answer(std::move(*request));
  co_return protocol::pack_answer(reply);
}

FolderMethods::Answer FolderMethods::answer(FolderRequest request) {
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading_.names.cluster());
  if (!cluster) co_return Error{ErrorCode::NotFound, "there is no filesystem yet: the first mount makes it"};
  if (request.path.size() > protocol::kPathSizeMax)
    co_return Error{ErrorCode::NameTooLong, "a path has at most 4096 bytes"};
  if (level_in_use() < request.traits().since)
    co_return Error{ErrorCode::NotSupported, "this needs a finished upgrade: mend upgrade finish"};
  std::optional<Mutex::Lock> turn;
  if (request.traits().changes == folder_op::Changes::Folders) turn.emplace(co_await editor_.turn());
  if (!request.only_reads()) MENDFS_CO_TRY_VOID(leading_.read_only.check());
  if (protocol::is_in_snapshot(request.top)) co_return within_snapshot();
  MENDFS_CO_TRY(Subject subject, Subject::of(leading_.names, request));
  const InodeNumber reached = subject.found() ? subject.found()->inode : 0;
  if (protocol::is_in_snapshot(reached) || (subject.base().ok() && protocol::is_in_snapshot(*subject.base())))
    co_return within_snapshot();
  MENDFS_CO_TRY_VOID(check_needs(subject, request.traits().needs));
  MENDFS_CO_TRY(FolderReply reply, co_await dispatch(subject));
  reply.path = subject.path_text().substr(0, protocol::kPathSizeMax);
  MENDFS_CO_TRY(const EarlyExpiries early, leading_.names.early_expiries());
  reply.incomplete_until = early.incomplete_until;
  const std::optional<protocol::Attributes>& found = subject.found();
  const Result<InodeNumber> folder = found && S_ISDIR(found->mode) ? found->inode : subject.base();
  if (folder.ok()) {
    MENDFS_CO_TRY(const Duration retention, leading_.names.retention(*folder));
    reply.trash = retention.count();
  }
  co_return reply;
}

FolderMethods::Answer FolderMethods::dispatch(Subject& subject) {
  const auto call_handler = [&]<class Operation>(const Operation& operation) {
    if constexpr (kIsAboutSnapshots<Operation>)
      return snapshots_.handle(subject, operation);
    else
      return handle(subject, operation);
  };
  return std::visit(call_handler, subject.request().operation);
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::Measure) {
  const std::optional<protocol::Attributes>& found = subject.found();
  if (!found) co_return nothing_there();
  FolderReply reply;
  co_await delegations_.until_summed(found->inode);
  if (!S_ISDIR(found->mode)) {
    MENDFS_CO_TRY(const protocol::Attributes file, leading_.names.attributes(found->inode));
    reply.amount = {S_ISREG(file.mode) ? file.size : 0, 1, 0};
    co_return reply;
  }
  MENDFS_CO_TRY(const FolderRecord folder, leading_.names.folder(found->inode));
  reply.amount = {folder.sums.bytes(), folder.sums.files, folder.sums.directories};
  reply.quota_bytes = folder.quota_bytes;
  reply.quota_files = folder.quota_files;
  co_return reply;
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::Set set) {
  const std::optional<protocol::Attributes> found = subject.found();
  if (!found) co_return nothing_there();
  if (set.settings.quota_bytes) co_await delegations_.until_summed(found->inode);
  Command::Body body = SetFolder{found->inode, set.settings};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  MENDFS_CO_TRY_VOID(check_needs(subject, folder_op::Measure::kTraits.needs));
  co_return co_await handle(subject, folder_op::Measure());
}

Task<void> FolderMethods::learn_sizes(std::vector<protocol::TrashEntry>& entries) {
  std::vector<InodeNumber> owed;
  for (const protocol::TrashEntry& entry : entries)
    if ((entry.mode & protocol::kSizeIsOwed) != 0) owed.push_back(entry.inode);
  if (owed.empty()) co_return;
  // The list is worth more than the sizes that a dead mount owes.
  (void)co_await delegations_.until_reported(std::move(owed), {});
  for (protocol::TrashEntry& entry : entries) {
    const Result<protocol::Attributes> now = leading_.names.attributes(entry.inode);
    if (!now.ok()) continue;
    entry.size = now->size;
    entry.mtime = now->mtime;
  }
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::ListTrash) {
  TrashSearch search(subject);
  MENDFS_CO_TRY_VOID(search.begin_at(subject.request().after));
  FolderReply page;
  std::size_t size = 0;
  const Time end = leading_.loop.now() + kPageTakesMax;
  while (!search.is_done() && page.next.empty()) {
    co_await turn_for_long(leading_.loop);
    co_await search.load();
    MENDFS_CO_TRY(const std::vector<Trashed> found, search.next());
    for (const Trashed& one : found) {
      if (one.entry.is_restored || add_to_page(page, size, describe(subject, one))) continue;
      page.next = one.cursor;
      break;
    }
    if (page.next.empty() && !search.is_done() && leading_.loop.now() > end) page.next = search.cursor();
  }
  co_await learn_sizes(page.entries);
  co_return page;
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::RestoreTrash restore) {
  return editor_.restore(subject, restore.all, std::nullopt);
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::RestoreTrashTo restore) {
  return editor_.restore(subject, restore.all, std::move(restore.to));
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::PlanRestore plan) {
  return editor_.plan_restore(subject, plan.all, std::move(plan.to));
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::EmptyTrash) { return editor_.empty(subject); }

Result<std::vector<protocol::TrashEntry>> FolderMethods::versions_of(Subject& subject) {
  const std::optional<protocol::Attributes>& found = subject.found();
  if (found && S_ISDIR(found->mode))
    return Error{ErrorCode::IsDirectory, "a folder has no versions: mend trash list shows what was in it"};
  MENDFS_TRY(const std::vector<Trashed> trashed, trashed_versions_and_backups(subject));
  MENDFS_TRY(std::vector<protocol::TrashEntry> in_snapshots, snapshot_versions(subject, WhichVersions::Different));
  std::ranges::sort(in_snapshots, std::greater(), &protocol::TrashEntry::id);
  // Each kind keeps its order, even if the clock was set back.
  std::vector<protocol::TrashEntry> versions;
  auto next = in_snapshots.begin();
  for (const Trashed& one : trashed) {
    while (next != in_snapshots.end() && next->time > one.entry.time) versions.push_back(*next++);
    versions.push_back(describe(subject, one));
  }
  versions.insert(versions.end(), next, in_snapshots.end());
  if (versions.empty() && !found) return nothing_there();
  return versions;
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::ListVersions) {
  const std::string& after = subject.request().after;
  std::size_t next = 0;
  const char* const end = after.data() + after.size();
  if (!after.empty() && std::from_chars(after.data(), end, next).ptr != end)
    co_return Error{ErrorCode::InvalidArgument, "no page of the versions begins there"};
  MENDFS_CO_TRY(const std::vector<protocol::TrashEntry> versions, versions_of(subject));
  FolderReply page;
  std::size_t size = 0;
  while (next < versions.size() && add_to_page(page, size, versions[next])) ++next;
  if (next < versions.size()) page.next = std::to_string(next);
  co_await learn_sizes(page.entries);
  co_return page;
}

Result<protocol::TrashEntry> FolderMethods::version_for(Subject& subject, const folder_op::RestoreVersion& restore) {
  if (!restore.snapshot.empty()) {
    MENDFS_TRY(std::vector<protocol::TrashEntry> all, snapshot_versions(subject, WhichVersions::All));
    const auto found = std::ranges::find(all, restore.snapshot, &protocol::TrashEntry::snapshot);
    if (found == all.end()) return Error{ErrorCode::NotFound, "no snapshot of this name has such a file for you"};
    return std::move(*found);
  }
  MENDFS_TRY(std::vector<protocol::TrashEntry> versions, versions_of(subject));
  if (restore.version == 0 || restore.version > versions.size())
    return Error{ErrorCode::NotFound,
                 fmt::format("there is no version {}: it has {}", restore.version, versions.size())};
  return std::move(versions[restore.version - 1]);
}

FolderMethods::Answer FolderMethods::handle(Subject& subject, folder_op::RestoreVersion restore) {
  FolderReply reply;
  MENDFS_CO_TRY(reply.entries.emplace_back(), version_for(subject, restore));
  co_await learn_sizes(reply.entries);
  reply.amount = {reply.entries.front().size, 1, 0};
  MENDFS_CO_TRY_VOID(co_await editor_.restore_version(subject, reply.entries.front(), subject.request().client));
  co_return reply;
}

}  // namespace mendfs::metaserver

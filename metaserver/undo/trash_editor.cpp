#include "metaserver/undo/trash_editor.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "env/future.h"

namespace mendfs::metaserver {
namespace {

using protocol::FolderReply;

/// So many are handled in one turn of the loop, while other requests wait.
constexpr std::size_t kEntriesInCommand = 128;
/// Each entry takes about 200 bytes of memory while it is restored.
constexpr std::size_t kRestoredAtOnceMax = 1'000'000;
constexpr std::size_t kBesideToldMax = 10;
constexpr std::size_t kBesidePathSizeMax = 1024;
/// That leaves room for one more entry, and for the reply's own path.
constexpr std::size_t kPlanBytesMax = protocol::kFolderReplySizeMax - 2 * protocol::kPathSizeMax - 1024;

void add_amount(protocol::Amount& sum, const protocol::Amount& more) {
  sum.bytes += more.bytes;
  sum.files += more.files;
  sum.directories += more.directories;
}

/// What was replaced comes back only if it is asked for by its own path. Orphans are no deletion in the root.
bool is_restorable(const Subject& subject, const Trashed& one) {
  const bool is_below = one.parent->depth >= subject.path().size();
  const protocol::TrashReason reason = one.entry.reason;
  if (reason == protocol::TrashReason::Orphaned && subject.path().empty()) return false;
  const bool is_version = reason == protocol::TrashReason::Replaced || reason == protocol::TrashReason::Truncated;
  return !one.entry.is_restored && !(is_below && is_version);
}

/// `numbers` remembers the result for each directory.
Result<std::size_t> number_of_folder(Subject& subject, std::map<InodeNumber, std::size_t>& numbers,
                                     InodeNumber directory) {
  std::vector<const Subject::Folder*> unknown;
  std::size_t number = 0;
  for (InodeNumber at = directory;; at = unknown.back()->parent) {
    MENDFS_TRY(const Subject::Folder* const folder, subject.folder(at));
    if (folder->depth <= subject.base_depth()) break;
    if (const auto known = numbers.find(at); known != numbers.end()) {
      number = known->second;
      break;
    }
    unknown.push_back(folder);
  }
  for (; !unknown.empty(); unknown.pop_back())
    number = numbers[unknown.back()->attributes.inode] = RestoreChoice::path_number(number, unknown.back()->name);
  return number;
}

Result<void> add_candidates(Subject& subject, const std::vector<Trashed>& found,
                            std::map<InodeNumber, std::size_t>& numbers, RestoreChoice& choice) {
  for (const Trashed& one : found) {
    if (!is_restorable(subject, one)) continue;
    MENDFS_TRY(const std::size_t folder, number_of_folder(subject, numbers, one.entry.parent));
    choice.add(one.entry, folder, one.inode);
  }
  return {};
}

Result<InodeNumber> folder_to_restore_into(const Subject& subject, const std::string& path) {
  if (path.size() > protocol::kPathSizeMax) return Error{ErrorCode::NameTooLong, "a path has at most 4096 bytes"};
  protocol::FolderRequest request = subject.request();
  request.path = path;
  MENDFS_TRY(const Subject there, Subject::of(subject.names(), request));
  const std::optional<protocol::Attributes>& found = there.found();
  if (!found || !S_ISDIR(found->mode))
    return Error{ErrorCode::NotFound, "there is no such folder to restore into: make it with mkdir -p"};
  if (protocol::is_in_snapshot(found->inode)) return Error{ErrorCode::ReadOnly, "a snapshot cannot be changed"};
  return found->inode;
}

/// The copy of a live folder gets the name that the plan has checked, also if that folder is renamed meanwhile.
Result<RestoreTrash::Item> item_for(Subject& subject, const RestorePlan::Step& step, InodeNumber into) {
  if (!step.is_live) return RestoreTrash::Item{step.id, into};
  MENDFS_TRY(const Subject::Folder* const folder, subject.folder(step.directory));
  return RestoreTrash::Item{0, into, step.directory, folder->name};
}

/// Adds what the step would do, as far as the reply has room. `size` counts the bytes that it has.
Result<void> tell_of_step(Subject& subject, const RestorePlan& plan, const RestorePlan::Step& step, FolderReply& reply,
                          std::size_t& size) {
  MENDFS_TRY(const std::optional<TrashRecord> entry, subject.names().trash_entry(step.id));
  if (!entry) return {};
  MENDFS_TRY(const bool goes_beside, plan.goes_beside(step, entry->name));
  if (goes_beside) ++reply.beside_count;
  if (size >= kPlanBytesMax || entry->is_directory) return {};
  Trashed trashed;
  trashed.entry = *entry;
  MENDFS_TRY(trashed.parent, subject.folder(entry->parent));
  MENDFS_TRY(trashed.inode, subject.names().attributes(entry->inode));
  size += pack(reply.entries.emplace_back(describe(subject, trashed))).size();
  return {};
}

}  // namespace

Task<Result<std::string>> TrashEditor::submit_seen(Command::Body body) {
  Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  std::vector<InodeNumber> changed;
  changed.reserve(outcome->touched.inodes.size());
  for (const protocol::Attributes& inode : outcome->touched.inodes) changed.push_back(inode.inode);
  co_await leading_.feed.until_seen(outcome->index, SessionId{}, std::move(changed));
  co_await turn_for_long(leading_.loop);
  co_return std::move(outcome->body);
}

Task<Result<protocol::Amount>> TrashEditor::drop(Ids ids) {
  protocol::Amount dropped;
  while (!ids.empty()) {
    DropTrash command;
    for (; !ids.empty() && command.ids.size() < page_size(kEntriesInCommand); ids.pop())
      command.ids.push_back(ids.top());
    Command::Body body = std::move(command);
    MENDFS_CO_TRY(const std::string packed, co_await submit_seen(std::move(body)));
    MENDFS_CO_TRY(const protocol::Amount amount, unpack<protocol::Amount>(packed));
    add_amount(dropped, amount);
  }
  co_return dropped;
}

Task<Result<void>> TrashEditor::find_candidates(Subject& subject, RestoreChoice& choice) {
  std::map<InodeNumber, std::size_t> numbers;
  // A search passes all folders that have anything in the trash. The files of one name are found without it.
  MENDFS_CO_TRY(const bool needs_search, may_be_folder(subject));
  if (!needs_search) {
    MENDFS_CO_TRY(const std::vector<Trashed> versions, trashed_versions(subject));
    // If none is found, the file may be in a folder that is too old for versions, and only a search finds it.
    if (!versions.empty() || choice.only_counts()) co_return add_candidates(subject, versions, numbers, choice);
  }
  for (TrashSearch search(subject); !search.is_done();) {
    co_await turn_for_long(leading_.loop);
    co_await search.load();
    MENDFS_CO_TRY(const std::vector<Trashed> found, search.next());
    MENDFS_CO_TRY_VOID(add_candidates(subject, found, numbers, choice));
  }
  co_return Result<void>();
}

Task<Result<RestorePlan>> TrashEditor::make_plan(Subject& subject, bool all, std::optional<std::string> to) {
  RestoreChoice choice(kRestoredAtOnceMax);
  MENDFS_CO_TRY_VOID(co_await find_candidates(subject, choice));
  if (choice.count() == 0)
    co_return Error{ErrorCode::NotFound, "the trash has nothing of this path that you may restore"};
  const Result<InodeNumber> own_base = subject.base();
  MENDFS_CO_TRY(const InodeNumber base, to ? folder_to_restore_into(subject, *to) : own_base);
  RestorePlan plan(subject, base, !own_base.ok() || *own_base != base);
  while (!choice.is_done()) {
    co_await turn_for_long(leading_.loop);
    const std::vector<RestoreChoice::Candidate> chosen = choice.next(all);
    for (const RestoreChoice::Candidate& one : chosen) {
      const Result<void> added = plan.add(one);
      // StaleHandle means that the entry's folder has expired meanwhile.
      if (!added.ok() && added.code() != ErrorCode::StaleHandle) co_return added.error();
    }
  }
  for (std::size_t count = 1; !plan.is_checked(); ++count) {
    if (count % page_size(kEntriesInCommand) == 0) co_await turn_for_long(leading_.loop);
    MENDFS_CO_TRY_VOID(plan.check_next_quota());
  }
  co_return plan;
}

/// `directories` has, for each item, the inode of the deleted directory, or 0.
Task<Result<void>> TrashEditor::restore_some(Subject& subject, RestoreTrash command,
                                             std::vector<InodeNumber> directories, Copies& copies, FolderReply& reply) {
  // The entries are read first, since the command removes them.
  std::vector<std::optional<TrashRecord>> entries;
  entries.reserve(command.items.size());
  for (const RestoreTrash::Item& item : command.items) {
    MENDFS_CO_TRY(entries.emplace_back(), subject.names().trash_entry(item.id));
    if (entries.back() && !entries.back()->is_directory)
      MENDFS_CO_TRY_VOID(co_await lowerings_.protect(item.into, entries.back()->inode));
  }
  Command::Body body = std::move(command);
  MENDFS_CO_TRY(const std::string packed, co_await submit_seen(std::move(body)));
  MENDFS_CO_TRY(const RestoreReply restored, unpack<RestoreReply>(packed));
  MENDFS_ASSERT(restored.items.size() == entries.size() && directories.size() == entries.size());
  add_amount(reply.amount, restored.amount);
  for (std::size_t i = 0; i < restored.items.size(); ++i) {
    const RestoreReply::Item& item = restored.items[i];
    const std::optional<TrashRecord>& entry = entries[i];
    if (directories[i] != 0) copies[directories[i]] = item.inode;
    if (item.other_name.empty() || !entry || ++reply.beside_count > kBesideToldMax) continue;
    MENDFS_CO_TRY(const Subject::Folder* const parent, subject.folder(entry->parent));
    reply.beside.push_back({subject.rest_of(*parent, entry->name).substr(0, kBesidePathSizeMax), item.other_name});
  }
  co_return Result<void>();
}

Task<Result<void>> TrashEditor::carry_out(Subject& subject, RestorePlan& plan, FolderReply& reply) {
  Copies copies;
  Ids emptied;
  for (const auto& level : plan.steps()) {
    const std::vector<RestorePlan::Step>& steps = level.second;
    for (std::size_t first = 0; first < steps.size(); first += page_size(kEntriesInCommand)) {
      RestoreTrash command;
      std::vector<InodeNumber> directories;
      for (std::size_t i = first; i < std::min(steps.size(), first + page_size(kEntriesInCommand)); ++i) {
        const RestorePlan::Step& step = steps[i];
        const InodeNumber live = plan.live(step.parent);
        const InodeNumber into = live != 0 ? live : copies[step.parent];
        if (into == 0) continue;  // it has expired meanwhile, after all that was in it
        MENDFS_CO_TRY_VOID(plan.check_again(step, into));
        MENDFS_CO_TRY(command.items.emplace_back(), item_for(subject, step, into));
        directories.push_back(step.directory);
        if (step.directory != 0 && !step.is_live) emptied.push(step.id);
      }
      MENDFS_CO_TRY_VOID(co_await restore_some(subject, std::move(command), std::move(directories), copies, reply));
    }
  }
  MENDFS_CO_TRY_VOID(co_await drop(std::move(emptied)));
  co_return Result<void>();
}

Task<Result<FolderReply>> TrashEditor::plan_restore(Subject& subject, bool all, std::optional<std::string> to) {
  MENDFS_CO_TRY(const RestorePlan plan, co_await make_plan(subject, all, std::move(to)));
  FolderReply reply;
  reply.amount = plan.amount();
  std::size_t size = 0;
  std::size_t count = 0;
  for (const auto& level : plan.steps()) {
    for (const RestorePlan::Step& step : level.second) {
      if (++count % page_size(kEntriesInCommand) == 0) co_await turn_for_long(leading_.loop);
      MENDFS_CO_TRY_VOID(tell_of_step(subject, plan, step, reply, size));
    }
  }
  co_return reply;
}

Task<Result<FolderReply>> TrashEditor::restore(Subject& subject, bool all, std::optional<std::string> to) {
  MENDFS_CO_TRY(RestorePlan plan, co_await make_plan(subject, all, std::move(to)));
  FolderReply reply;
  MENDFS_CO_TRY_VOID(co_await carry_out(subject, plan, reply));
  RestoreChoice rest(0);
  MENDFS_CO_TRY_VOID(co_await find_candidates(subject, rest));
  reply.left = rest.count();
  co_return reply;
}

Task<Result<FolderReply>> TrashEditor::empty(Subject& subject) {
  FolderReply reply;
  Ids ids;
  for (TrashSearch search(subject); !search.is_done();) {
    co_await turn_for_long(leading_.loop);
    co_await search.load();
    MENDFS_CO_TRY(const std::vector<Trashed> found, search.next());
    for (const Trashed& one : found) {
      // Orphans stay: whoever empties the whole trash to make space may not know of them.
      if (one.entry.reason == protocol::TrashReason::Orphaned && subject.path().empty()) continue;
      if (subject.is_admin() || one.inode.uid == subject.user().uid)
        ids.push(one.entry.id);
      else if (!one.entry.is_restored)
        ++reply.left;
    }
  }
  if (ids.empty() && reply.left > 0)
    co_return Error{ErrorCode::AccessDenied, "these files belong to others: only an administrator can purge them"};
  MENDFS_CO_TRY(reply.amount, co_await drop(std::move(ids)));
  co_return reply;
}

Task<Result<void>> TrashEditor::restore_version(Subject& subject, protocol::TrashEntry version, std::string client) {
  MENDFS_CO_TRY(const InodeNumber base, subject.base());
  MENDFS_CO_TRY(const protocol::Attributes folder, subject.names().attributes(base));
  MENDFS_CO_TRY_VOID(subject.check(folder, protocol::kMayWrite | protocol::kMaySearch));
  const std::optional<protocol::Attributes>& present = subject.found();
  if (present && !protocol::may_take_name(subject.user(), folder, *present))
    co_return Error{ErrorCode::AccessDenied, "the file that has this name now belongs to somebody else"};
  RestoreVersion command;
  command.id = version.id;
  if (version.reason == protocol::TrashReason::Snapshot) {
    // A version comes back with its owner and its privileges, so users restore only their own.
    if (!subject.is_admin() && version.uid != subject.user().uid)
      co_return Error{ErrorCode::AccessDenied, "this version belongs to somebody else: copy it from .snap"};
    command.from = version.inode;
    command.name = subject.path().back();
  } else {
    MENDFS_CO_TRY(const std::optional<TrashRecord> entry, subject.names().trash_entry(version.id));
    if (entry && entry->name != subject.path().back()) command.name = subject.path().back();
    if (entry) MENDFS_CO_TRY_VOID(co_await lowerings_.protect(base, entry->inode));
  }
  command.into = base;
  command.by.uid = subject.user().uid;
  command.client = std::move(client);
  Command::Body body = std::move(command);
  MENDFS_CO_TRY_VOID(co_await submit_seen(std::move(body)));
  co_return Result<void>();
}

}  // namespace mendfs::metaserver

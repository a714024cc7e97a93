#include "tests/sim/seeds/undoer.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "env/future.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"

namespace mendfs::sim {
namespace {

constexpr const char* kUndoneTree = "/undo/tree";
constexpr const char* kUndonePaper = "/undo/paper";
constexpr const char* kUndoneNotes = "/undo/notes";
constexpr std::uint32_t kUndoneFileMode = S_IFREG | 0644;
constexpr std::size_t kUndoneSize = 3 * kBlockSizeDefault + 7;
constexpr int kRestoresAtEndMax = 200;
constexpr std::size_t kVersionsOfAName = 10;

/// They differ in their bytes and in their sizes.
std::string notes_number(std::size_t number) {
  std::string notes(kUndoneSize - 1 - number * 37 % kUndoneSize / 2, static_cast<char>('A' + number % 26));
  return notes;
}

/// The network loses calls from the start, and a mount does not repeat these.
Task<Result<void>> set_patiently(client::Filesystem& filesystem, protocol::FolderRequest set) {
  for (;;) {
    const Result<protocol::FolderReply> done = co_await filesystem.ask_folder(set);
    if (done.ok()) co_return Result<void>();
    if (done.code() != ErrorCode::OutcomeUnknown && done.code() != ErrorCode::Unavailable) co_return done.error();
    // This waits until a metaserver leads.
    MENDFS_CO_TRY_VOID(co_await filesystem.ask_folder(folder_request(folder_op::Measure{}, "/")));
  }
}

Task<Result<std::vector<protocol::TrashEntry>>> list_whole_trash(client::Filesystem& filesystem) {
  std::vector<protocol::TrashEntry> all;
  protocol::FolderRequest request = folder_request(folder_op::ListTrash{}, "/");
  do {
    MENDFS_CO_TRY(const protocol::FolderReply page, co_await filesystem.ask_folder(request));
    all.insert(all.end(), page.entries.begin(), page.entries.end());
    request.after = page.next;
  } while (!request.after.empty());
  co_return all;
}

/// A folder is deleted after all that is in it.
bool lies_in(const protocol::TrashEntry& entry, const protocol::TrashEntry& folder) {
  return S_ISDIR(folder.mode) && entry.id < folder.id && entry.path.starts_with(folder.path + "/");
}

}  // namespace

bool is_oldest_of_full_list(InodeNumber inode, std::vector<protocol::TrashEntry> versions) {
  std::erase_if(versions, [](const auto& version) { return version.reason == protocol::TrashReason::Snapshot; });
  return versions.size() == kVersionsOfAName &&
         std::ranges::min_element(versions, {}, &protocol::TrashEntry::id)->inode == inode;
}

Task<Result<void>> Undoer::make_all(client::Filesystem& filesystem) {
  const std::string tree = kUndoneTree;
  MENDFS_CO_TRY_VOID(co_await make_path(filesystem, "/undo", S_IFDIR | 0755));
  for (const char* path : {"", "/deep", "/deep/hollow"}) {
    MENDFS_CO_TRY_VOID(co_await make_path(filesystem, tree + path, S_IFDIR | 0755));
    if (*path != '\0') made_[path] = Made();
  }
  made_["/a"].content.assign(kUndoneSize, 'a');
  made_["/deep/b"].content.assign(kUndoneSize, 'b');
  made_["/symlink"].content = "a";
  for (const char* path : {"/a", "/deep/b", "/deep/empty", "/symlink"}) {
    const std::uint32_t mode = std::string_view(path) == "/symlink" ? S_IFLNK : kUndoneFileMode;
    MENDFS_CO_TRY(const InodeNumber inode, co_await make_path(filesystem, tree + path, mode, made_[path].content));
    made_[path].inode = inode;
  }
  MENDFS_CO_TRY(const protocol::Attributes deep, co_await find_path(filesystem, tree + "/deep"));
  protocol::LinkRequest link;
  link.inode = made_["/a"].inode;
  link.parent = deep.inode;
  link.name = "link";
  MENDFS_CO_TRY_VOID(co_await filesystem.link(std::move(link)));
  made_["/deep/link"] = made_["/a"];
  co_await look(filesystem);

  protocol::FolderRequest set = folder_request(folder_op::Set{{.trash = options_.kept_elsewhere.count()}}, "/");
  MENDFS_CO_TRY_VOID(co_await set_patiently(filesystem, set));
  set = folder_request(folder_op::Set{{.trash = Duration(24h).count()}}, "/undo");
  MENDFS_CO_TRY_VOID(co_await set_patiently(filesystem, set));
  for (const char letter : {'1', '2'}) {
    const std::string content(kUndoneSize, letter);
    MENDFS_CO_TRY(const InodeNumber inode, co_await make_path(filesystem, "/undo/new", kUndoneFileMode, content));
    versions_[inode] = content;
    MENDFS_CO_TRY(const protocol::Attributes paper, co_await filesystem.get_attributes(inode));
    paper_layouts_.push_back(paper.layout);
    MENDFS_CO_TRY_VOID(co_await rename_path(filesystem, "/undo/new", kUndonePaper));
  }
  notes_.push_back({notes_number(0), true});
  MENDFS_CO_TRY_VOID(co_await make_path(filesystem, kUndoneNotes, kUndoneFileMode, notes_.back().content));
  MENDFS_CO_TRY(const protocol::Attributes notes, co_await find_path(filesystem, kUndoneNotes));
  notes_layouts_.push_back(notes.layout);
  // It syncs all of the above, too.
  protocol::FolderSettings quotas;
  quotas.quota_bytes = options_.has_quota ? 4 * kUndoneSize - 1 : 0;
  quotas.quota_files = options_.has_quota ? made_.size() + 2 : 0;
  set = folder_request(folder_op::Set{quotas}, "/undo");
  co_return co_await set_patiently(filesystem, set);
}

Task<void> Undoer::prepare(client::Filesystem& filesystem) {
  const Result<void> made = co_await make_all(filesystem);
  if (!made.ok()) journal_.fail("the folder with a trash cannot be made: " + made.error().message);
}

void Undoer::start() {
  SimProcess& machine = cluster_.new_client();
  is_done_ = false;
  scope_.spawn(work(machine.env(), cluster_.mount_options(machine)));
}

Task<Result<void>> Undoer::restore(client::Filesystem& filesystem, std::string path) {
  protocol::FolderRequest request = folder_request(folder_op::RestoreTrash{.all = true}, std::move(path));
  MENDFS_CO_TRY(const protocol::FolderReply reply, co_await filesystem.ask_folder(std::move(request)));
  restored_count_ += reply.amount.files;
  co_return Result<void>();
}

Task<Result<void>> Undoer::step(client::Filesystem& filesystem, std::uint64_t drawn) {
  const std::string any = kUndoneTree + std::next(made_.begin(), static_cast<long>(drawn / 5 % made_.size()))->first;
  if (drawn % 5 == 0) co_return co_await remove_path(filesystem, kUndoneTree);
  if (drawn % 5 == 1) co_return co_await remove_path(filesystem, any);
  if (drawn % 5 == 2) co_return co_await restore(filesystem, kUndoneTree);
  if (drawn % 5 == 3 || !options_.has_versions) co_return co_await restore(filesystem, any);
  if (drawn / 5 % 2 == 0) {
    notes_.push_back({notes_number(notes_.size())});
    const Result<void> written = co_await overwrite_path(filesystem, kUndoneNotes, notes_.back().content);
    notes_.back().is_whole = written.ok();
    co_return written;
  }
  protocol::FolderRequest request = folder_request(folder_op::RestoreVersion{1}, kUndonePaper);
  const Result<protocol::FolderReply> restored = co_await filesystem.ask_folder(std::move(request));
  has_restored_by_wrong_clock_ = journal_.clock_set_back() > 0s;
  co_return restored.ok() ? Result<void>() : restored.error();
}

Task<void> Undoer::look(client::Filesystem& filesystem) {
  for (auto& entry : made_) {
    if (entry.second.content.size() != kUndoneSize) continue;
    const Time begun = journal_.now();
    const Result<protocol::Attributes> found = co_await find_path(filesystem, kUndoneTree + entry.first);
    if (!found.ok()) continue;
    entry.second.seen = begun;
    entry.second.layout = found->layout;
  }
}

/// Only for a disk that has some of its blocks, and was short of space while it was in the trash.
bool Undoer::may_have_given_way(const std::vector<Layout>& layouts, Time since) const {
  if (journal_.may_migrate(layouts.front())) return journal_.short_disk_at + kFaultFeltFor >= since;
  return journal_.was_holder_short(ranges_of(layouts), since);
}

Task<void> Undoer::work(Env& env, client::Options mount) {
  const std::unique_ptr<client::Filesystem> filesystem = co_await mount_patiently(env, std::move(mount));
  while (!is_stopping_) {
    // Whatever else goes wrong shows in the end.
    const Result<void> done = co_await step(*filesystem, env.random.below(1000));
    if (done.code() == ErrorCode::OverQuota) journal_.fail("a restore does not fit: " + done.error().message);
    co_await look(*filesystem);
    co_await sleep_for(env.loop, std::chrono::milliseconds(env.random.below(1000)));
  }
  co_await filesystem->unmount(env.loop.now() + 5s);
  is_done_ = true;
}

Task<Result<std::string>> Undoer::compare_versions(client::Filesystem& filesystem, bool may_be_gone) {
  MENDFS_CO_TRY(const protocol::Attributes paper, co_await find_path(filesystem, kUndonePaper));
  MENDFS_CO_TRY(const protocol::FolderReply older,
                co_await filesystem.ask_folder(folder_request(folder_op::ListVersions{}, kUndonePaper)));
  std::vector<InodeNumber> inodes(1, paper.inode);
  for (const protocol::TrashEntry& version : older.entries) inodes.push_back(version.inode);
  std::map<InodeNumber, std::string> left = versions_;
  for (const InodeNumber inode : inodes) {
    MENDFS_CO_TRY(const std::string content, co_await content_of_inode(filesystem, inode));
    const auto had = std::ranges::find_if(versions_, [&](const auto& version) { return version.second == content; });
    if (had == versions_.end() || (had->first != inode && versions_.contains(inode)))
      co_return std::string("a version has other bytes than it had");
    // specification/undo.md: versions from snapshots "are sorted among the other versions by their timestamps", and
    // "restoring a version from a snapshot makes a clone".
    if (left.erase(inode) == 0 &&
        !journal_.excuse((may_be_gone || has_restored_by_wrong_clock_) && !versions_.contains(inode),
                         "a version was restored from a snapshot"))
      co_return std::string("a version is there twice, or is another file than it was");
  }
  if (left.empty() || journal_.excuse(may_be_gone, "a file has left the trash for want of space"))
    co_return std::string();
  // Each clone from a snapshot adds a version.
  const auto kept = std::ranges::find_if(versions_, [&](const auto& version) { return !left.contains(version.first); });
  const bool is_crowded_out = kept != versions_.end() && is_oldest_of_full_list(kept->first, older.entries);
  if (journal_.excuse(is_crowded_out, "a version has made way for nine newer ones")) co_return std::string();
  co_return std::string("a version is gone");
}

/// One that has failed may have done nothing, or have left the file short, or with blocks that did not arrive.
bool Undoer::is_left_by(std::size_t overwrite, const std::string& bytes) const {
  const Notes& notes = notes_[overwrite];
  if (notes.is_whole) return bytes == notes.content;
  const std::string letters{notes.content.front(), '\0'};
  const bool is_part = bytes.size() <= notes.content.size() && bytes.find_first_not_of(letters) == std::string::npos;
  return is_part || is_left_by(overwrite - 1, bytes);
}

bool Undoer::may_have(const std::string& path, const std::string& bytes) const {
  if (path == kUndonePaper)
    return std::ranges::any_of(versions_, [&](const auto& version) { return version.second == bytes; });
  // It may have been open for writing.
  if (path == kUndoneNotes)
    return std::ranges::any_of(notes_, [&](const Notes& notes) {
      const std::string letters{notes.content.front(), '\0'};
      return bytes.size() <= notes.content.size() && bytes.find_first_not_of(letters) == std::string::npos;
    });
  const std::string tree = kUndoneTree;
  const auto made = path.starts_with(tree) ? made_.find(path.substr(tree.size())) : made_.end();
  return made == made_.end() || made->second.content == bytes;
}

/// The file has the last ones, and its versions have earlier ones, down to the first.
Task<Result<std::string>> Undoer::compare_notes(client::Filesystem& filesystem, bool may_be_gone) {
  MENDFS_CO_TRY(const protocol::Attributes file, co_await find_path(filesystem, kUndoneNotes));
  MENDFS_CO_TRY(std::string content, co_await content_of_inode(filesystem, file.inode));
  std::size_t last = notes_.size() - 1;
  if (!is_left_by(last, content)) co_return std::string("a file that was overwritten has other bytes");
  MENDFS_CO_TRY(const protocol::FolderReply older,
                co_await filesystem.ask_folder(folder_request(folder_op::ListVersions{}, kUndoneNotes)));
  for (const protocol::TrashEntry& version : older.entries) {
    MENDFS_CO_TRY(content, co_await content_of_inode(filesystem, version.inode));
    do {
      if (last-- == 0) co_return std::string("a truncate has left a version that the file never was");
    } while (!is_left_by(last, content));
  }
  if (content == notes_.front().content || journal_.excuse(may_be_gone, "a file has left the trash for want of space"))
    co_return std::string();
  co_return std::string("what a file had before its first truncate is gone");
}

Task<Result<std::string>> Undoer::compare(client::Filesystem& filesystem) {
  Result<void> restored;
  for (int i = 0; i < kRestoresAtEndMax && restored.ok(); ++i) restored = co_await restore(filesystem, kUndoneTree);
  if (restored.ok()) co_return std::string("restores never end");
  if (restored.code() != ErrorCode::NotFound) co_return restored.error();
  MENDFS_CO_TRY(const protocol::FolderReply sums,
                co_await filesystem.ask_folder(folder_request(folder_op::Measure{}, "/undo")));
  const Result<protocol::Attributes> tree = co_await find_path(filesystem, kUndoneTree);
  std::map<std::string, protocol::Attributes> found;
  if (tree.ok()) {
    MENDFS_CO_TRY(found, co_await list_tree(filesystem, tree->inode));
  }
  // specification/undo.md: "Files that have blocks on a dataserver are purged early only in the three cases below." In
  // each of them, DiskWatch has seen a disk that is short of space.
  const bool was_short = sums.incomplete_until != 0 || may_lack_early_expiries_;
  if (was_short && journal_.short_disk_at < Time(0)) co_return std::string("it has given way, and no disk was short");
  for (const auto& entry : made_) {
    const Made& made = entry.second;
    const auto there = found.extract(entry.first);
    const bool may_be_gone = was_emptied_ || (was_short && made.content.size() == kUndoneSize &&
                                              may_have_given_way(std::vector(1, made.layout), made.seen));
    if (there.empty() && journal_.excuse(may_be_gone, "a file has left the trash for want of space")) continue;
    if (there.empty()) co_return entry.first + " is gone";
    if (made.inode == 0) continue;
    MENDFS_CO_TRY(const std::string content, co_await content_of_inode(filesystem, there.mapped().inode));
    if (there.mapped().inode != made.inode || content != made.content) co_return entry.first + " is not what it was";
  }
  if (!found.empty()) co_return found.begin()->first + " was never made";
  if (options_.has_quota && sums.amount.files + sums.amount.directories >= sums.quota_files) {
    const Result<InodeNumber> more = co_await make_path(filesystem, "/undo/more", S_IFDIR);
    if (more.code() != ErrorCode::OverQuota) co_return std::string("the quota lets one more in");
  }
  // Both have versions in the trash throughout.
  const bool may_lack_notes = was_emptied_ || (was_short && may_have_given_way(notes_layouts_, Time()));
  const bool may_lack_paper = was_emptied_ || (was_short && may_have_given_way(paper_layouts_, Time()));
  MENDFS_CO_TRY(const std::string wrong, co_await compare_notes(filesystem, may_lack_notes));
  if (!wrong.empty()) co_return wrong;
  co_return co_await compare_versions(filesystem, may_lack_paper);
}

Task<void> Undoer::check(client::Filesystem& filesystem) {
  const Result<std::string> wrong = co_await compare(filesystem);
  if (!wrong.ok() || !wrong->empty()) journal_.fail("the trash: " + (wrong.ok() ? *wrong : wrong.error().message));
}

Task<void> Undoer::check_expiry(Loop& loop, client::Filesystem& filesystem, Time deadline) {
  if (options_.kept_elsewhere > kSettlesWithin) co_return;
  // specification/undo.md: "If the clock was set back between the deletion of a folder's files and the deletion of the
  // folder itself, the empty folder stays in the trash longer by that amount. So do the deleted folders above it."
  const auto is_prolonged = [this](const protocol::TrashEntry& entry) {
    const Duration longer = Duration(entry.until - entry.time) - options_.kept_elsewhere;
    return S_ISDIR(entry.mode) && longer > 0s && longer <= journal_.clock_set_back();
  };
  // A folder is excused only by what is still in it at the deadline, which may be on any page.
  std::optional<std::vector<protocol::TrashEntry>> left;
  const auto is_due = [&](const protocol::TrashEntry& entry) {
    const auto keeps_it = [&](const protocol::TrashEntry& one) { return is_prolonged(one) && lies_in(one, entry); };
    return !entry.path.starts_with("/undo") &&
           !journal_.excuse(is_prolonged(entry), "a folder stays longer in the trash after the clock was set back") &&
           !journal_.excuse(left && std::ranges::any_of(*left, keeps_it),
                            "a folder stays in the trash for one in it that stays longer");
  };
  protocol::FolderRequest request = folder_request(folder_op::ListTrash{}, "/");
  while (journal_.failure.empty()) {
    const Result<protocol::FolderReply> page = co_await filesystem.ask_folder(request);
    if (!page.ok()) co_return journal_.fail("the trash cannot be listed: " + page.error().message);
    const auto due = std::ranges::find_if(page->entries, is_due);
    if (due == page->entries.end()) {
      if (page->next.empty()) co_return;
      request.after = page->next;
    } else if (loop.now() < deadline) {
      co_await sleep_for(loop, 1s);
    } else if (!left) {
      Result<std::vector<protocol::TrashEntry>> all = co_await list_whole_trash(filesystem);
      if (!all.ok()) co_return journal_.fail("the trash cannot be listed: " + all.error().message);
      left = std::move(*all);
    } else {
      journal_.fail(due->path + " stays in the trash, although its time is over");
    }
  }
}

Task<void> Undoer::empty_trash(client::Filesystem& filesystem) {
  was_emptied_ = true;
  const Result<protocol::FolderReply> emptied =
      co_await filesystem.ask_folder(folder_request(folder_op::EmptyTrash{}, "/"));
  if (!emptied.ok()) journal_.fail("the trash cannot be emptied: " + emptied.error().message);
}

Task<void> Undoer::clear(client::Filesystem& filesystem) {
  const Result<void> removed = co_await remove_path(filesystem, "/undo");
  if (!removed.ok()) journal_.fail("a folder with a quota cannot be deleted: " + removed.error().message);
  co_await empty_trash(filesystem);
}

}  // namespace mendfs::sim

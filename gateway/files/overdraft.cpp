#include "gateway/files/overdraft.h"

#include <fmt/core.h>

#include <charconv>
#include <chrono>

namespace mendfs::gateway {
namespace {

/// Each overdraft has an extended attribute of its own, which holds the wall time in nanoseconds. A wrong clock can
/// only shorten a wait.
constexpr const char* kNotePrefix = "user.mendfs.overdraft.";
constexpr Duration kNoteEvery = std::chrono::seconds(5);
constexpr Duration kNoteGoodFor = std::chrono::seconds(30);
constexpr Duration kOverdraftPause = std::chrono::milliseconds(250);
/// Most clients wait 30 s or longer for an answer.
constexpr Duration kOverdraftWaitMax = std::chrono::seconds(25);

/// Also removes the notes that have lapsed.
Task<bool> has_fresh_note(Tree* tree, InodeNumber folder) {
  client::Filesystem& filesystem = tree->filesystem();
  const Result<std::vector<std::string>> names = co_await tree->in_time(filesystem.list_xattrs(folder));
  if (!names) co_return false;
  for (const std::string& name : *names) {
    if (!name.starts_with(kNotePrefix)) continue;
    const Result<std::string> note = co_await tree->in_time(filesystem.get_xattr(folder, name));
    if (!note) continue;
    WallTime written = 0;
    (void)std::from_chars(note->data(), note->data() + note->size(), written);
    const WallTime now = tree->loop().wall_now();
    if (written > now - kNoteGoodFor.count() && written < now + kNoteGoodFor.count()) co_return true;
    (void)co_await tree->in_time(filesystem.remove_xattr(folder, name));
  }
  co_return false;
}

}  // namespace

Overdraft::Overdraft(Tree& tree, std::vector<ByteQuota> quotas)
    : tree_(tree),
      quotas_(std::move(quotas)),
      note_name_(fmt::format("{}{:016x}", kNotePrefix, tree.random().next())) {}

Task<Result<void>> Overdraft::begin() {
  for (const ByteQuota& quota : quotas_) {
    // Otherwise a user who keeps each joined file from being deleted could store without a limit.
    if (quota.used / 2 > quota.limit)
      co_return Error{ErrorCode::OverQuota, "the quota of a folder is far exceeded; delete files, or have it raised"};
    (void)co_await has_fresh_note(&tree_, quota.inode);
  }
  co_await write_notes();
  scope_.spawn(keep_notes_fresh());
  co_return Result<void>{};
}

Task<void> Overdraft::end() {
  scope_.cancel_all();
  for (const ByteQuota& quota : quotas_)
    (void)co_await tree_.in_time(tree_.filesystem().remove_xattr(quota.inode, note_name_));
}

/// A folder may have no room for another attribute. That must not stop an upload.
Task<void> Overdraft::write_notes() {
  for (const ByteQuota& quota : quotas_)
    (void)co_await tree_.set_xattr(quota.inode, note_name_, std::to_string(tree_.loop().wall_now()));
}

Task<void> Overdraft::keep_notes_fresh() {
  while (true) {
    co_await sleep_for(tree_.loop(), kNoteEvery);
    co_await write_notes();
  }
}

Task<Result<bool>> pause_for_overdraft(Tree& tree, Path folder, std::uint64_t bytes, Time begun) {
  MENDFS_CO_TRY(const std::vector<ByteQuota> quotas, co_await quotas_of(tree, std::move(folder)));
  bool has_overdraft = false;
  for (const ByteQuota& quota : quotas) {
    const bool is_noted = co_await has_fresh_note(&tree, quota.inode);
    if (bytes > (is_noted ? quota.limit : quota.room())) co_return false;
    has_overdraft = has_overdraft || is_noted;
  }
  if (!has_overdraft) co_return false;
  if (tree.loop().now() - begun > kOverdraftWaitMax)
    co_return Error{ErrorCode::Unavailable,
                    "the quota is full while the parts of another upload are joined; try again"};
  co_await sleep_for(tree.loop(), kOverdraftPause);
  co_return true;
}

Task<Result<void>> make_directories_despite_overdrafts(Tree& tree, Path path, std::string mark) {
  const auto make = [&] { return tree.make_directories(path, mark); };
  co_return co_await despite_overdrafts(tree, &path, 0, make);
}

}  // namespace mendfs::gateway

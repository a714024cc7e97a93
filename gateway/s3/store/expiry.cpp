#include "gateway/s3/store/expiry.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <sstream>
#include <utility>

#include "gateway/s3/store/buckets.h"
#include "gateway/s3/store/multipart.h"
#include "gateway/s3/store/side_by_side.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::chrono::nanoseconds kUploadIdleMax = std::chrono::days(7);
constexpr Duration kExpireEvery = std::chrono::hours(1);
/// This extended attribute holds the folder's mtime in nanoseconds, and the seconds for which gateways have seen it.
constexpr const char* kIdleName = "user.mendfs.idle";

Duration idle_time_in(const std::string& text, WallTime mtime) {
  WallTime seen = 0;
  std::uint32_t seconds = 0;
  std::istringstream(text) >> seen >> seconds;
  return std::chrono::seconds(seen == mtime ? seconds : 0);
}

enum class Expired { File, Folder };

Task<Result<void>> remove_for_good(Tree* tree, InodeNumber parent, std::string name, Expired kind) {
  protocol::RemoveRequest request;
  request.parent = parent;
  request.name = std::move(name);
  request.directory = kind == Expired::Folder;
  request.is_final = true;
  return tree->in_time(tree->filesystem().remove(std::move(request)));
}

/// Users can give any folder the name of an upload, at any moment, but not its record. So this goes by the inode, and
/// without a record it takes only what an interrupted abort leaves.
Task<Result<void>> remove_expired_parts(Tree* tree, protocol::Attributes folder) {
  Records records(*tree);
  MENDFS_CO_TRY(const Record record, co_await records.of(folder));
  const bool is_upload = !record.key.empty();
  // The only user who may enter it may have been removed.
  if (!is_upload || (folder.mode & 077) != 0)
    MENDFS_CO_TRY_VOID(co_await tree->check(folder, kMayRead | kMayWrite | kMaySearch));
  for (std::uint64_t cookie = 0;;) {
    MENDFS_CO_TRY(const protocol::ReadDirectoryReply page, co_await tree->in_time(tree->filesystem().read_directory(
                                                               folder.inode, cookie, protocol::kDirectoryPageMax)));
    std::vector<Task<Result<void>>> removals;
    for (const protocol::Dentry& entry : page.entries) {
      cookie = entry.cookie;
      const bool belongs = is_upload || is_part_name(entry.name) || is_draft_name(entry.name);
      if (belongs && may_take_name(tree->user(), folder, entry.attributes))
        removals.push_back(remove_for_good(tree, folder.inode, entry.name, Expired::File));
    }
    // What stays makes the removal of the folder fail.
    (void)co_await side_by_side(tree->loop(), std::move(removals));
    if (page.end || page.entries.empty()) co_return Result<void>{};
  }
}

Task<Result<void>> remove_expired(Tree* tree, InodeNumber bucket, const protocol::Dentry* folder) {
  MENDFS_CO_TRY_VOID(co_await remove_expired_parts(tree, folder->attributes));
  MENDFS_CO_TRY(const protocol::Attributes above,
                co_await tree->in_time(tree->filesystem().lookup(bucket, kUploadsFolder)));
  MENDFS_CO_TRY_VOID(co_await remove_for_good(tree, above.inode, folder->name, Expired::Folder));
  (void)co_await remove_for_good(tree, bucket, kUploadsFolder, Expired::Folder);
  co_return Result<void>{};
}

}  // namespace

Expiry::Expiry(JobRunner& jobs, Tree& tree, Accounts& accounts, Logger& log)
    : tree_(tree),
      accounts_(accounts),
      log_(log),
      job_(jobs, {.name = "expired-uploads", .every = kExpireEvery, .is_started_by_owner = true},
           [this] { return step(); }) {}

Task<Result<Progress>> Expiry::step() {
  MENDFS_CO_TRY(const std::vector<Account> accounts, co_await accounts_.all());
  Progress progress;
  for (const Account& account : accounts) co_await sweep(account, &progress);
  last_round_ = std::exchange(this_round_, {});
  co_return progress;
}

/// What cannot be read or removed now is tried again the next time.
Task<void> Expiry::sweep(Account account, Progress* progress) {
  Tree home(tree_, account.user, account.home);
  const Result<std::vector<protocol::Dentry>> buckets = co_await list_buckets(home);
  if (buckets.code() == ErrorCode::Unavailable) progress->wait_for("the filesystem is unavailable");
  if (!buckets) co_return;
  for (const protocol::Dentry& bucket : *buckets) {
    const Result<std::vector<protocol::Dentry>> folders = co_await upload_folders(home, bucket.name);
    if (!folders) continue;
    for (const protocol::Dentry& folder : *folders) {
      const Duration idle = co_await count_idle_time(folder.attributes);
      if (idle < kUploadIdleMax) continue;
      if (folder.attributes.mtime > tree_.loop().wall_now() - kUploadIdleMax.count()) continue;
      const Result<void> removed = co_await remove_expired(&home, bucket.attributes.inode, &folder);
      if (removed)
        log_.info("an unfinished upload has expired user={} bucket={} upload={}", account.name, bucket.name,
                  folder.name);
      else
        progress->wait_for(fmt::format("an expired upload cannot be removed: {}", to_string(removed.code())));
    }
  }
}

/// Each gateway adds to the count that it saw last, so several do not count twice.
Task<Duration> Expiry::count_idle_time(protocol::Attributes folder) {
  const Result<std::string> text = co_await tree_.in_time(tree_.filesystem().get_xattr(folder.inode, kIdleName));
  const Duration stored = text ? idle_time_in(*text, folder.mtime) : Duration();
  Idle idle{folder.mtime, stored, tree_.loop().now()};
  if (const auto last = last_round_.find(folder.inode); last != last_round_.end() && last->second.mtime == idle.mtime)
    idle.length = std::max(stored, last->second.length + (idle.at - last->second.at));
  this_round_[folder.inode] = idle;
  if (idle.length == stored) co_return stored;
  std::string note = fmt::format("{} {}", idle.mtime, std::chrono::floor<std::chrono::seconds>(idle.length).count());
  // If the count cannot be stored, as on a full disk, this gateway still has it in memory.
  (void)co_await tree_.set_xattr(folder.inode, kIdleName, std::move(note));
  co_return idle.length;
}

}  // namespace mendfs::gateway::s3

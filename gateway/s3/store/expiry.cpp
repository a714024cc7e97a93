#include "gateway/s3/store/expiry.h"

#include <chrono>

#include "gateway/s3/store/buckets.h"
#include "gateway/s3/store/multipart.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::chrono::nanoseconds kUploadIdleMax = std::chrono::days(7);
constexpr Duration kExpireEvery = std::chrono::hours(1);
constexpr Duration kAskForUsersAgain = std::chrono::seconds(5);

}  // namespace

Task<void> Expiry::run() {
  while (true) {
    const Result<std::vector<Account>> accounts = co_await accounts_.all();
    for (std::size_t i = 0; accounts && i < accounts->size(); ++i) co_await sweep((*accounts)[i]);
    const Duration pause = accounts ? kExpireEvery : kAskForUsersAgain;
    co_await sleep_for(tree_.loop(), pause);
  }
}

/// What cannot be read or removed now is tried again the next time.
Task<void> Expiry::sweep(Account account) {
  Tree home(tree_, account.user, account.home);
  const Result<std::vector<protocol::Dentry>> buckets = co_await list_buckets(home);
  if (!buckets) co_return;
  for (const protocol::Dentry& bucket : *buckets) {
    const Result<std::vector<protocol::Dentry>> folders = co_await upload_folders(home, bucket.name);
    if (!folders) continue;
    for (const protocol::Dentry& folder : *folders) {
      if (folder.attributes.mtime > tree_.loop().wall_now() - kUploadIdleMax.count()) continue;
      const Result<void> removed = co_await remove_upload_folder(home, folder_of_upload(bucket.name, folder.name));
      if (removed)
        log_.info("an unfinished upload has expired user={} bucket={} upload={}", account.name, bucket.name,
                  folder.name);
    }
  }
}

}  // namespace mendfs::gateway::s3

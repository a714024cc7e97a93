#include "gateway/s3/store/sorted_folders.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "gateway/files/beside_loop.h"
#include "gateway/files/upload.h"
#include "gateway/s3/wire/hasher.h"
#include "gateway/s3/wire/keys.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kSortedBytesMax = 128u << 20;
constexpr std::size_t kPausesMax = 4096;
constexpr Duration kPauseMax = std::chrono::minutes(5);

}  // namespace

void SortedFolders::pause(const std::string& place, Moment begun) {
  const Time time = tree_.loop().now();
  if (pauses_.size() >= kPausesMax) pauses_.clear();
  Pause& pause = pauses_[hash_of(Algorithm::Sha256, place)];
  pause = {std::max(pause.begun, begun), time + kPauseMax};
}

SortedFolders::Moment SortedFolders::resume(const std::string& place) {
  const auto found = pauses_.find(hash_of(Algorithm::Sha256, place));
  return found != pauses_.end() && tree_.loop().now() < found->second.end ? found->second.begun : now();
}

Task<Result<std::shared_ptr<const SortedFolders::Names>>> SortedFolders::names_of(protocol::Attributes folder,
                                                                                  Moment begun) {
  const NameLocks::Name whole(folder.inode, "");
  const NameLocks::Lock turn = co_await reading_.lock(whole);
  if (const auto found = kept_.find(folder.inode); found != kept_.end()) {
    Kept& kept = *found->second;
    const bool is_unchanged = kept.content_change == folder.content_change;
    if (is_unchanged) kept.as_of = std::max(kept.as_of, begun);
    if (is_unchanged || (kept.as_of >= begun && kept.names->size() > protocol::kDirectoryPageMax)) {
      by_use_.splice(by_use_.begin(), by_use_, found->second);
      co_return kept.names;
    }
  }
  Kept kept;
  kept.inode = folder.inode;
  kept.content_change = folder.content_change;
  kept.as_of = now();
  MENDFS_CO_TRY(kept.names, co_await read(folder.inode));
  keep(kept);
  co_return kept.names;
}

Task<Result<std::shared_ptr<SortedFolders::Names>>> SortedFolders::read(InodeNumber folder) {
  auto names = std::make_shared<Names>();
  std::uint64_t cookie = 0;
  for (bool has_more = true; has_more;) {
    MENDFS_CO_TRY(const protocol::ReadDirectoryReply page, co_await tree_.in_time(tree_.filesystem().read_directory(
                                                               folder, cookie, protocol::kDirectoryPageMax)));
    has_more = !page.end && !page.entries.empty();
    for (const protocol::Dentry& entry : page.entries) {
      cookie = entry.cookie;
      if (is_draft_name(entry.name) || entry.name == kUploadsFolder) continue;
      if (S_ISREG(entry.attributes.mode))
        names->push_back(as_key(entry.name));
      else if (S_ISDIR(entry.attributes.mode))
        names->push_back(as_key(entry.name) + "/");
    }
  }
  std::function<Unit()> sort = [names] {
    std::sort(names->begin(), names->end());
    names->shrink_to_fit();
    return Unit();
  };
  if (names->size() <= protocol::kDirectoryPageMax)
    sort();
  else
    (void)co_await beside_loop(tree_.loop(), threads_, std::move(sort));
  co_return names;
}

void SortedFolders::keep(Kept kept) {
  forget(kept.inode);
  kept.cost = 256;
  for (const std::string& name : *kept.names) kept.cost += sizeof(std::string) + name.size();
  cost_ += kept.cost;
  // Small ones go first: a listing must not drive out the large folder that it is in the middle of. One large folder
  // may take more than all the room.
  for (auto old = by_use_.end(); cost_ > kSortedBytesMax && old != by_use_.begin();) {
    const auto candidate = std::prev(old);
    if (candidate->names->size() <= protocol::kDirectoryPageMax)
      forget(candidate->inode);
    else
      old = candidate;
  }
  while (cost_ > kSortedBytesMax && by_use_.size() > 1) forget(by_use_.back().inode);
  by_use_.push_front(std::move(kept));
  kept_[by_use_.front().inode] = by_use_.begin();
}

void SortedFolders::forget(InodeNumber folder) {
  const auto found = kept_.find(folder);
  if (found == kept_.end()) return;
  cost_ -= found->second->cost;
  by_use_.erase(found->second);
  kept_.erase(found);
}

}  // namespace mendfs::gateway::s3

#include "gateway/s3/store/trashed_keys.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/keys.h"

namespace mendfs::gateway::s3 {
namespace {

/// This limits the memory of one listing, and also that of all paused listings together.
constexpr std::size_t kTrashedKeysCostMax = 128u << 20;
constexpr std::size_t kTrashedKeyOverhead = 80;
constexpr std::size_t kTrashPausesMax = 64;
constexpr Duration kTrashPauseMax = std::chrono::minutes(5);

std::string place_in_trash(const Tree& tree, bool is_admin, const ListQuery& query) {
  return fmt::format("{}&{}&{}&{}&{}&{}&{}", tree.user().uid, is_admin, encode_percent(to_string(tree.home())),
                     query.bucket, encode_percent(query.prefix), encode_percent(query.delimiter), query.after);
}

/// `folder` is the key of the folder whose trash was listed.
void add_trashed_key(TrashedKeys::Found& found, const ListQuery& query, const std::string& folder,
                     const protocol::TrashEntry& entry) {
  if (!S_ISREG(entry.mode) || entry.path.empty()) return;
  const std::string key = folder + as_key(std::string_view(entry.path).substr(1));
  if (!key.starts_with(query.prefix) || !key_of(query.bucket, key)) return;
  std::string shown = common_prefix(key, query.prefix, query.delimiter).value_or(key);
  const std::size_t cost = shown.size() + kTrashedKeyOverhead;
  if (shown >= query.after && found.keys.insert(std::move(shown)).second) found.cost += cost;
}

}  // namespace

Task<Result<TrashedKeys::Shared>> TrashedKeys::of(Tree& tree, bool is_admin, ListQuery query) {
  std::erase_if(pauses_, [now = tree.loop().now()](const Pause& pause) { return pause.end <= now; });
  const auto paused = std::ranges::find(pauses_, place_in_trash(tree, is_admin, query), &Pause::place);
  if (paused != pauses_.end()) {
    Shared kept = std::move(paused->found);
    pauses_.erase(paused);
    co_return kept;
  }
  const auto found = std::make_shared<Found>();
  const std::string folder = query.prefix.substr(0, query.prefix.rfind('/') + 1);
  Path path(1, query.bucket);
  if (!folder.empty()) {
    Result<Key> named = key_of(query.bucket, folder);
    if (!named) co_return Shared(found);
    path = std::move(named->path);
  }
  protocol::FolderRequest request;
  request.operation = protocol::folder_op::ListTrash();
  request.is_admin = is_admin;
  do {
    Result<protocol::FolderReply> answer = co_await tree.ask(path, request);
    if (answer.code() == ErrorCode::ReadOnly) break;  // a snapshot has no trash
    MENDFS_CO_TRY(protocol::FolderReply page, std::move(answer));
    found->has_trash = page.trash > 0;
    for (const protocol::TrashEntry& entry : page.entries) add_trashed_key(*found, query, folder, entry);
    if (found->cost > kTrashedKeysCostMax)
      co_return fault(kInvalidRequest, "too many keys with this prefix are in the trash: name a longer prefix");
    request.after = std::move(page.next);
  } while (!request.after.empty());
  co_return Shared(found);
}

void TrashedKeys::pause(Tree& tree, bool is_admin, const ListQuery& next, Shared found) {
  const std::string place = place_in_trash(tree, is_admin, next);
  std::erase_if(pauses_, [&](const Pause& pause) { return pause.place == place; });
  pauses_.push_back({place, std::move(found), tree.loop().now() + kTrashPauseMax});
  std::size_t cost = 0;
  for (const Pause& pause : pauses_) cost += pause.found->cost;
  for (; cost > kTrashedKeysCostMax || pauses_.size() > kTrashPausesMax; pauses_.pop_front())
    cost -= pauses_.front().found->cost;
}

}  // namespace mendfs::gateway::s3

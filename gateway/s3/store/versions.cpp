#include "gateway/s3/store/versions.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "env/future.h"
#include "gateway/s3/wire/fault.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kHistoriesAtOnce = 64;

/// No file has the inode 0, so this is never the ID of a version.
std::string delete_marker_id(const protocol::TrashEntry& newest) { return fmt::format("0-{:x}", newest.id); }

using FileState = std::tuple<std::uint64_t, std::uint64_t, std::int64_t>;
FileState state_of(const protocol::Attributes& file) { return {file.content_change, file.size, file.mtime}; }

Error no_such_version() { return fault(kNoSuchVersion, "the key has no such version: it may have left the trash"); }

/// Merges live and trashed keys in order. The first `query.count_max` are those of the page.
std::vector<Listed> merged_keys(const ListPage& live, const std::set<std::string>& trashed, const ListQuery& query) {
  std::map<std::string, Listed> all;
  for (auto key = trashed.upper_bound(query.after); key != trashed.end() && all.size() <= query.count_max; ++key) {
    // A trashed key behind the page of live keys has to wait for a later page, since it may have a live file too.
    if (live.is_truncated && *key > live.entries.back().key) break;
    Listed& listed = all[*key];
    listed.key = *key;
    listed.is_prefix = common_prefix(*key, query.prefix, query.delimiter).has_value();
  }
  for (const Listed& listed : live.entries) all[listed.key] = listed;
  std::vector<Listed> keys;
  keys.reserve(all.size());
  for (auto& [key, listed] : all) keys.push_back(std::move(listed));
  return keys;
}

}  // namespace

Task<Result<std::optional<protocol::Attributes>>> KeyVersions::find_current(Key key) {
  Result<protocol::Attributes> found = co_await tree_.find(std::move(key.path));
  if (!found && !is_gone(found.code())) co_return found.error();
  std::optional<protocol::Attributes> file;
  if (found && !key.is_folder && S_ISREG(found->mode)) file = std::move(*found);
  co_return file;
}

/// Returns the key's old versions, the newest first.
Task<Result<std::vector<KeyVersions::Old>>> KeyVersions::find_old(Key key) {
  std::vector<Old> found;
  if (key.is_folder) co_return found;
  Result<std::vector<protocol::TrashEntry>> entries = co_await tree_.versions(std::move(key.path), is_admin_);
  const ErrorCode code = entries.code();
  const bool is_in_snapshot = code == ErrorCode::ReadOnly;
  if (is_gone(code) || code == ErrorCode::IsDirectory || code == ErrorCode::NameTooLong || is_in_snapshot)
    co_return found;
  if (!entries) co_return entries.error();
  for (protocol::TrashEntry& entry : *entries) {
    if (!S_ISREG(entry.mode)) continue;
    Result<protocol::Attributes> file = co_await tree_.in_time(tree_.filesystem().get_attributes(entry.inode));
    if (!file && !is_gone(file.code())) co_return file.error();
    if (file) found.push_back({std::move(entry), std::move(*file)});
  }
  co_return found;
}

Task<Result<Object>> KeyVersions::open(Key key, std::optional<std::string> id) {
  if (id.value_or(kCurrentVersion) == kCurrentVersion) co_return co_await objects_.open(std::move(key));
  MENDFS_CO_TRY(const std::optional<protocol::Attributes> current, co_await find_current(key));
  if (current && content_of(*current) == id) {
    Result<Object> object = co_await objects_.open(key);
    // If the key has lost this file meanwhile, the version is looked for among the old ones.
    if (object ? content_of(object->attributes) == id : !failed_with(object, kNoSuchKey)) co_return object;
  }
  MENDFS_CO_TRY(const std::vector<Old> all, co_await find_old(std::move(key)));
  if (!all.empty() && delete_marker_id(all.front().entry) == id)
    co_return fault(kMethodNotAllowed, "this version is a delete marker");
  const auto old = std::ranges::find_if(all, [&](const Old& one) { return content_of(one.attributes) == id; });
  if (old == all.end()) co_return no_such_version();
  Result<OpenFile> file = co_await tree_.open_version(old->entry);
  if (!file && !is_gone(file.code())) co_return file.error();
  if (!file || content_of(file->attributes) != id) co_return no_such_version();
  MENDFS_CO_TRY(Object object, co_await objects_.of_file(std::move(*file)));
  object.is_old = true;
  co_return object;
}

Task<Result<void>> KeyVersions::remove(Key key, std::optional<std::string> id, Condition condition) {
  if (id.value_or(kCurrentVersion) != kCurrentVersion) {
    const Result<Object> object = co_await open(key, std::move(id));
    if (failed_with(object, kNoSuchVersion)) co_return Result<void>{};
    if (object ? object->is_old : failed_with(object, kMethodNotAllowed))
      co_return fault(kAccessDenied,
                      "old versions and delete markers stay until the trash expires; to restore a version, copy it");
    if (!object) co_return object.error();
    if (!condition.if_match) condition.if_match = object->record.quoted_etag();
  }
  co_return co_await objects_.remove(std::move(key), std::move(condition));
}

KeyVersions::History KeyVersions::history_of(std::string bucket, Listed latest, bool has_trash) {
  std::vector<Version> history;
  std::vector<Old> all;
  if (Result<Key> key = key_of(bucket, latest.key); key && !latest.is_prefix) {
    MENDFS_CO_TRY(all, co_await find_old(std::move(*key)));
  }
  const bool is_deleted = !latest.is_prefix && latest.version_id.empty();
  if (is_deleted && all.empty()) co_return history;
  if (is_deleted) {
    latest.version_id = delete_marker_id(all.front().entry);
    latest.mtime = all.front().entry.time;
  }
  if (latest.is_prefix || latest.key.ends_with('/') || (all.empty() && !has_trash)) latest.version_id = kCurrentVersion;
  history.push_back({latest, true, is_deleted});
  // By hard links, one file can have had the name several times.
  std::set<std::string> ids;
  ids.insert(latest.version_id);
  // Many snapshots, and the trash, can have the same bytes under numbers of their own.
  std::set<FileState> states;
  for (const Old& old : all)
    if (old.entry.snapshot.empty()) states.insert(state_of(old.attributes));
  for (Old& old : all) {
    if (!old.entry.snapshot.empty() && !states.insert(state_of(old.attributes)).second) continue;
    if (!ids.insert(content_of(old.attributes)).second) continue;
    Result<Listed> listed = co_await describe_object(tree_, records_, latest.key, std::move(old.attributes));
    if (!listed && !is_gone(listed.code())) co_return listed.error();
    if (listed) history.push_back({std::move(*listed), false, false});
  }
  co_return history;
}

/// Returns the versions that follow `id`. If that one is gone, it returns all old ones: a client may see some twice,
/// but misses none.
KeyVersions::History KeyVersions::history_behind(std::string bucket, std::string key, std::string id) {
  Result<Key> named = key_of(bucket, key);
  if (!named) co_return std::vector<Version>();
  MENDFS_CO_TRY(const std::optional<protocol::Attributes> current, co_await find_current(std::move(*named)));
  Listed latest;
  latest.key = std::move(key);
  if (current) latest.version_id = content_of(*current);
  MENDFS_CO_TRY(std::vector<Version> history, co_await history_of(std::move(bucket), std::move(latest), true));
  auto last = std::ranges::find_if(history, [&](const Version& one) { return one.listed.version_id == id; });
  if (last == history.end()) last = history.begin();
  if (last != history.end()) history.erase(history.begin(), last + 1);
  co_return history;
}

Task<Result<VersionPage>> KeyVersions::list(SortedFolders& folders, TrashedKeys& trashed, ListQuery query,
                                            std::string after_id) {
  VersionPage page;
  if (query.count_max == 0) co_return page;
  MENDFS_CO_TRY(TrashedKeys::Shared found, co_await trashed.of(tree_, is_admin_, query));
  const bool is_a_key =
      query.after.starts_with(query.prefix) && !common_prefix(query.after, query.prefix, query.delimiter);
  if (is_a_key && !after_id.empty()) {
    MENDFS_CO_TRY(page.entries, co_await history_behind(query.bucket, query.after, std::move(after_id)));
  }
  // Keys of the trash may have expired since it was read, and a page without entries could name no next one.
  do {
    MENDFS_CO_TRY(const ListPage live, co_await list_page(tree_, folders, records_, query));
    page.is_truncated = live.is_truncated;
    const std::vector<Listed> keys = merged_keys(live, found->keys, query);
    const std::size_t count = std::min<std::size_t>(keys.size(), query.count_max);
    std::size_t next = 0;
    while (next < count && page.entries.size() < query.count_max) {
      std::vector<History> questions;
      for (; next < count && questions.size() < kHistoriesAtOnce; ++next)
        questions.push_back(history_of(query.bucket, keys[next], found->has_trash));
      std::vector<Result<std::vector<Version>>> answers = co_await all_of(tree_.loop(), std::move(questions));
      for (Result<std::vector<Version>>& answer : answers) {
        MENDFS_CO_TRY(std::vector<Version> history, std::move(answer));
        std::ranges::move(history, std::back_inserter(page.entries));
      }
      query.after = keys[next - 1].key;
    }
    page.is_truncated = page.is_truncated || next < keys.size() || page.entries.size() > query.count_max;
  } while (page.is_truncated && page.entries.empty());
  if (!page.is_truncated) co_return page;
  page.entries.resize(std::min<std::size_t>(page.entries.size(), query.count_max));
  query.after = page.entries.back().listed.key;
  trashed.pause(tree_, is_admin_, query, std::move(found));
  co_return page;
}

}  // namespace mendfs::gateway::s3

#include "dataserver/service/renewal.h"

#include <algorithm>
#include <string>
#include <vector>

#include "dataserver/service/adoption.h"
#include "dataserver/store/format/store_folder.h"
#include "dataserver/store/store_parts.h"

namespace mendfs::dataserver {
namespace {

Task<Result<void>> empty_folder(Disk* disk, const char* folder) {
  const Result<std::vector<DirectoryEntry>> files = disk->list(folder);
  if (files.code() == ErrorCode::NotFound) co_return Result<void>();
  if (!files.ok()) co_return files.error();
  for (const DirectoryEntry& file : *files) {
    const std::string name = std::string(folder) + "/" + file.name;
    Result<void> removed = co_await disk->remove(name);
    if (!removed.ok() && removed.code() != ErrorCode::NotFound) co_return removed;
  }
  co_return co_await disk->sync_directory(folder);
}

/// They may have names that no other copy has. And the new store may join another filesystem.
Task<Result<void>> put_rescue_copies_aside(Env& env) {
  const std::string aside = "metadata.before";
  Result<std::vector<DirectoryEntry>> files = env.disk.list("metadata");
  if (!files.ok() && files.code() != ErrorCode::NotFound) co_return files.error();
  if (!files.ok() || files->empty()) co_return Result<void>();
  MENDFS_CO_TRY_VOID(env.disk.make_directory(aside));
  MENDFS_CO_TRY_VOID(co_await env.disk.sync_directory(""));
  // Each log goes before its export, since a start deletes a log that is alone.
  std::ranges::reverse(*files);
  for (const DirectoryEntry& file : *files) {
    MENDFS_CO_TRY_VOID(env.disk.rename("metadata/" + file.name, aside + "/" + file.name));
    MENDFS_CO_TRY_VOID(co_await env.disk.sync_directory(aside));
    MENDFS_CO_TRY_VOID(co_await env.disk.sync_directory("metadata"));
  }
  env.log.warn("metadata backups with the users' secret keys are kept: delete them if no files are missing folder={}",
               aside);
  co_return Result<void>();
}

}  // namespace

bool is_to_be_renewed(Disk& disk, const store::Superblock& superblock) {
  if (!has_left(superblock) || !superblock.ranges.empty()) return false;
  const Result<std::vector<DirectoryEntry>> entries = disk.list("");
  const std::string wish = store::renewal_name(superblock.generation);
  return entries.ok() && std::ranges::contains(*entries, wish, &DirectoryEntry::name);
}

Task<Result<void>> empty_store(Env& env, Generation generation) {
  MENDFS_CO_TRY_VOID(env.kv.destroy(store::kIndexName));
  MENDFS_CO_TRY_VOID(co_await empty_folder(&env.disk, "segments"));
  MENDFS_CO_TRY_VOID(co_await put_rescue_copies_aside(env));
  std::vector<std::string> names{"inventory", "scrub", "events", "superblock.2", "superblock.1"};
  names.push_back(store::renewal_name(generation));
  for (const std::string& name : names) {
    Result<void> removed = env.disk.remove_now(name);
    if (!removed.ok() && removed.code() != ErrorCode::NotFound) co_return removed;
    MENDFS_CO_TRY_VOID(co_await env.disk.sync_directory(""));
  }
  co_return Result<void>();
}

}  // namespace mendfs::dataserver

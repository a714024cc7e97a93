#include "redis/redis_disk.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <set>
#include <utility>

#include "redis/server_facts.h"

namespace mendfs::redis {

RedisDisk::RedisDisk(std::shared_ptr<Connection> redis, Keys keys, std::string run_id)
    : redis_(std::move(redis)), keys_(std::move(keys)), run_id_(std::move(run_id)) {}

Result<std::unique_ptr<RedisDisk>> RedisDisk::load(std::shared_ptr<Connection> redis, Keys keys, std::string run_id) {
  std::unique_ptr<RedisDisk> disk(new RedisDisk(std::move(redis), std::move(keys), std::move(run_id)));
  MENDFS_TRY_VOID(disk->read_entries());
  MENDFS_TRY_VOID(disk->delete_stray_chunks());
  return disk;
}

Result<void> RedisDisk::read_entries() {
  MENDFS_TRY(const Reply entries, redis_->call({"HGETALL", keys_.files()}));
  for (std::size_t i = 0; i + 1 < entries.elements.size(); i += 2) {
    const std::string& name = entries.elements[i].text;
    char* rest = nullptr;
    const std::uint64_t number = std::strtoull(entries.elements[i + 1].text.c_str(), &rest, 10);
    const std::uint64_t size = std::strtoull(rest, nullptr, 10);
    if (name.empty() || number == 0 || size > UINT32_MAX)
      return Error{ErrorCode::Corruption,
                   fmt::format("{} of {} has an impossible entry: delete that key, and the dataserver is filled anew",
                               keys_.files(), redis_->name())};
    const auto file = std::make_shared<StoredFile>(redis_, keys_, name, number);
    file->size = size;
    files_[name] = file;
    last_number_ = std::max(last_number_, number);
  }
  return {};
}

Result<void> RedisDisk::delete_stray_chunks() {
  std::set<std::uint64_t> numbers;
  for (const auto& [name, file] : files_) numbers.insert(file->number);
  const std::string chunks = keys_.chunks();
  std::string cursor = "0";
  do {
    MENDFS_TRY(const Reply page, redis_->call({"SCAN", cursor, "MATCH", chunks + "*", "COUNT", "4096"}));
    if (page.elements.size() != 2) return Error{ErrorCode::Io, redis_->name() + " answers nonsense"};
    cursor = page.elements[0].text;
    Command strays{"DEL"};
    for (const Reply& key : page.elements[1].elements)
      if (key.text.starts_with(chunks) && !numbers.contains(std::strtoull(&key.text[chunks.size()], nullptr, 10)))
        strays.push_back(key.text);
    if (strays.size() > 1) MENDFS_TRY_VOID(redis_->call(std::move(strays)));
  } while (cursor != "0");
  return {};
}

Error RedisDisk::not_found(const std::string& name) const {
  return {ErrorCode::NotFound, fmt::format("{} has no file {}", redis_->name(), name)};
}

Result<std::unique_ptr<File>> RedisDisk::open(const std::string& name, OpenMode mode) {
  if (const auto found = files_.find(name); found != files_.end()) {
    if (mode != OpenMode::CreateNew) return open_stored(found->second);
    return Error{ErrorCode::Exists, fmt::format("{} has a file {} already", redis_->name(), name)};
  }
  if (mode == OpenMode::Existing) return not_found(name);
  auto file = std::make_shared<StoredFile>(redis_, keys_, name, ++last_number_);
  MENDFS_TRY_VOID(redis_->call(file->entry(name, 0)));
  files_[name] = file;
  return open_stored(std::move(file));
}

Task<Result<void>> RedisDisk::remove_later(std::string name) { co_return remove_now(name); }
Task<Result<void>> RedisDisk::confirm() { co_return redis_->confirm(); }

/// This uses no transaction, because a full Redis would refuse one.
Result<void> RedisDisk::remove_now(const std::string& name) {
  const auto found = files_.find(name);
  if (found == files_.end()) return not_found(name);
  MENDFS_TRY_VOID(redis_->call({"HDEL", keys_.files(), name}));
  found->second->name.clear();
  files_.erase(found);
  return {};
}

Result<void> RedisDisk::rename(const std::string& from, const std::string& to) {
  const auto found = files_.find(from);
  if (found == files_.end()) return not_found(from);
  if (from == to) return {};
  const std::shared_ptr<StoredFile> file = found->second;
  MENDFS_TRY_VOID(redis_->transact({file->entry(to, file->size), Command{"HDEL", keys_.files(), from}}));
  files_.erase(found);
  file->name = to;
  if (const std::shared_ptr<StoredFile> replaced = std::exchange(files_[to], file)) replaced->name.clear();
  return {};
}

Result<std::vector<DirectoryEntry>> RedisDisk::list(const std::string& directory) {
  const std::string front = directory.empty() ? "" : directory + "/";
  std::vector<DirectoryEntry> entries;
  for (auto file = files_.lower_bound(front); file != files_.end() && file->first.starts_with(front); ++file) {
    const std::size_t slash = file->first.find('/', front.size());
    if (slash == std::string::npos) {
      entries.push_back({file->first.substr(front.size()), false, file->second->size});
    } else if (std::string name = file->first.substr(0, slash); entries.empty() || entries.back().name != name) {
      entries.push_back({std::move(name), true, 0});
    }
  }
  std::ranges::sort(entries, {}, &DirectoryEntry::name);
  return entries;
}

Result<DiskSpace> RedisDisk::space() {
  MENDFS_TRY(DiskSpace space, space_of(*redis_));
  space.id = std::hash<std::string>()(run_id_);
  return space;
}

Result<std::unique_ptr<HeldSpace>> RedisDisk::hold(std::uint64_t /*size*/) {
  return Error{ErrorCode::NotSupported, "Redis holds no space for anybody"};
}

}  // namespace mendfs::redis

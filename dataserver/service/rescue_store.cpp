#include "dataserver/service/rescue_store.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <utility>

#include "env/future.h"
#include "protocol/control/rescue_log.h"

namespace mendfs::dataserver {
namespace {

constexpr const char* kRescueFolder = "metadata";
/// The export comes first: without it, the others are left over.
constexpr std::array kRescueEndings{"export", "part", "log"};
constexpr std::size_t kRescueReadSize = 512u << 10;
/// One sync of a whole export would hold up the syncs of clients.
constexpr std::uint64_t kRescueSyncEvery = 8u << 20;

std::string rescue_file(std::uint64_t id, const char* ending) {
  return fmt::format("{}/{:016x}.{}", kRescueFolder, id, ending);
}

Result<void> write_text(File& file, std::uint64_t offset, std::string_view bytes) {
  const std::array pieces{bytes_of(bytes)};
  return file.write(offset, pieces);
}

Error no_room_for_copy() { return {ErrorCode::NoSpace, "its disk has too little space"}; }

Error out_of_place() { return {ErrorCode::Stale, "this does not continue a metadata backup that is here"}; }

}  // namespace

Task<Result<void>> RescueStore::load() {
  const Result<std::vector<DirectoryEntry>> files = env_.disk.list(kRescueFolder);
  if (files.code() == ErrorCode::NotFound) co_return Result<void>();
  if (!files.ok()) co_return files.error();
  std::set<std::uint64_t> ids;
  for (const DirectoryEntry& file : *files) {
    std::uint64_t id = 0;
    std::from_chars(file.name.data(), file.name.data() + file.name.size(), id, 16);
    ids.insert(id);
    if (fmt::format("{}/{}", kRescueFolder, file.name) != rescue_file(id, "export")) continue;
    Copy& copy = copies_[id];
    copy.id = id;
    copy.is_whole = true;
    copy.export_size = file.size;
    const Result<void> found = co_await find_end(copy);
    copy.is_damaged = !found.ok() || copy.log_size == 0;
  }
  for (const std::uint64_t id : ids)
    if (!copies_.contains(id)) drop(id);
  // The last process may have been killed before this.
  co_return co_await env_.disk.sync_directory(kRescueFolder);
}

/// Each frame is synced before the next one is written, so only the last one can be torn.
Task<Result<void>> RescueStore::find_end(Copy& copy) {
  MENDFS_CO_TRY(copy.log, env_.disk.open(rescue_file(copy.id, "log"), OpenMode::Existing));
  MENDFS_CO_TRY(const std::uint64_t size, copy.log->size());
  const auto take = [&copy](const protocol::RescueBatch& last, std::uint64_t log_size) {
    copy.export_time = last.export_time;
    copy.end = last.end;
    copy.log_size = log_size;
  };
  const std::size_t tail_size = std::min<std::uint64_t>(size, protocol::kRescueFrameSizeMax);
  const Result<Buffer> tail = co_await copy.log->read(size - tail_size, tail_size, Reading::Passing);
  if (const auto last = tail.ok() ? protocol::last_rescue_batch(text_of(*tail), copy.id) : std::nullopt)
    take(*last, size);
  protocol::RescueLogReader reader(copy.id);
  for (std::uint64_t at = 0; at < size && copy.log_size < size && !reader.is_broken(); at += kRescueReadSize) {
    co_await turn_for_long(env_.loop);
    MENDFS_CO_TRY(const Buffer bytes, co_await copy.log->read(at, kRescueReadSize, Reading::Passing));
    const std::vector<protocol::RescueBatch> batches = reader.feed(text_of(bytes));
    if (!batches.empty()) take(batches.back(), reader.size());
  }
  co_return co_await copy.log->sync();
}

std::vector<protocol::RescueCopy> RescueStore::list() const {
  std::vector<protocol::RescueCopy> all;
  for (const auto& [id, copy] : copies_) all.push_back(copy);
  return all;
}

Result<void> RescueStore::begin(const protocol::RescueBatch& batch) {
  Copy& copy = copies_[batch.copy];
  copy.id = batch.copy;
  copy.export_time = batch.export_time;
  copy.end = batch.end;
  MENDFS_TRY_VOID(env_.disk.make_directory(kRescueFolder));
  MENDFS_TRY(copy.part, env_.disk.open(rescue_file(copy.id, "part"), OpenMode::CreateNew));
  MENDFS_TRY(copy.log, env_.disk.open(rescue_file(copy.id, "log"), OpenMode::CreateNew));
  return {};
}

Task<Result<void>> RescueStore::append(protocol::RescueBatch batch, std::uint64_t room) {
  const std::string frame = protocol::rescue_frame(batch);
  if (frame.size() > protocol::kRescueFrameSizeMax) co_return Error{ErrorCode::TooBig, "too many changes at once"};
  if (frame.size() > room) co_return no_room_for_copy();
  if (batch.entries.empty() && !copies_.contains(batch.copy)) MENDFS_CO_TRY_VOID(begin(batch));
  const auto found = copies_.find(batch.copy);
  if (found == copies_.end() || found->second.is_damaged || !found->second.log) co_return out_of_place();
  Copy& copy = found->second;
  if (copy.log_size > 0 && batch.end.rank() == copy.end.rank()) co_return Result<void>();
  if (batch.follows() != copy.end.index) co_return out_of_place();
  MENDFS_CO_TRY(const std::uint64_t size, copy.log->size());
  if (size > copy.log_size) MENDFS_CO_TRY_VOID(copy.log->truncate(copy.log_size));
  MENDFS_CO_TRY_VOID(write_text(*copy.log, copy.log_size, frame));
  Result<void> synced = co_await copy.log->sync();
  if (synced.ok()) {
    copy.end = batch.end;
    copy.log_size += frame.size();
  } else {
    copy.is_damaged = true;
  }
  co_return synced;
}

Task<Result<void>> RescueStore::fill(protocol::FillRescueRequest request, std::uint64_t room) {
  const auto found = copies_.find(request.copy);
  if (found == copies_.end() || found->second.is_damaged || found->second.log_size == 0) co_return out_of_place();
  Copy& copy = found->second;
  if (request.offset + request.bytes.size() == copy.export_size) co_return Result<void>();
  if (copy.is_whole || request.offset != copy.export_size) co_return out_of_place();
  // It leaves as much as it takes, so clients never find the disk full for an export that does not fit.
  if (copy.export_size + 2 * request.bytes.size() > room) co_return no_room_for_copy();
  // It stays so if this fails, or is cancelled.
  copy.is_damaged = true;
  MENDFS_CO_TRY_VOID(co_await write_part(copy, std::move(request.bytes)));
  copy.is_damaged = false;
  co_return Result<void>();
}

Task<Result<void>> RescueStore::write_part(Copy& copy, std::string bytes) {
  co_await turn_for_long(env_.loop);
  MENDFS_CO_TRY_VOID(copy.reader.feed(bytes));
  MENDFS_CO_TRY_VOID(write_text(*copy.part, copy.export_size, bytes));
  copy.export_size += bytes.size();
  const bool is_last = copy.reader.finish().ok();
  if (is_last || copy.export_size % kRescueSyncEvery < bytes.size()) MENDFS_CO_TRY_VOID(co_await copy.part->sync());
  if (!is_last) co_return Result<void>();
  copy.part.reset();
  MENDFS_CO_TRY_VOID(env_.disk.rename(rescue_file(copy.id, "part"), rescue_file(copy.id, "export")));
  MENDFS_CO_TRY_VOID(co_await env_.disk.sync_directory(""));
  MENDFS_CO_TRY_VOID(co_await env_.disk.sync_directory(kRescueFolder));
  copy.is_whole = true;
  co_return Result<void>();
}

void RescueStore::drop(std::uint64_t id) {
  copies_.erase(id);
  scope_.spawn(remove_files(id));
}

/// The next start finds what this leaves.
Task<void> RescueStore::remove_files(std::uint64_t id) {
  ++removing_count_;
  for (const char* ending : kRescueEndings) (void)co_await env_.disk.remove(rescue_file(id, ending));
  (void)co_await env_.disk.sync_directory(kRescueFolder);
  --removing_count_;
  removed_.notify_all();
}

Task<void> RescueStore::until_removed() {
  while (removing_count_ > 0) {
    auto removed = removed_.next();
    (void)co_await removed;
  }
}

Task<Result<std::string>> RescueStore::read(std::uint64_t id, bool of_log, std::uint64_t offset) {
  const auto file = env_.disk.open(rescue_file(id, of_log ? "log" : "export"), OpenMode::Existing);
  if (!file.ok()) co_return Error{ErrorCode::Corruption, file.error().message};
  MENDFS_CO_TRY(const std::uint64_t size, (*file)->size());
  if (offset >= size) co_return std::string();
  const Result<Buffer> bytes = co_await (*file)->read(offset, kRescueReadSize, Reading::Passing);
  if (!bytes.ok()) co_return Error{ErrorCode::Corruption, bytes.error().message};
  co_return std::string(text_of(*bytes));
}

Task<void> RescueStore::scrub(std::uint64_t bytes_per_second) {
  const std::chrono::microseconds pause(kRescueReadSize * 1'000'000 / std::max(bytes_per_second, kRescueReadSize));
  const std::vector<protocol::RescueCopy> all = list();
  for (const protocol::RescueCopy& copy : all) {
    if (!copy.is_whole || copy.is_damaged) continue;
    const Result<void> verified = co_await verify(copy, pause);
    if (verified.ok() || !copies_.contains(copy.id)) continue;
    copies_.at(copy.id).is_damaged = true;
    env_.log.warn("a metadata backup is damaged, and the leader makes a new one copy={:016x} error=\"{}\"", copy.id,
                  verified.error().message);
  }
}

Task<Result<void>> RescueStore::verify(protocol::RescueCopy copy, Duration pause) {
  protocol::ExportReader exported;
  for (std::uint64_t at = 0; at < copy.export_size; at += kRescueReadSize) {
    MENDFS_CO_TRY(const std::string bytes, co_await read(copy.id, false, at));
    MENDFS_CO_TRY_VOID(exported.feed(bytes));
    co_await sleep_for(env_.loop, pause);
  }
  MENDFS_CO_TRY_VOID(exported.finish());
  protocol::RescueLogReader log(copy.id);
  for (std::uint64_t at = 0; at < copy.log_size; at += kRescueReadSize) {
    MENDFS_CO_TRY(const std::string bytes, co_await read(copy.id, true, at));
    log.feed(bytes);
    co_await sleep_for(env_.loop, pause);
  }
  if (log.size() >= copy.log_size) co_return Result<void>();
  co_return Error{ErrorCode::Corruption, fmt::format("its log is damaged behind byte {}", log.size())};
}

}  // namespace mendfs::dataserver

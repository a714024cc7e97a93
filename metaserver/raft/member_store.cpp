#include "metaserver/raft/member_store.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"

namespace mendfs::raft {
namespace {

constexpr const char* kMemberFileName = "member";
constexpr std::size_t kMemberFileSizeMax = 1u << 20;
constexpr std::size_t kReadSize = 1u << 20;

Result<Entry> entry_of(const metaserver::LogEntry& stored) {
  Result<Entry> entry = decode_entry(stored.bytes);
  if (entry.ok()) return entry;
  return Error{ErrorCode::Corruption,
               fmt::format("entry {} of the command log cannot be read: {}", stored.index, entry.error().message)};
}

}  // namespace

Task<Result<std::unique_ptr<MemberStore>>> MemberStore::open(World world, std::string place) {
  std::unique_ptr<MemberStore> store(new MemberStore(world, std::move(place)));
  const Result<std::string> bytes = read_small_file(world.disk, kMemberFileName, kMemberFileSizeMax);
  if (bytes.ok()) {
    Result<MemberFile> file = decode_member_file(*bytes);
    if (!file.ok())
      co_return Error{ErrorCode::Corruption,
                      fmt::format("the file {} cannot be used: {}", kMemberFileName, file.error().message)};
    store->file_ = std::move(*file);
    MENDFS_CO_TRY_VOID(co_await store->finish_install());
    co_return store;
  }
  if (bytes.code() != ErrorCode::NotFound) co_return bytes.error();
  store->file_ = {.id = store->random_id(), .place = store->place_};
  MENDFS_CO_TRY_VOID(co_await store->save());
  co_return store;
}

Task<Result<void>> MemberStore::save() {
  std::string bytes = encode(file_);
  co_return co_await replace_file(world_.disk, kMemberFileName, std::move(bytes));
}

bool MemberStore::is_only_member(const Configuration& configuration) const {
  return configuration.members.size() == 1 && configuration.members.front().id == file_.id;
}

/// An installed snapshot has taken the place of the log, but a crash has left some of it.
Task<Result<void>> MemberStore::finish_install() {
  const EntryId base = file_.base.last;
  bool is_old = world_.log.accepted() < base.index;
  if (!is_old && base.index > 0 && world_.log.first() <= base.index) {
    MENDFS_CO_TRY(const std::vector<metaserver::LogEntry> stored, world_.log.read(base.index, 1));
    MENDFS_CO_TRY(const Entry entry, entry_of(stored.at(0)));
    is_old = entry.term != base.term;
  }
  // A member that is alone installs nothing: its log has lost something.
  if (is_old && is_only_member(file_.base.configuration))
    co_return Error{ErrorCode::Corruption,
                    fmt::format("the metadata store has change {}, but the command log ends at {}: the log was "
                                "exchanged or truncated; restore the whole directory from a backup, or see \"Restore "
                                "from the dataservers\" in backup.md",
                                base.index, world_.log.accepted())};
  if (is_old) co_return co_await world_.log.restart_at(base.index + 1);
  co_return Result<void>();
}

Task<Result<void>> MemberStore::found_alone(std::string address) {
  MENDFS_ASSERT(file_.state.group.is_zero());
  file_.state = {.group = random_id(), .term = 1};
  file_.base = {.last = {.term = 0, .index = world_.log.first() - 1}};
  file_.base.configuration.members.push_back({.id = file_.id, .address = std::move(address), .votes = true});
  co_return co_await save();
}

Task<Result<void>> MemberStore::go_on_alone(std::string address) {
  file_.id = random_id();
  file_.place = place_;
  const HardState state{.group = random_id(), .term = file_.state.term + 1};
  const std::vector<Member> members{{.id = file_.id, .address = std::move(address), .votes = true}};
  std::vector<Store> stores(1);
  stores[0].state = state;
  stores[0].first = world_.log.accepted() + 1;
  stores[0].entries.push_back({.term = state.term, .kind = EntryKind::Members, .bytes = pack(members)});
  co_return co_await perform(stores);
}

Task<Result<Raft::Restored>> MemberStore::restore(Index applied) {
  MENDFS_CO_TRY(EntryLog log, read_log(applied));
  const bool has_others = !log.configuration().members.empty() && !is_only_member(log.configuration());
  if (place_ != file_.place && has_others) {
    new_id_ = random_id();
  } else if (place_ != file_.place) {
    file_.place = place_;
    MENDFS_CO_TRY_VOID(co_await save());
  }
  Raft::Restored restored{.state = file_.state, .log = std::move(log), .applied = applied};
  co_return restored;
}

Result<EntryLog> MemberStore::read_log(Index applied) {
  const Index last = world_.log.accepted();
  if (applied < base() || applied > last || world_.log.first() > base() + 1)
    return Error{
        ErrorCode::Corruption,
        fmt::format("the metadata store has all changes up to {}, and the command log those from {} to {}: one of "
                    "them was exchanged; restore the whole directory from a backup, or see \"Restore from the "
                    "dataservers\" in backup.md",
                    applied, std::max(world_.log.first(), base() + 1), last)};
  EntryLog log(file_.base);
  while (log.last().index < last) {
    MENDFS_TRY(const std::vector<metaserver::LogEntry> page, world_.log.read(log.last().index + 1, kReadSize));
    for (const metaserver::LogEntry& stored : page) {
      MENDFS_TRY(Entry entry, entry_of(stored));
      log.append(std::move(entry));
    }
    log.release(applied, 0);
  }
  return log;
}

Task<Result<void>> MemberStore::perform(std::vector<Store>& stores) {
  for (std::size_t i = 0; i < stores.size(); ++i) {
    Store& store = stores[i];
    // A new term and the vote in it come together, and each save costs two syncs.
    const bool is_overtaken = store.first == 0 && !store.install && i + 1 < stores.size() && stores[i + 1].state;
    if (!is_overtaken) MENDFS_CO_TRY_VOID(co_await perform_one(store));
  }
  co_return co_await world_.log.sync(world_.log.accepted());
}

/// A leader has admitted this directory in its new place. It must never count as the old member, too.
Task<Result<void>> MemberStore::keep_new_id() {
  file_.id = *new_id_;
  file_.place = place_;
  MENDFS_CO_TRY_VOID(co_await save());
  new_id_.reset();
  co_return Result<void>();
}

Task<Result<void>> MemberStore::perform_one(Store& store) {
  if (new_id_ && (store.first != 0 || store.install)) {
    MENDFS_CO_TRY_VOID(co_await keep_new_id());
  }
  if (store.state) {
    // It may say that the entries before it are acknowledged.
    MENDFS_CO_TRY_VOID(co_await world_.log.sync(world_.log.accepted()));
    file_.state = *store.state;
  }
  if (store.install) file_.base = *store.install;
  if (store.state || store.install) {
    MENDFS_CO_TRY_VOID(co_await save());
  }
  if (store.install) {
    MENDFS_CO_TRY_VOID(co_await world_.log.restart_at(base() + 1));
  }
  if (store.first == 0) co_return Result<void>();
  // Tried again after a full disk, it finds some of its work done.
  if (store.first <= world_.log.accepted()) {
    MENDFS_CO_TRY_VOID(co_await world_.log.drop_from(store.first));
  }
  std::vector<std::string> bytes;
  for (const Entry& entry : store.entries) bytes.push_back(encode(entry));
  co_return co_await world_.log.append(store.first, std::move(bytes));
}

Task<Result<void>> MemberStore::make_room(std::vector<std::size_t> sizes) {
  for (std::size_t& size : sizes) size += kEntryHeadSize;
  co_return co_await world_.log.make_room(std::move(sizes));
}

Result<std::vector<Entry>> MemberStore::read(Index first, Index last) {
  std::vector<Entry> entries;
  if (first < world_.log.first() || first > world_.log.accepted()) return entries;
  MENDFS_TRY(const std::vector<metaserver::LogEntry> page, world_.log.read(first, kReadSize));
  for (const metaserver::LogEntry& stored : page) {
    if (stored.index > last) break;
    MENDFS_TRY(Entry entry, entry_of(stored));
    entries.push_back(std::move(entry));
  }
  return entries;
}

Task<Result<void>> MemberStore::trim(SnapshotMark base) {
  const Index below = base.last.index + 1;
  file_.base = std::move(base);
  MENDFS_CO_TRY_VOID(co_await save());
  co_return co_await world_.log.trim(below);
}

}  // namespace mendfs::raft

// Usage: bench_fill FILES SEGMENTS METASTORE DATASTORE0 DATASTORE1 DATASTORE2
//
// Fills the directories of stopped servers for bench/scale.py, with the servers' own code and far faster than a mount.
// Files are /files/FOLDER/FILE, and each tenth folder has its files in the trash. So many files have data that
// dataserver 0 gets about SEGMENTS segments, with two files in each. The others get segments of the usual size.
//
// The metaserver must be alone. The root must have a trash and large stripes, and each range must have had a write.
#include <fmt/core.h>
#include <sys/stat.h>

#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "block/checksum.h"
#include "dataserver/store/block_store.h"
#include "env/future.h"
#include "env/posix/posix_world.h"
#include "kv/disk_kv.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"

namespace mendfs::metaserver {
namespace {

constexpr SessionId kSession{1, 1};
constexpr Slot kDataservers = 3;
constexpr std::uint64_t kFilesInFolder = 1000;
constexpr std::uint64_t kTrashEvery = 10;
constexpr std::uint64_t kFlushEvery = 100;  // folders
/// Two files fill three pages. A smaller segment would get no table of contents.
constexpr std::uint32_t kFileSize = 5500;
constexpr std::uint64_t kSmallSegment = 12'000;
/// A segment stays open until it is synced.
constexpr std::uint64_t kSyncEvery = 1000;

struct Plan {
  std::uint64_t file_count = 0;
  std::uint64_t data_count = 0;  // files with data
  HolderTable lists;
  std::vector<std::pair<InodeNumber, Layout>> with_data;
};

class NameFiller {
 public:
  NameFiller(Namespace& names, Plan& plan, Command stamp) : names_(names), plan_(plan), command_(std::move(stamp)) {}

  Result<std::string> apply(Command::Body body) {
    command_.body = std::move(body);
    ++command_.time;
    MENDFS_TRY(Outcome outcome, names_.apply(names_.applied_index() + 1, command_));
    if (outcome.code != ErrorCode::Ok) return Error{outcome.code, outcome.message};
    MENDFS_TRY_VOID(names_.commit_if_due());
    return std::move(outcome.body);
  }

  Result<protocol::Attributes> make(InodeNumber parent, std::string name, std::uint32_t mode) {
    protocol::MakeRequest request;
    request.call = next_call();
    request.parent = parent;
    request.name = std::move(name);
    request.mode = mode;
    MENDFS_TRY(const std::string reply, apply(std::move(request)));
    return unpack<protocol::Attributes>(reply);
  }

  Result<void> fill_folder(InodeNumber top, std::uint64_t number) {
    MENDFS_TRY(const protocol::Attributes folder, make(top, std::to_string(number), S_IFDIR | 0755));
    for (std::uint64_t i = number * kFilesInFolder; i < (number + 1) * kFilesInFolder; ++i) {
      const std::string name = fmt::format("file{}", i);
      MENDFS_TRY(const protocol::Attributes file, make(folder.inode, name, S_IFREG | 0644));
      if (plan_.with_data.size() * plan_.file_count <= i * plan_.data_count) {
        plan_.with_data.emplace_back(file.inode, file.layout);
        MENDFS_TRY_VOID(set_size(file.inode));
      }
      if (number % kTrashEvery == kTrashEvery - 1)
        MENDFS_TRY_VOID(apply(protocol::RemoveRequest{.call = next_call(), .parent = folder.inode, .name = name}));
    }
    return {};
  }

 private:
  Result<std::string> set_size(InodeNumber inode) {
    protocol::SettleRequest request;
    request.call = next_call();
    request.inode = inode;
    request.size = kFileSize;
    return apply(request);
  }
  protocol::CallHeader next_call() {
    ++sequence_;
    return {kSession, sequence_, sequence_};
  }

  Namespace& names_;
  Plan& plan_;
  Command command_;
  std::uint64_t sequence_ = 0;
};

Task<Result<void>> fill_names(Env* env, Plan* plan) {
  MENDFS_CO_TRY(const std::unique_ptr<Kv> kv, env->kv.open("state"));
  Namespace names(*kv);
  MENDFS_CO_TRY_VOID(names.load());
  use_level(names.level());
  const std::uint64_t logged = names.applied_index();
  MENDFS_CO_TRY(const auto lists, names.lists());
  plan->lists = *lists;
  Command stamp;
  stamp.time = env->loop.wall_now();
  MENDFS_CO_TRY(stamp.epoch, names.epoch());
  NameFiller filler(names, *plan, std::move(stamp));
  MENDFS_CO_TRY_VOID(filler.apply(OpenSession{kSession, "bench"}));
  MENDFS_CO_TRY(const protocol::Attributes top, filler.make(kRootInode, "files", S_IFDIR | 0755));
  for (std::uint64_t folder = 0; folder < plan->file_count / kFilesInFolder; ++folder) {
    MENDFS_CO_TRY_VOID(filler.fill_folder(top.inode, folder));
    if (folder % kFlushEvery == 0) MENDFS_CO_TRY_VOID(co_await kv->checkpoint());
  }
  MENDFS_CO_TRY_VOID(filler.apply(CloseSession{kSession}));
  MENDFS_CO_TRY_VOID(names.commit());
  // The log has none of these commands, and a state that is ahead of its log is refused.
  KvBatch batch;
  batch.put(keys::applied(), pack(logged));
  MENDFS_CO_TRY_VOID(kv->apply(batch));
  co_return co_await kv->checkpoint();
}

Run run_of(const Layout& layout) {
  Run run;
  run.data = Buffer::copy_of(bytes_of(std::string(kFileSize, 'x')));
  run.digests = digests_of(run.data, layout.block_size);
  run.header.blocks = {0, layout.striping(), static_cast<std::uint32_t>(run.digests.size())};
  run.header.last_size = (kFileSize - 1) % layout.block_size + 1;
  return run;
}

Task<Result<void>> fill_store(Env* env, const Plan* plan, Slot slot) {
  store::StoreOptions options;
  if (slot == 0) options.segment_size = kSmallSegment;
  MENDFS_CO_TRY(const auto store, co_await store::BlockStore::open(*env, options));
  Run run = run_of(plan->with_data.front().second);
  std::uint64_t count = 0;
  for (const auto& [inode, layout] : plan->with_data) {
    const Range range = range_of(0, layout);
    const HolderList* const list = plan->lists.find(range);
    if (!list->has(slot)) continue;
    run.header.inode = inode;
    run.header.layout = layout;
    run.header.copy = list->primary() == slot ? 0 : 1;
    run.header.version = store->newest(range);
    if (run.header.version.is_zero()) co_return Error{ErrorCode::NotFound, "a range has had no write"};
    ++run.header.version.count;
    MENDFS_CO_TRY_VOID(store->append({&run, 1}, store::SpaceUse::Normal));
    store->set_committed(range, run.header.version);
    if (++count % kSyncEvery == 0) MENDFS_CO_TRY_VOID(co_await store->sync());
  }
  MENDFS_CO_TRY_VOID(co_await store->sync());
  co_return co_await store->flush_index();
}

Task<void> stop_after(PosixLoop* loop, Task<Result<void>> task, std::optional<Result<void>>* done) {
  done->emplace(co_await std::move(task));
  loop->stop();
}

template <class Work>
Result<void> work_in(const std::string& directory, Work work) {
  WorldOptions options;
  options.log_level = LogLevel::Warn;
  options.directory = directory;
  MENDFS_TRY(const std::unique_ptr<PosixWorld> world, PosixWorld::make(options));
  DiskKvFactory kv(directory, world->loop());
  Env env = world->env(kv);
  std::optional<Result<void>> done;
  Scope scope;
  scope.spawn(stop_after(&world->loop(), work(&env), &done));
  while (!done) world->loop().run();
  return *done;
}

Result<void> fill(const std::vector<std::string>& words) {
  const Error usage{ErrorCode::InvalidArgument, "needs 1000 files or more, a number of segments and four directories"};
  if (words.size() != 3 + kDataservers) return usage;
  Plan plan;
  plan.file_count = std::strtoull(words[0].c_str(), nullptr, 10);
  // A dataserver has two of three files, which is one segment.
  plan.data_count = std::strtoull(words[1].c_str(), nullptr, 10) * kDataservers;
  if (plan.file_count < kFilesInFolder) return usage;
  MENDFS_TRY_VOID(work_in(words[2], [&](Env* env) { return fill_names(env, &plan); }));
  for (Slot slot = 0; slot < kDataservers; ++slot)
    MENDFS_TRY_VOID(work_in(words[3 + slot], [&](Env* env) { return fill_store(env, &plan, slot); }));
  return {};
}

}  // namespace
}  // namespace mendfs::metaserver

int main(int argc, char** argv) {
  const mendfs::Result<void> done = mendfs::metaserver::fill({argv + 1, argv + argc});
  if (!done) fmt::print(stderr, "bench_fill: {}\n", done.error().message);
  return done ? 0 : 1;
}

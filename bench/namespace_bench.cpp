// The metadata's state machine over its real store: what a create and a look-up cost the metaserver's one thread,
// without the log and the network.
#include <fmt/core.h>
#include <sys/stat.h>

#include "bench/real_world.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {
namespace {

constexpr SessionId kSession{1, 1};

/// A new cluster with one session, which makes files in one directory.
class SmallCluster {
 public:
  explicit SmallCluster(std::unique_ptr<Kv> kv) : kv_(std::move(kv)), names_(*kv_) {}

  Result<void> begin() {
    MENDFS_TRY_VOID(names_.load());
    MENDFS_TRY_VOID(apply(StartEpoch{}));
    CreateCluster cluster;
    cluster.cluster = {7, 7};
    for (std::uint64_t slot = 0; slot < 4; ++slot) cluster.slots.push_back({fmt::format("host:{}", slot), {9, slot}});
    MENDFS_TRY_VOID(apply(std::move(cluster)));
    MENDFS_TRY_VOID(apply(CountNames{1}));
    return apply(OpenSession{kSession, "bench"});
  }
  /// Files are made one level deeper from now on.
  Result<void> descend() {
    MENDFS_TRY_VOID(make("folder", S_IFDIR | 0755));
    MENDFS_TRY(const protocol::Attributes made, names_.lookup(directory_, "folder"));
    directory_ = made.inode;
    return {};
  }
  Result<void> make_file(std::uint64_t number) { return make(name_of(number), S_IFREG | 0644); }
  static std::string name_of(std::uint64_t number) { return fmt::format("file{}", number); }

  Kv& kv() { return *kv_; }
  Namespace& names() { return names_; }

 private:
  Result<void> make(std::string name, std::uint32_t mode) {
    protocol::MakeRequest request;
    ++sequence_;
    request.call = {kSession, sequence_, sequence_};
    request.parent = directory_;
    request.name = std::move(name);
    request.mode = mode;
    MENDFS_TRY_VOID(apply(std::move(request)));
    return names_.commit_if_due();
  }
  Result<void> apply(Command::Body body) {
    Command command;
    command.time = 1;
    command.epoch = 1;
    command.body = std::move(body);
    MENDFS_TRY(const Outcome outcome, names_.apply(names_.applied_index() + 1, command));
    if (outcome.code != ErrorCode::Ok) return Error{outcome.code, outcome.message};
    return {};
  }

  std::unique_ptr<Kv> kv_;
  Namespace names_;
  InodeNumber directory_ = kRootInode;
  std::uint64_t sequence_ = 0;
};

Result<void> create_a_file(benchmark::State& state, RealWorld& world) {
  MENDFS_TRY(std::unique_ptr<Kv> kv, world.env().kv.open("state"));
  SmallCluster cluster(std::move(kv));
  MENDFS_TRY_VOID(cluster.begin());
  for (std::int64_t depth = 0; depth < state.range(0); ++depth) MENDFS_TRY_VOID(cluster.descend());
  std::uint64_t number = 0;
  for (auto _ : state) MENDFS_TRY_VOID(cluster.make_file(number++));
  return {};
}
MENDFS_BENCHMARK_IN_REAL_WORLD(create_a_file)->ArgName("depth")->Arg(1)->Arg(8)->Iterations(20'000);

Result<void> look_up_a_file(benchmark::State& state, RealWorld& world) {
  constexpr std::uint64_t kFileCount = 10'000;
  constexpr std::uint64_t kStride = 7919;  // prime: visits all files, never two neighbours
  MENDFS_TRY(std::unique_ptr<Kv> kv, world.env().kv.open("state"));
  SmallCluster cluster(std::move(kv));
  MENDFS_TRY_VOID(cluster.begin());
  for (std::uint64_t number = 0; number < kFileCount; ++number) MENDFS_TRY_VOID(cluster.make_file(number));
  MENDFS_TRY_VOID(cluster.names().commit());
  MENDFS_TRY_VOID(world.run(cluster.kv().checkpoint()));

  std::uint64_t number = 0;
  for (auto _ : state) {
    number = (number + kStride) % kFileCount;
    MENDFS_TRY_VOID(cluster.names().lookup(kRootInode, SmallCluster::name_of(number)));
  }
  return {};
}
MENDFS_BENCHMARK_IN_REAL_WORLD(look_up_a_file);

}  // namespace
}  // namespace mendfs::metaserver

// A mount that is alone with a file decides alone, and what happens when it is alone no more. A call that takes no
// time here has asked nobody.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "rpc/client.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {
namespace {

/// Two mounts that have the same two files open, whose sizes are not owed.
struct Delegated : SmallFiles {
  using LockOutcome = client::LockOutcome;
  using LockType = protocol::LockType;
  struct Mount {
    SimProcess* machine = nullptr;
    std::unique_ptr<client::Filesystem> filesystem;
    std::map<InodeNumber, client::HandleId> handles;
    int page_drops = 0;
  };

  Delegated() : SmallFiles(1, 2) {
    for (const char* name : {"file", "second"}) {
      const client::HandleId made = make(name);
      write(made, 'a');
      REQUIRE(run(world, filesystem->fsync(made, false)).ok());
      filesystem->release(made);
      files.push_back(run(world, filesystem->lookup(kRootInode, name))->inode);
    }
    run(world, filesystem->unmount(world.now() + 5s));
    for (Mount* one : {&holder, &other}) begin(one);
    world.run_for(1s);
  }
  void begin(Mount* one) {
    one->machine = &cluster.new_client();
    Env& env = one->machine->env();
    client::Hooks hooks;
    hooks.forget_pages = [one](InodeNumber, const std::function<void()>& when_done) {
      ++one->page_drops;
      when_done();
    };
    one->filesystem = std::make_unique<client::Filesystem>(env.loop, env.network, env.random, env.log,
                                                           cluster.mount_options(*one->machine), hooks);
    REQUIRE(run(world, one->filesystem->mount()).ok());
    client::OpenFlags flags;
    flags.write = true;
    for (const InodeNumber inode : files) one->handles[inode] = run(world, one->filesystem->open(inode, flags))->handle;
  }

  client::LockWish wish(Mount& one, LockType type, protocol::ByteSpan bytes = {}, std::size_t file = 0) const {
    client::LockWish made;
    made.inode = files[file];
    made.handle = one.handles[made.inode];
    made.lock.owner.number = 1;
    made.lock.pid = 42;
    made.lock.type = type;
    made.lock.bytes = bytes;
    return made;
  }
  LockOutcome lock(Mount& one, const client::LockWish& wanted) {
    const Result<LockOutcome> outcome = run(world, one.filesystem->lock(wanted));
    REQUIRE(outcome.ok());
    return *outcome;
  }
  LockOutcome lock(Mount& one, LockType type, protocol::ByteSpan bytes = {}) {
    return lock(one, wish(one, type, bytes));
  }
  void unlock(Mount& one, std::size_t file = 0) {
    REQUIRE(run(world, one.filesystem->unlock(files[file], {.session = {}, .number = 1}, {})).ok());
  }
  /// `outcome` is set when the wait is over.
  void await(Mount& one, client::LockWish wanted, std::optional<Result<LockOutcome>>* outcome) {
    wanted.waits = true;
    scope.spawn(detail::keep_result(one.filesystem->lock(wanted), outcome));
    world.run_for(100ms);
  }
  void put(Mount& one, std::uint64_t offset, std::string_view text) {
    auto bytes = client::prepare_write(offset, Buffer::copy_of(bytes_of(text)), kBlockSizeDefault);
    const auto written = run(world, one.filesystem->write(one.handles[files[0]], std::move(bytes)));
    REQUIRE(written.ok());
  }
  Result<void> close(Mount& one) { return run(world, one.filesystem->flush(one.handles[files[0]])); }
  protocol::Attributes stat(Mount& one) { return *run(world, one.filesystem->get_attributes(files[0])); }
  void cut_off(Mount& one) { world.network().block_both_ways(one.machine->id(), cluster.meta().id()); }
  Result<rpc::Value> ask(const char* method, std::vector<rpc::Value> parameters = {}) {
    Network& network = other.machine->env().network;
    return run(world, rpc::call(network, cluster.meta_address(), method, std::move(parameters), world.now() + 20s));
  }
  template <class Work>
  Duration time_of(Work work) {
    const Time begun = world.now();
    work();
    return world.now() - begun;
  }

  static constexpr LockType kShared = LockType::Shared;
  static constexpr LockType kExclusive = LockType::Exclusive;
  std::vector<InodeNumber> files;
  Mount holder;
  Mount other;
  std::optional<Result<LockOutcome>> first;
  std::optional<Result<LockOutcome>> second;
  Scope scope;
};

}  // namespace

TEST_CASE_METHOD(Delegated, "after the first lock, locks cost no question and drop no pages", "[delegations]") {
  REQUIRE(lock(holder, kShared) == LockOutcome::Granted);
  const int drops = holder.page_drops;
  for (int i = 0; i < 30; ++i) {
    CHECK(time_of([&] {
            CHECK(lock(holder, kExclusive) == LockOutcome::Granted);
            client::LockWish rival = wish(holder, kShared);
            rival.lock.owner.number = 2;
            CHECK(lock(holder, rival) == LockOutcome::Taken);
            CHECK(run(world, holder.filesystem->test_lock(files[0], rival.lock))->has_value());
          }) == 0s);
    put(holder, 0, "b");
    REQUIRE(run(world, holder.filesystem->fsync(holder.handles[files[0]], true)).ok());
    CHECK(time_of([&] { unlock(holder); }) == 0s);
    world.run_for(500ms);
  }
  CHECK(holder.page_drops == drops);
}

TEST_CASE_METHOD(Delegated, "a recall hands over the locks and the times, whatever happened before", "[delegations]") {
  REQUIRE(lock(holder, kExclusive, {0, 9}) == LockOutcome::Granted);
  REQUIRE(lock(holder, kShared, {20, 29}) == LockOutcome::Granted);
  put(holder, 0, "b");
  SECTION("nothing") {}
  SECTION("a power cut") {
    cluster.meta().power_cut();
    cluster.start(cluster.meta());
  }
  SECTION("a power cut during the recall") {
    scope.spawn(detail::keep_result(other.filesystem->lock(wish(other, kShared, {0, 0})), &first));
    world.run_for(200us * GENERATE(range(1, 16)));
    cluster.meta().power_cut();
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return first.has_value(); }, 20s));
    CHECK(**first == LockOutcome::Taken);
  }
  SECTION("F_GETLK") {
    const auto found = run(world, other.filesystem->test_lock(files[0], wish(other, kShared).lock));
    CHECK((*found && (*found)->bytes == protocol::ByteSpan{0, 9}));
  }
  CHECK(lock(other, kShared, {9, 9}) == LockOutcome::Taken);
  CHECK(lock(other, kShared, {10, 29}) == LockOutcome::Granted);
  CHECK(lock(holder, kExclusive, {20, 20}) == LockOutcome::Taken);
  CHECK(stat(other).mtime == stat(holder).mtime);
}

TEST_CASE_METHOD(Delegated, "mounts that ask at the same moment both get a shared lock", "[delegations]") {
  // It asks for no delegation for a while.
  REQUIRE(lock(other, kShared) == LockOutcome::Granted);
  REQUIRE(ask("locks.list").ok());
  unlock(other);
  scope.spawn(detail::keep_result(holder.filesystem->lock(wish(holder, kShared)), &first));
  world.run_for(50us * GENERATE(range(0, 8)));
  CHECK(lock(other, kShared) == LockOutcome::Granted);
  REQUIRE(world.run_until([&] { return first.has_value(); }, 1s));
  CHECK(**first == LockOutcome::Granted);
}

TEST_CASE_METHOD(Delegated, "mounts that take turns do not recall each other's delegations each time",
                 "[delegations]") {
  const auto recalls = [this] { return holder.filesystem->counters().recalls + other.filesystem->counters().recalls; };
  const std::uint64_t by_opens = recalls();
  for (int i = 0; i < 100; ++i) {
    for (Mount* one : {&holder, &other}) {
      REQUIRE(lock(*one, kExclusive) == LockOutcome::Granted);
      unlock(*one);
    }
  }
  CHECK(recalls() - by_opens == 1);
}

TEST_CASE_METHOD(Delegated, "a lock drops the pages of a file that others wrote without one", "[delegations]") {
  REQUIRE(lock(holder, kShared) == LockOutcome::Granted);
  for (int i = 0; i < 3; ++i) {
    const int drops = holder.page_drops;
    put(other, 0, "b");
    REQUIRE(close(other).ok());
    REQUIRE(lock(holder, kShared) == LockOutcome::Granted);
    CHECK(holder.page_drops == drops + 1);
  }
}

TEST_CASE_METHOD(Delegated, "what was written under a lock is there when it is released", "[delegations]") {
  REQUIRE(lock(holder, kExclusive) == LockOutcome::Granted);
  put(holder, 2 * kSize, "b");
  unlock(holder);
  CHECK(holder.filesystem->counters().bytes_queued == 0);
  CHECK(stat(other).size == 2 * kSize + 1);
}

TEST_CASE_METHOD(Delegated, "a deadlock over delegated files is found", "[delegations]") {
  REQUIRE(lock(holder, wish(holder, kExclusive, {}, 0)) == LockOutcome::Granted);
  REQUIRE(lock(other, wish(other, kExclusive, {}, 1)) == LockOutcome::Granted);
  await(holder, wish(holder, kExclusive, {}, 1), &first);
  await(other, wish(other, kExclusive, {}, 0), &second);
  CHECK((second && **second == LockOutcome::Deadlock));
  unlock(other, 1);
  CHECK(world.run_until([&] { return first && **first == LockOutcome::Granted; }, 100ms));
}

TEST_CASE_METHOD(Delegated, "a process waits for another one of the holder's", "[delegations]") {
  REQUIRE(lock(holder, kExclusive) == LockOutcome::Granted);
  client::LockWish rival = wish(holder, kShared);
  rival.lock.owner.number = 2;
  await(holder, rival, &first);
  CHECK_FALSE(first);
  unlock(holder);
  CHECK(world.run_until([&] { return first && **first == LockOutcome::Granted; }, 100ms));
}

TEST_CASE_METHOD(Delegated, "a wait that ends under a delegation leaves no trace", "[delegations]") {
  REQUIRE(lock(other, kExclusive) == LockOutcome::Granted);
  await(holder, wish(holder, kExclusive), &first);
  world.run_for(3s);
  unlock(other);
  REQUIRE(world.run_until([&] { return first.has_value(); }, 100ms));
  REQUIRE(holder.filesystem->counters().locks_granted_here == 1);
  unlock(holder);
  REQUIRE(lock(holder, wish(holder, kExclusive, {}, 1)) == LockOutcome::Granted);
  REQUIRE(lock(other, kExclusive) == LockOutcome::Granted);
  await(other, wish(other, kExclusive, {}, 1), &second);
  CHECK_FALSE(second);  // no deadlock
}

TEST_CASE_METHOD(Delegated, "a third mount that stands still does not hold up a hand-over", "[delegations]") {
  Mount third;
  begin(&third);
  world.run_for(1s);
  (void)stat(third);
  REQUIRE(lock(holder, kExclusive) == LockOutcome::Granted);
  put(holder, 0, "b");
  unlock(holder);
  cut_off(third);
  CHECK(lock(other, kExclusive) == LockOutcome::Granted);
}

TEST_CASE_METHOD(Delegated, "a late copy of a request that was refused is not granted", "[delegations]") {
  Network& network = other.machine->env().network;
  const auto call = [&](const auto& request) {
    return unpack<protocol::MetaReply>(*run(
        world, rpc::call_packed(network, cluster.meta_address(), request.kMethod, pack(request), world.now() + 9s)));
  };
  protocol::OpenSessionRequest opening;
  opening.level = kLevel;
  opening.call.session = {7, 7};
  REQUIRE(call(opening)->code == ErrorCode::Ok);
  protocol::LockRequest request;
  request.call = {.session = opening.call.session, .sequence = 1, .answered_below = 1};
  request.inode = files[0];
  REQUIRE(lock(holder, kShared) == LockOutcome::Granted);
  cut_off(holder);
  CHECK(unpack<protocol::LockRequest::Answer>(call(request)->body)->result == protocol::LockResult::Taken);
  world.network().heal_all();
  world.run_for(4s);
  CHECK(unpack<protocol::LockRequest::Answer>(call(request)->body)->result != protocol::LockResult::Granted);
}

TEST_CASE_METHOD(Delegated, "administrators see and break locks that a mount has granted", "[delegations]") {
  REQUIRE(lock(holder, kShared, {5, 9}) == LockOutcome::Granted);
  SECTION("list") {
    const rpc::Array entries = *ask("locks.list")->get<rpc::Array>();
    REQUIRE(entries.size() == 1);
    CHECK(entries[0].get<rpc::Struct>()->at("bytes") == rpc::Value("5-9"));
    CHECK(entries[0].get<rpc::Struct>()->at("pid") == rpc::Value(42));
  }
  SECTION("list, while the holder does not answer") {
    cut_off(holder);
    const rpc::Array entries = *ask("locks.list")->get<rpc::Array>();
    REQUIRE(entries.size() == 1);
    CHECK(entries[0].get<rpc::Struct>()->at("kind") == rpc::Value("delegation"));
  }
  SECTION("break") {
    CHECK(ask("locks.break", {rpc::Value("/file")}).value() == rpc::Value(1));
    CHECK(close(holder).code() == ErrorCode::Io);
    CHECK(lock(other, kExclusive) == LockOutcome::Granted);
  }
}

TEST_CASE_METHOD(Delegated, "a dead holder delays locks as one that has a lock, and nothing else", "[delegations]") {
  REQUIRE(lock(holder, kExclusive) == LockOutcome::Granted);
  put(holder, 0, "b");
  unlock(holder);
  cut_off(holder);
  const Time died = world.now();
  CHECK(time_of([&] { CHECK(read(*other.filesystem, "file").starts_with("ba")); }) < 100ms);
  CHECK(time_of([&] { CHECK(lock(other, kShared) == LockOutcome::Taken); }) < 3100ms);
  CHECK(time_of([&] { CHECK(lock(other, kShared) == LockOutcome::Taken); }) < 100ms);
  await(other, wish(other, kExclusive), &first);
  REQUIRE(world.run_until([&] { return first.has_value(); }, 60s));
  CHECK(world.now() - died < timing::kSessionLease + 2s);
  // It was only cut off.
  await(holder, wish(holder, kExclusive), &second);
  world.network().heal_all();
  world.run_for(15s);
  CHECK_FALSE(second);
}

TEST_CASE_METHOD(Delegated, "a mount that locks no more delays nobody when it dies", "[delegations]") {
  REQUIRE(lock(holder, kShared, {0, 0}) == LockOutcome::Granted);
  SECTION("it has not asked for a lock for 2 s") { world.run_for(2100ms); }
  SECTION("it has closed the file") {
    holder.filesystem->release(holder.handles[files[0]]);
    world.run_for(20ms);
  }
  cut_off(holder);
  CHECK(time_of([&] { CHECK(lock(other, kExclusive, {1, 1}) == LockOutcome::Granted); }) < 100ms);
}

TEST_CASE_METHOD(Delegated, "a time that is set outlives an earlier write of another mount", "[delegations]") {
  constexpr std::int64_t kLongAgo = 1'000'000'000;
  put(holder, 0, "b");
  world.run_for(2ms);
  SECTION("by itself") {}
  SECTION("with the report of a write") { put(other, 1, "c"); }
  protocol::SetAttributesRequest request;
  request.inode = files[0];
  request.mtime = protocol::TimeChange{false, kLongAgo};
  REQUIRE(run(world, other.filesystem->set_attributes(request)).ok());
  REQUIRE(close(other).ok());
  CHECK(stat(holder).mtime == kLongAgo);
  if (GENERATE(false, true)) {
    request.mtime.reset();
    request.mode = 0600;
    REQUIRE(run(world, holder.filesystem->set_attributes(request)).ok());
  }
  REQUIRE(close(holder).ok());
  CHECK(stat(other).mtime == kLongAgo);
  put(holder, 0, "d");
  REQUIRE(close(holder).ok());
  CHECK(stat(other).mtime > kLongAgo);
}

/// The holder writes a file and closes it. The other mount has not written it.
struct HandedOver : Delegated {
  HandedOver() {
    for (Mount* one : {&holder, &other}) one->filesystem->release(one->handles[files[0]]);
    world.run_for(20s);
  }
  client::Opened open_on(Mount& mount, bool for_writing) {
    client::OpenFlags flags;
    flags.write = for_writing;
    const Result<client::Opened> opened = run(world, mount.filesystem->open(files[0], flags));
    REQUIRE(opened.ok());
    return *opened;
  }
  void write_on(Mount& mount, client::HandleId handle, std::uint64_t offset, const std::string& text) {
    client::PreparedWrite bytes =
        client::prepare_write(offset, Buffer::copy_of(bytes_of(text)), client::block_size_of(handle));
    const auto written = run(world, mount.filesystem->write(handle, std::move(bytes)));
    REQUIRE(written.ok());
  }
  void close_on(Mount& mount, client::HandleId handle) {
    REQUIRE(run(world, mount.filesystem->flush(handle)).ok());
    mount.filesystem->release(handle);
  }
  bool has_unsynced_bytes() {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      if (cluster.store(slot)->durable() < cluster.store(slot)->position()) return true;
    return false;
  }
};

TEST_CASE_METHOD(HandedOver, "fsync covers the writes that another mount has closed", "[delegations]") {
  const bool is_open_before = GENERATE(false, true);
  const bool for_writing = GENERATE(false, true);
  client::HandleId syncing = 0;
  if (is_open_before) {
    syncing = open_on(other, for_writing).handle;
    REQUIRE(run(world, other.filesystem->fsync(syncing, false)).ok());
  }
  const client::HandleId written = open_on(holder, true).handle;
  write_on(holder, written, 0, std::string(20'000, 'b'));
  close_on(holder, written);
  if (!is_open_before) syncing = open_on(other, for_writing).handle;
  if (for_writing) write_on(other, syncing, 0, "c");
  REQUIRE(has_unsynced_bytes());
  REQUIRE(run(world, other.filesystem->fsync(syncing, true)).ok());
  CHECK_FALSE(has_unsynced_bytes());

  // With nothing new, the next fsync asks no server.
  const Time before = world.now();
  REQUIRE(run(world, other.filesystem->fsync(syncing, true)).ok());
  CHECK(world.now() == before);
}

TEST_CASE_METHOD(HandedOver, "fsync covers closed writes although its mount is cut off from the metaserver",
                 "[delegations]") {
  const client::HandleId syncing = open_on(other, false).handle;
  REQUIRE(run(world, other.filesystem->fsync(syncing, false)).ok());
  world.network().block_both_ways(other.machine->id(), cluster.meta().id());
  world.run_for(4s);
  const client::HandleId written = open_on(holder, true).handle;
  write_on(holder, written, 0, std::string(20'000, 'b'));
  close_on(holder, written);
  REQUIRE(has_unsynced_bytes());
  REQUIRE(run(world, other.filesystem->fsync(syncing, true)).ok());
  CHECK_FALSE(has_unsynced_bytes());
}

TEST_CASE_METHOD(HandedOver, "fsync waits for offline replicas only if another mount has just written",
                 "[delegations]") {
  const bool is_written_elsewhere = GENERATE(false, true);
  const client::HandleId syncing = open_on(other, true).handle;
  if (is_written_elsewhere) {
    const client::HandleId written = open_on(holder, true).handle;
    write_on(holder, written, 0, std::string(20'000, 'b'));
    close_on(holder, written);
  }
  // This mount's own change gives the file a new ctime.
  protocol::SetAttributesRequest request;
  request.inode = files[0];
  request.mode = 0600;
  REQUIRE(run(world, other.filesystem->set_attributes(request)).ok());
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
    world.network().block_both_ways(other.machine->id(), cluster.data(slot).id());
  std::optional<Result<void>> synced;
  Scope waiting;
  waiting.spawn(detail::keep_result(other.filesystem->fsync(syncing, true), &synced));
  world.run_for(20s);
  CHECK(synced.has_value() == !is_written_elsewhere);
  world.network().heal_all();
  REQUIRE(world.run_until([&] { return synced.has_value(); }, 120s));
  CHECK(synced->ok());
}

TEST_CASE_METHOD(HandedOver, "fsync covers a write that was closed while its own open was under way", "[delegations]") {
  for (int round = 0; round < 20; ++round) {
    CAPTURE(round);
    const client::HandleId written = open_on(holder, true).handle;
    write_on(holder, written, 0, std::string(20'000, 'b'));
    world.network().faults() = {.late_per_million = 300'000, .late_max = 200ms};
    std::optional<Result<client::Opened>> opened;
    Scope opening;
    opening.spawn(detail::keep_result(other.filesystem->open(files[0], client::OpenFlags()), &opened));
    close_on(holder, written);
    REQUIRE(world.run_until([&] { return opened.has_value(); }, 60s));
    world.network().faults() = {};
    REQUIRE(opened->ok());
    const client::HandleId syncing = (*opened)->handle;
    REQUIRE(run(world, other.filesystem->fsync(syncing, true)).ok());
    CHECK_FALSE(has_unsynced_bytes());
    other.filesystem->release(syncing);
    world.run_for(20s);
  }
}

TEST_CASE_METHOD(HandedOver, "the mode that a write goes by is known without the metaserver", "[delegations]") {
  open_on(other, true);
  protocol::SetAttributesRequest request;
  request.inode = files[0];
  request.mode = S_ISUID | 0755;
  REQUIRE(run(world, holder.filesystem->set_attributes(request)).ok());
  SECTION("the metaserver is asked while it answers") {
    const Result<protocol::Attributes> current = run(world, other.filesystem->current_attributes(files[0]));
    REQUIRE(current.ok());
    CHECK((current->mode & S_ISUID) != 0);
  }
  SECTION("the wait for it is short") {
    cut_off(other);
    const Time before = world.now();
    CHECK(run(world, other.filesystem->current_attributes(files[0])).ok());
    CHECK(world.now() - before < 1s);
  }
}

TEST_CASE_METHOD(HandedOver, "a file that was just closed is not written elsewhere", "[delegations]") {
  const client::HandleId handle = open_on(holder, true).handle;
  const bool for_writing = GENERATE(false, true);
  const bool is_closed = GENERATE(false, true);
  if (is_closed) close_on(holder, handle);
  const Time before = world.now();
  CHECK(open_on(other, for_writing).is_written_elsewhere == !is_closed);
  CHECK(world.now() - before < timing::kUnmarkAfter);
}

}  // namespace mendfs::sim

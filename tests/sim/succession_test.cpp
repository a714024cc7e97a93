// One worker of a mount follows another, after an upgrade or a crash.
#include <catch2/catch.hpp>

#include "client/state/notes.h"
#include "protocol/common/timing.h"
#include "rpc/client.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/kept_mount.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {

namespace {

/// The mount of SmallFiles is the other one.
struct Workers : SmallFiles {
  Workers() : SmallFiles(1, 3), machine(cluster.new_client()), kept(machine.env(), cluster.mount_options(machine)) {
    crash();
    inode = *run(world, make_path(fs(), "/file", S_IFREG | 0644));
    handle = open();
  }

  client::Filesystem& fs() { return kept.filesystem(); }
  void crash() { REQUIRE(run(world, kept.start_worker()).ok()); }
  void live_for(Duration life) {
    std::optional<Result<void>> unheard;
    Scope scope;
    scope.spawn(detail::keep_result(kept.start_worker(), &unheard));
    world.run_for(life);
  }
  void change(bool is_upgrade) {
    if (is_upgrade) REQUIRE(run(world, kept.hand_over()));
    crash();
  }
  client::HandleId open() { return run(world, fs().open_found(inode, {.write = true}))->handle; }
  ErrorCode put(std::optional<std::uint64_t> offset, const std::string& bytes) {
    auto prepared = client::prepare_write(offset.value_or(0), Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
    return run(world, fs().write(handle, std::move(prepared), {.append = !offset})).code();
  }
  void deliver() {
    REQUIRE(world.run_until([&] { return fs().counters().bytes_queued == 0; }));
  }
  ErrorCode sync() { return run(world, fs().fsync(handle, false)).code(); }
  std::string content() { return *run(world, content_of_inode(*filesystem, inode)); }
  client::LockOutcome lock(client::Filesystem& by, client::HandleId through) {
    client::LockWish wish;
    wish.handle = through;
    wish.inode = inode;
    wish.lock.type = protocol::LockType::Exclusive;
    return *run(world, by.lock(wish));
  }

  SimProcess& machine;
  KeptMount kept;
  InodeNumber inode = 0;
  client::HandleId handle = 0;
};

TEST_CASE("a writer with nothing queued goes on, though no recovery would find its size", "[succession]") {
  const bool is_upgrade = GENERATE(false, true);
  const bool appends = GENERATE(false, true);
  Workers mount;
  const std::string block(4096, 'a');
  REQUIRE(mount.put(appends ? std::nullopt : std::optional(9000), block) == ErrorCode::Ok);
  mount.deliver();
  const Time begun = mount.world.now();
  mount.change(is_upgrade);
  mount.change(is_upgrade);
  CHECK(mount.put(std::nullopt, "b") == ErrorCode::Ok);
  CHECK(mount.sync() == ErrorCode::Ok);
  CHECK(run(mount.world, make_path(mount.fs(), "/folder", S_IFDIR | 0755)).ok());
  CHECK(mount.world.now() - begun < 1s);
  CHECK(mount.content() == std::string(appends ? 0 : 9000, '\0') + block + "b");
}

TEST_CASE("bytes that die with a worker are an error", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(1, "queued") == ErrorCode::Ok);
  SECTION("for their writer, under all later workers") {
    for (const bool is_upgrade : {false, true, false}) {
      mount.change(is_upgrade);
      CHECK(mount.put(0, "more") == ErrorCode::Io);
      CHECK(run(mount.world, mount.fs().flush(mount.handle)).code() == ErrorCode::Io);
      CHECK(mount.sync() == ErrorCode::Io);
    }
    mount.handle = mount.open();
  }
  SECTION("for the next fsync, if a mapping has outlived its descriptor") {
    if (GENERATE(false, true)) mount.crash();  // the mapping still has the handle
    mount.fs().release(mount.handle);
    mount.crash();
    mount.world.run_for(60s);
    mount.handle = mount.open();
    CHECK(mount.sync() == ErrorCode::Io);
  }
  CHECK(mount.sync() == ErrorCode::Ok);
}

TEST_CASE("an append is an error if its session lapses before the next worker can report it", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(std::nullopt, std::string(4096, 'a')) == ErrorCode::Ok);
  mount.deliver();
  mount.kept.kill();
  mount.world.run_for(kFaultFeltFor);
  mount.crash();
  CHECK(mount.sync() == ErrorCode::Io);
}

TEST_CASE("an fsync covers what an earlier worker has written and closed", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(0, std::string(100'000, 'a')) == ErrorCode::Ok);
  REQUIRE(run(mount.world, mount.fs().flush(mount.handle)).ok());
  mount.fs().release(mount.handle);
  if (GENERATE(false, true)) REQUIRE(run(mount.world, mount.kept.hand_over()));
  mount.kept.kill();
  for (Slot slot = 0; slot < mount.cluster.slot_count(); ++slot) mount.cluster.data(slot).power_cut();
  mount.cluster.start_all();
  mount.crash();
  mount.handle = mount.open();
  CHECK(mount.sync() == ErrorCode::Io);
}

TEST_CASE("a power cut loses no change that an earlier worker has answered", "[succession]") {
  const bool is_upgrade = GENERATE(false, true);
  Workers mount;
  protocol::SetAttributesRequest longer;
  longer.inode = mount.inode;
  longer.size = 4096;
  REQUIRE(run(mount.world, mount.fs().set_attributes(longer)).ok());
  protocol::SetAttributesRequest chmod;
  chmod.inode = mount.inode;
  chmod.mode = 0600;
  REQUIRE(run(mount.world, mount.fs().set_attributes(chmod)).ok());
  REQUIRE(run(mount.world, make_path(mount.fs(), "/folder", S_IFDIR | 0755)).ok());
  mount.change(is_upgrade);
  mount.cluster.meta().power_cut();
  mount.cluster.start(mount.cluster.meta());

  CHECK(mount.sync() == ErrorCode::Ok);
  const auto witness = mount.mount(mount.cluster.new_client());
  CHECK(run(mount.world, find_path(*witness, "/folder")).ok());
  const Result<protocol::Attributes> file = run(mount.world, witness->get_attributes(mount.inode));
  REQUIRE(file.ok());
  CHECK(file->size == 4096);
  CHECK((file->mode & 0777) == 0600);
}

TEST_CASE("a lock outlives its worker, or its loss is an error", "[succession]") {
  Workers mount;
  const client::HandleId other = run(mount.world, mount.filesystem->open(mount.inode, {}))->handle;
  REQUIRE(mount.lock(mount.fs(), mount.handle) == client::LockOutcome::Granted);
  const bool is_upgrade = GENERATE(false, true);
  for (const Duration rest : {0s, 30s}) {
    mount.change(is_upgrade);
    mount.world.run_for(rest);
    CHECK(mount.lock(*mount.filesystem, other) == client::LockOutcome::Taken);
    CHECK(mount.sync() == ErrorCode::Ok);
  }
  SECTION("the session lapses between two workers") {
    if (is_upgrade) REQUIRE(run(mount.world, mount.kept.hand_over()));
    mount.kept.kill();
    mount.world.run_for(kFaultFeltFor);
    mount.crash();
    CHECK(mount.sync() == ErrorCode::Io);
  }
  SECTION("it is released") { REQUIRE(run(mount.world, mount.fs().unlock(mount.inode, {}, {})).ok()); }
  SECTION("its process closes the file, and that waits for a write") {
    REQUIRE(mount.put(1, "queued") == ErrorCode::Ok);
    Scope().spawn(mount.fs().end_locks(mount.inode, 0));
    mount.crash();
  }
  SECTION("its handle is closed just before a crash") {
    mount.fs().release(mount.handle);
    mount.crash();
  }
  SECTION("the worker dies before it hears that it is released") {
    std::optional<Result<client::LockOutcome>> unheard;
    Scope().spawn(detail::keep_result(mount.fs().unlock(mount.inode, {}, {}), &unheard));
    mount.crash();
  }
  mount.world.run_for(1s);
  CHECK(mount.lock(*mount.filesystem, other) == client::LockOutcome::Granted);
}

TEST_CASE("the release of a lock tells of what an earlier worker has written under it", "[succession]") {
  Workers mount;
  REQUIRE(mount.lock(mount.fs(), mount.handle) == client::LockOutcome::Granted);
  REQUIRE(mount.put(0, "written") == ErrorCode::Ok);
  mount.deliver();
  mount.change(GENERATE(false, true));
  mount.world.run_for(5s);
  const auto change_seen = [&] { return run(mount.world, mount.filesystem->get_attributes(mount.inode))->change; };
  const std::uint64_t before = change_seen();
  REQUIRE(run(mount.world, mount.fs().unlock(mount.inode, {}, {})).ok());
  // The answer to an unlock does not wait until other mounts have heard of the change.
  mount.world.run_for(10ms);
  CHECK(change_seen() != before);
}

TEST_CASE("a lock stays, and only once, wherever the next worker dies too", "[succession]") {
  Workers mount;
  const client::HandleId other = run(mount.world, mount.filesystem->open(mount.inode, {}))->handle;
  for (Duration life = 0ms; life < 40ms; life += 1ms) {
    CAPTURE(life);
    REQUIRE(mount.lock(mount.fs(), mount.handle) == client::LockOutcome::Granted);
    mount.live_for(life);
    mount.crash();
    REQUIRE(mount.sync() == ErrorCode::Ok);
    REQUIRE(mount.lock(*mount.filesystem, other) == client::LockOutcome::Taken);
    REQUIRE(run(mount.world, mount.fs().unlock(mount.inode, {}, {})).ok());
  }
}

TEST_CASE("a new file whose size cannot be recovered holds up no other call", "[succession]") {
  Workers mount;
  protocol::MakeRequest request;
  request.parent = *run(mount.world, make_path(mount.fs(), "/own", S_IFDIR | 0755));
  request.name = "new";
  request.mode = S_IFREG | 0644;
  REQUIRE((run(mount.world, mount.fs().create(request, {.write = true}))->attributes.mode & protocol::kSizeIsOwed) !=
          0);
  mount.kept.kill();
  mount.cluster.data(0).kill();
  mount.world.run_for(kFaultFeltFor);
  mount.crash();
  CHECK(run(mount.world, make_path(mount.fs(), "/folder", S_IFDIR | 0755)).ok());
}

TEST_CASE("a new worker that asks twice waits for the sizes of its own files, and can clone them", "[succession]") {
  Workers mount;
  SimProcess& machine = mount.cluster.new_client();
  KeptMount other(machine.env(), mount.cluster.mount_options(machine));
  REQUIRE(run(mount.world, other.start_worker()).ok());
  REQUIRE(mount.put(0, std::string(4096, 'a')) == ErrorCode::Ok);
  REQUIRE(run(mount.world, mount.fs().flush(mount.handle)).ok());
  mount.fs().release(mount.handle);
  // While a dataserver hears of no fence, the first question is refused, and the other mount gets the newest fence.
  mount.cluster.data(0).loop().set_paused(true);
  std::optional<Result<void>> started;
  std::optional<Result<void>> unheard;
  Scope scope;
  scope.spawn(detail::keep_result(mount.kept.start_worker(), &started));
  mount.world.run_for(1s);
  scope.spawn(detail::keep_result(other.start_worker(), &unheard));
  mount.world.run_for(timing::kSessionRenew + 1s);
  mount.cluster.data(0).loop().set_paused(false);
  REQUIRE(mount.world.run_until([&] { return started.has_value(); }));
  REQUIRE(started->ok());
  Layout layout;
  CHECK(run(mount.world, clone_to_path(mount.fs(), mount.inode, "/clone", &layout)).code() == ErrorCode::Ok);
}

TEST_CASE("a handle reads all that others have written since its note", "[succession]") {
  Workers mount;
  mount.fs().release(mount.handle);
  REQUIRE(run(mount.world, overwrite_path(*mount.filesystem, "/file", "old")).ok());
  mount.world.run_for(20s);
  const client::HandleId reader = run(mount.world, mount.fs().open(mount.inode, {}))->handle;
  mount.write(run(mount.world, mount.filesystem->open(mount.inode, {.write = true}))->handle, 'n');
  mount.world.run_for(5s);
  mount.crash();
  CHECK(run(mount.world, mount.fs().read(reader, 0, SmallFiles::kSize))->size() == SmallFiles::kSize);
}

TEST_CASE("a hole is reported though the dead worker's session has lapsed", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(1 << 20, "end") == ErrorCode::Ok);
  mount.deliver();
  mount.kept.kill();
  mount.world.run_for(kFaultFeltFor);
  mount.crash();
  CHECK(mount.sync() == ErrorCode::Ok);
  CHECK(protocol::may_have_holes(run(mount.world, mount.filesystem->get_attributes(mount.inode))->mode));
  CHECK(mount.content().ends_with("end"));
}

TEST_CASE("a deleted file stays while a handle of an earlier worker is open", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(0, "kept") == ErrorCode::Ok);
  mount.deliver();
  REQUIRE(run(mount.world, remove_path(mount.fs(), "/file")).ok());
  mount.change(GENERATE(false, true));
  mount.world.run_for(60s);
  CHECK(text_of(run(mount.world, mount.fs().read(mount.handle, 0, 10))->view()) == "kept");
  mount.fs().release(mount.handle);
  mount.world.run_for(20s);
  CHECK_FALSE(run(mount.world, mount.filesystem->get_attributes(mount.inode)).ok());
}

TEST_CASE("the right to append to a closed file does not pass from upgrade to upgrade", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(std::nullopt, "a") == ErrorCode::Ok);
  const bool is_closed = GENERATE(false, true);
  if (is_closed) mount.fs().release(mount.handle);
  mount.change(true);
  CHECK(mount.kept.ledger().read<client::LocksNote>()->empty() == is_closed);
  const client::HandleId other = run(mount.world, mount.filesystem->open(mount.inode, {.write = true}))->handle;
  const auto bytes = client::prepare_write(0, Buffer::copy_of(bytes_of("b")), kBlockSizeDefault);
  REQUIRE(run(mount.world, mount.filesystem->write(other, bytes, {.append = true})).ok());
  mount.handle = mount.open();
  REQUIRE(mount.put(std::nullopt, "c") == ErrorCode::Ok);
  REQUIRE(mount.sync() == ErrorCode::Ok);
  CHECK(mount.content() == "abc");
}

TEST_CASE("a metaserver loads all files of a claim together", "[succession]") {
  Workers mount;
  for (int i = 0; i < 400; ++i) {
    mount.inode = *run(mount.world, make_path(mount.fs(), "/" + std::to_string(i), S_IFREG | 0644));
    mount.handle = run(mount.world, mount.fs().open_found(mount.inode, {}))->handle;
    REQUIRE(mount.lock(mount.fs(), mount.handle) == client::LockOutcome::Granted);
  }
  mount.world.run_for(5s);
  REQUIRE(run(mount.world, mount.kept.hand_over()));
  mount.cluster.start(mount.cluster.meta());  // with nothing in memory
  mount.world.run_for(5s);
  const Time begun = mount.world.now();
  mount.crash();
  REQUIRE(run(mount.world, mount.fs().unlock(mount.inode, {}, {})).ok());
  CHECK(mount.world.now() - begun < 500ms);
}

TEST_CASE("the ledger has no handle that was not given out", "[succession]") {
  Workers mount;
  std::optional<Result<client::Opened>> opened;
  Scope scope;
  scope.spawn(detail::keep_result(mount.fs().open(mount.inode, {.write = true}), &opened));
  REQUIRE(mount.world.run_until([&] { return mount.kept.ledger().read<client::HandleNote>()->size() == 2; }));
  CHECK(opened.has_value());
}

TEST_CASE("the queue does not fill up between the pauses of a hand-over", "[succession]") {
  Workers mount;
  const std::string piece(std::size_t{1} << 20, 'a');
  (void)mount.fs().settle();
  const bool is_cancelled = GENERATE(false, true);
  if (is_cancelled) mount.fs().cancel_hand_over();
  for (std::uint64_t i = 0; i < 4; ++i) REQUIRE(mount.put(i * piece.size(), piece) == ErrorCode::Ok);
  CHECK((mount.fs().counters().bytes_queued > 3 * piece.size()) == is_cancelled);
}

TEST_CASE("a time that was set on an open file outlives the worker", "[succession]") {
  Workers mount;
  REQUIRE(mount.put(0, "copied") == ErrorCode::Ok);
  mount.deliver();
  protocol::SetAttributesRequest request;
  request.inode = mount.inode;
  request.mtime.emplace().time = 12345;
  REQUIRE(run(mount.world, mount.fs().set_attributes(request)).ok());
  mount.crash();
  CHECK(run(mount.world, mount.filesystem->get_attributes(mount.inode))->mtime == 12345);
}

TEST_CASE("a close after an upgrade tells of bytes that arrived after their report", "[succession]") {
  Workers mount;
  const auto content_change = [&] {
    return run(mount.world, mount.filesystem->get_attributes(mount.inode))->content_change;
  };
  const auto pause_dataservers = [&](bool are_paused) {
    for (Slot slot = 0; slot < 3; ++slot) mount.cluster.data(slot).loop().set_paused(are_paused);
  };
  REQUIRE(mount.put(0, "old") == ErrorCode::Ok);
  REQUIRE(mount.sync() == ErrorCode::Ok);
  const std::uint64_t written = content_change();
  // The report for this write also has the time of the next one.
  REQUIRE(mount.put(3, "er") == ErrorCode::Ok);
  mount.deliver();
  pause_dataservers(true);
  REQUIRE(mount.put(0, "new") == ErrorCode::Ok);
  mount.world.run_for(1500ms);
  const std::uint64_t reported = content_change();
  REQUIRE(reported > written);
  pause_dataservers(false);
  mount.deliver();
  mount.change(GENERATE(true, false));
  mount.world.run_for(2s);
  mount.fs().release(mount.handle);
  mount.world.run_for(2s);
  CHECK(content_change() > reported);
}

TEST_CASE("no worker serves while a dataserver may take a late write of the dead one", "[succession]") {
  Workers mount;
  mount.cluster.data(0).power_cut();  // nobody can tell that from a partition
  const Time begun = mount.world.now();
  mount.crash();
  CHECK(mount.world.now() - begun >= timing::kWriteGrant - timing::kHeartbeatEvery);
}

TEST_CASE("an upgrade after a crash waits until the kernel has dropped the dead worker's names", "[succession]") {
  Workers mount;
  const Time crashed = mount.world.now();
  mount.crash();
  REQUIRE(run(mount.world, mount.kept.hand_over()));
  CHECK(mount.world.now() - crashed >= timing::kCacheTrust);
}

TEST_CASE("no session stays open, wherever the next worker dies too", "[succession]") {
  Workers mount;
  const auto session_count = [&] {
    const Result<rpc::Value> status =
        run(mount.world, rpc::call(mount.machine.env().network, mount.cluster.meta_address(), "ring.status", {},
                                   mount.world.now() + 20s));
    return rpc::structs(*status->get<rpc::Struct>(), "sessions").size();
  };
  const std::size_t before = session_count();
  // The first lives that are long enough to open a session are too short to hear the answer.
  int opened = 0;
  for (Duration life = 250us; opened < 2; life += 250us) {
    CAPTURE(life);
    REQUIRE(life < 100ms);
    mount.live_for(life);
    mount.kept.kill();
    mount.world.run_for(100ms);
    if (session_count() > before) ++opened;
    mount.crash();
    REQUIRE(session_count() == before);
  }
}

TEST_CASE("a handle that is released during a takeover does not return to the ledger", "[succession]") {
  Workers mount;
  REQUIRE(mount.lock(mount.fs(), mount.handle) == client::LockOutcome::Granted);
  mount.kept.kill();
  mount.world.run_for(kFaultFeltFor);  // The next worker has to note that the handle has lost its lock.
  std::optional<Result<void>> started;
  Scope scope;
  scope.spawn(detail::keep_result(mount.kept.start_worker(), &started));
  REQUIRE(mount.world.run_until([&] { return !mount.fs().written_files().empty(); }));
  REQUIRE_FALSE(started.has_value());
  // The front end does this for a release that has to wait until the worker serves.
  const_cast<client::Ledger&>(mount.kept.ledger()).erase(client::NoteKind::Handle, mount.handle);
  REQUIRE(mount.world.run_until([&] { return started.has_value(); }));
  mount.crash();
  CHECK(mount.fs().written_files().empty());
}

TEST_CASE("a worker that has not heard of the level yet drops no field from a note", "[succession]") {
  std::vector<std::uint64_t> memory(1000);
  ProgramLevels next_release{.newest = kLevel + 1};
  for (const Level heard : {next_release.newest, kLevel}) {
    const WithLevels worker(next_release);
    const AtLevel level(heard);
    client::Ledger(memory).put(7, client::FileNote());
    CHECK(client::Ledger(memory).read<client::FileNote>().ok());
  }
  // The note still has the field of the trial level, which this release cannot read.
  CHECK(client::Ledger(memory).read<client::FileNote>().code() == ErrorCode::Refused);
}

TEST_CASE("a ledger uses its memory again, and refuses to be read once it has overflowed", "[succession]") {
  std::vector<std::uint64_t> memory(100);
  client::MountNote note;
  for (std::uint64_t round = 0; round < 100; ++round) {
    note.unfenced.assign(round % 3, SessionId{round, round});
    client::Ledger(memory).put(7, note);
    CHECK(client::Ledger(memory).read<client::MountNote>()->at(7).unfenced == note.unfenced);
  }
  note.unfenced.resize(100);
  client::Ledger(memory).put(7, note);
  CHECK(client::Ledger(memory).read<client::MountNote>().code() == ErrorCode::NoSpace);
}

}  // namespace

}  // namespace mendfs::sim

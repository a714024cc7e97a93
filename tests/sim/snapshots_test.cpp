// The numbers are those of the table in docs/decisions/0032-snapshots.md.
#include <catch2/catch.hpp>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/copy_audit.h"
#include "tests/sim/cluster/frozen_files.h"
#include "tests/sim/seeds/snapshotter.h"

namespace mendfs::sim {

TEST_CASE_METHOD(FrozenFiles, "a snapshot keeps its bytes, and gives their space back", "[snapshots]") {
  if (GENERATE(false, true)) clone("base", "clone");
  world.run_for(1s);
  REQUIRE(take("monday"));
  // 8: it knows the layers of before.
  const auto other = mount(cluster.new_client());
  const client::HandleId reading = open_frozen(*other, "monday/base");
  SECTION("after a write") { change("base", 10, "new"); }
  SECTION("after a truncate") { truncate("base", GENERATE(0u, 100u, 9000u)); }
  SECTION("after a deletion") { remove("base"); }
  SECTION("after a move") {
    migrate();
    CHECK(run(world, filesystem->open_found(number_of("monday/base"), {}))->attributes.layout.copy_count == 3);
    change("base", 10, "new");
  }
  world.run_for(20s);
  CHECK(read_all(*other, reading) == base);
  CHECK(frozen("monday/base") == base);
  other->release(reading);
  for (const char* name : {"base", "clone"})
    if (find(std::string("/") + name).ok()) remove(name);
  world.run_for(20s);
  CHECK(frozen("monday/base") == base);
  drop("monday");
  CHECK(world.run_until([&] { return stored().empty(); }, 90s));
}

TEST_CASE_METHOD(FrozenFiles, "3: a writer on another mount is not asked, and loses nothing", "[snapshots]") {
  const auto writer = mount(cluster.new_client());
  const client::HandleId handle = open(*writer, "base", true);
  write_at(*writer, handle, kSize, "unreported");
  world.run_for(100ms);
  REQUIRE(take("monday"));
  write_at(*writer, handle, 5, "later");
  sync_and_close(*writer, handle);
  CHECK(frozen("monday/base") == base + "unreported");
  CHECK(content("base") == with(base, 5, "later") + "unreported");
}

TEST_CASE_METHOD(FrozenFiles, "4: a file whose size is owed is whole in the snapshot", "[snapshots]") {
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  REQUIRE(run(world, make_path(*writer, "/own", S_IFDIR | 0755)).ok());
  REQUIRE(run(world, make_path(*writer, "/own/new", S_IFREG | 0644, "the paper", false)).ok());
  REQUIRE(run(world, rename_path(*writer, "/own/new", "/own/paper")).ok());
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  REQUIRE(take("monday"));
  CHECK(frozen("monday/own/paper") == "the paper");
}

TEST_CASE_METHOD(FrozenFiles, "5, 7: no page is in a snapshot without its log, however late the seals", "[snapshots]") {
  const auto database = mount(cluster.new_client());
  const client::HandleId table = open(*database, "base", true);
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
    world.network().block_both_ways(cluster.meta().id(), cluster.data(slot).id());
  CHECK_FALSE(take("monday"));
  CHECK(find("/.snap/monday").code() == ErrorCode::NotFound);
  REQUIRE(run(world, make_path(*database, "/log", S_IFREG | 0644, "undo")).ok());
  write_at(*database, table, 0, "page");
  REQUIRE(run(world, database->fsync(table, true)).ok());
  world.network().heal_all();
  REQUIRE(is_shown_soon("monday"));
  CHECK(find("/.snap/monday/log").code() == ErrorCode::NotFound);
  CHECK(frozen("monday/base") == base);
}

TEST_CASE_METHOD(FrozenFiles, "6: a write that one holder has does not come into a snapshot later", "[snapshots]") {
  SimProcess& machine = cluster.new_client();
  auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  // After these it writes to all holders by itself.
  for (int i = 0; i < 3; ++i) {
    write_at(*writer, handle, 0, base.substr(0, kBlock));
    REQUIRE(run(world, writer->fsync(handle, true)).ok());
  }
  const std::vector<Slot> both = holders("base", 0);
  world.network().block_both_ways(machine.id(), cluster.data(both.at(GENERATE(0u, 1u))).id());
  write_at(*writer, handle, 0, std::string(kBlock, 'D'));
  world.run_for(20ms);
  writer.reset();
  if (!take("monday")) REQUIRE(is_shown_soon("monday"));
  const std::string first = frozen("monday/base");
  world.run_for(30s);
  for (const Slot slot : both) {
    cluster.data(slot).kill();
    CHECK(frozen("monday/base") == first);
    cluster.start_all();
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }
}

TEST_CASE_METHOD(FrozenFiles, "6: nor does one that a repair has brought to the primary", "[snapshots]") {
  migrate();
  const std::string block(2 * kBlock, 'D');
  SimProcess& machine = cluster.new_client();
  auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  for (int i = 0; i < 3; ++i) {
    write_at(*writer, handle, 0, base.substr(0, block.size()));
    REQUIRE(run(world, writer->fsync(handle, true)).ok());
  }
  const std::vector<Slot> three = holders("base", 0);
  // Not later: an open checks all copies, and would repair the third one.
  const protocol::Attributes file = attributes("base");
  world.run_for(200ms);
  for (const Slot slot : {three.at(0), three.at(2)})
    world.network().block_both_ways(machine.id(), cluster.data(slot).id());
  write_at(*writer, handle, 0, block);
  world.run_for(20ms);
  writer.reset();
  // So this read has the primary repaired, and leaves the third copy alone.
  SimProcess& other = cluster.new_client();
  world.network().block_both_ways(other.id(), cluster.data(three[2]).id());
  const auto reader = mount(other);
  (void)read_all(*reader, open(*reader, "base", false));
  const auto version_on = [&](Slot slot) {
    return cluster.store(slot)->find(file.data(), {0, file.layout.slot_count, 1})->front().version;
  };
  for (int i = 0; i < 20 && version_on(three[0]) != version_on(three[1]); ++i) world.run_for(100ms);
  REQUIRE(version_on(three[0]) == version_on(three[1]));

  if (!take("monday")) REQUIRE(is_shown_soon("monday"));
  CHECK(version_on(three[2]) == version_on(three[1]));
  Journal journal;
  CopyAudit copies(other.env(), cluster, journal);
  world.network().heal_all();
  const Result<client::Opened> kept = run(world, filesystem->open_found(number_of("monday/base"), {}));
  REQUIRE(kept.ok());
  CHECK(run(world, copies.compare(kept->attributes)) == "");
  CHECK(frozen("monday/base") == with(base, 0, block));
}

TEST_CASE_METHOD(FrozenFiles, "7: only open files wait for a dataserver, and a power cut takes nothing",
                 "[snapshots]") {
  REQUIRE(run(world, make_path(*filesystem, "/closed", S_IFREG | 0644, base, false)).ok());
  REQUIRE(take("synced"));
  cut_power_of_dataservers();
  CHECK(frozen("synced/closed") == base);

  const client::HandleId handle = open(*filesystem, "base", true);
  cluster.data(0).kill();
  world.run_for(5s);
  CHECK_FALSE(take("pending"));
  CHECK(ask_folder(folder_request(folder_op::ListSnapshots{})).snapshots.at(1).is_pending);
  filesystem->release(handle);
  remove("base");
  CHECK(take("shown"));
  cluster.start_all();
  REQUIRE(is_shown_soon("pending"));
  CHECK(frozen("pending/base") == base);
}

TEST_CASE_METHOD(FrozenFiles, "9: who reads a deleted snapshot gets no newer bytes", "[snapshots]") {
  REQUIRE(take("monday"));
  SimProcess& machine = cluster.new_client();
  client::Options options = cluster.mount_options(machine);
  options.timeout = 20s;
  const auto reader = run(world, mount_patiently(machine.env(), options));
  const client::HandleId reading = open_frozen(*reader, "monday/base");
  if (GENERATE(false, true)) world.network().block_both_ways(machine.id(), cluster.meta().id());
  drop("monday");
  world.run_for(GENERATE(0s, 9s));
  change("base", 0, "new");
  CHECK_FALSE(run(world, reader->read(reading, 0, 100)).ok());
}

TEST_CASE_METHOD(FrozenFiles, "10: no snapshot is taken while a restore may hide a writer", "[snapshots]") {
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  world.run_for(12s);
  const std::string checkpoint = make_checkpoint();
  (void)open(*writer, "base", true);
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  restore_under_mounts(checkpoint);
  REQUIRE(run(world, filesystem->statfs()).ok());
  // A connection from before the restore may be tried first.
  ErrorCode code = ErrorCode::OutcomeUnknown;
  for (int i = 0; i < 3 && code == ErrorCode::OutcomeUnknown; ++i)
    code = attempt(folder_request(folder_op::CreateSnapshot{"monday"})).code();
  CHECK(code == ErrorCode::Busy);

  // No session ends while the leader stands still.
  cluster.meta().loop().set_paused(true);
  world.run_for(50s);
  cluster.meta().loop().set_paused(false);
  world.run_for(2s);
  CHECK(attempt(folder_request(folder_op::CreateSnapshot{"monday"})).code() == ErrorCode::Busy);
  world.run_for(15s);
  CHECK(take("monday"));
}

TEST_CASE_METHOD(FrozenFiles, "11: a restored checkpoint has its snapshot, and the newest bytes", "[snapshots]") {
  if (GENERATE(false, true)) clone("base", "clone");
  REQUIRE(take("monday"));
  const std::string checkpoint = make_checkpoint();
  std::string expected = with(base, 10, "new");
  SECTION("of a file that was written") { change("base", 10, "new"); }
  SECTION("that was cut") {
    truncate("base", 0);
    expected.clear();
  }
  SECTION("that was moved") {
    migrate();
    change("base", 10, "new");
  }
  SECTION("that has later snapshots") {
    change("base", 10, "old");
    REQUIRE(take("unknown"));
    change("base", 10, "new");
  }
  SECTION("that was written and deleted") {
    change("base", 10, "new");
    remove("base");
    expected = "(gone)";
  }
  world.run_for(30s);
  restore(checkpoint);
  CHECK((find("/base").ok() ? content("base") : "(gone)") == expected);
  if (find("/base").ok()) change("base", 0, "after");
  world.run_for(30s);
  CHECK(frozen("monday/base") == base);
}

TEST_CASE_METHOD(FrozenFiles, "12: a restored checkpoint drops the snapshots that were deleted", "[snapshots]") {
  REQUIRE(take("monday"));
  if (GENERATE(false, true)) change("base", 0, "one");
  const std::string checkpoint = make_checkpoint();
  drop("monday");
  world.run_for(20s);
  REQUIRE(is_merged("base"));
  change("base", 0, "two");
  restore(checkpoint);
  CHECK(find("/.snap/monday").code() == ErrorCode::NotFound);
  world.run_for(30s);
  CHECK(content("base") == with(base, 0, "two"));
}

TEST_CASE_METHOD(FrozenFiles, "13: a write between a new session and its mark changes no snapshot", "[snapshots]") {
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  world.run_for(40s);
  human.set_redundancy(2, 4 * kBlock);
  world.run_for(20s);
  REQUIRE(take("monday"));
  world.network().heal_all();
  world.network().clog(machine.id(), cluster.meta().id(), 200ms);
  REQUIRE(world.run_until([&] { return machine.log().contains("opening a new one"); }));
  // So the seal comes after the write.
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
    world.network().clog(cluster.meta().id(), cluster.data(slot).id(), 600ms);
  world.run_for(std::chrono::milliseconds(GENERATE(range(0, 300, 100))));
  write_at(*writer, handle, 0, std::string(kBlock, 'L'));
  world.run_for(2s);
  sync_and_close(*writer, handle);
  CHECK((frozen("monday/base") == base));
  CHECK((content("base") == with(base, 0, std::string(kBlock, 'L'))));
}

TEST_CASE_METHOD(FrozenFiles, "13: a writer that comes back from a lost session changes no snapshot", "[snapshots]") {
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  const auto cut_off_dataservers = [&](const SimProcess& process) {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      world.network().block_both_ways(process.id(), cluster.data(slot).id());
  };
  cut_off_dataservers(machine);
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  write_at(*writer, handle, 0, std::string(kBlock, 'L'));
  world.run_for(40s);
  REQUIRE(take("monday"));
  const bool is_deleted = GENERATE(false, true);
  if (is_deleted) remove("base");
  world.run_for(20s);
  world.network().heal_all();
  // So the seal comes after the write.
  cut_off_dataservers(cluster.meta());
  world.run_for(8s);
  world.network().heal_all();
  const Result<void> synced = run(world, writer->fsync(handle, false));
  CHECK(frozen("monday/base") == base);
  if (is_deleted) return;
  CHECK(synced.ok());
  CHECK(content("base") == with(base, 0, std::string(kBlock, 'L')));
}

TEST_CASE_METHOD(FrozenFiles, "14: a deleted file that a snapshot has cannot be changed by its number", "[snapshots]") {
  protocol::SetAttributesRequest cut;
  cut.inode = attributes("base").inode;
  cut.size = 0;
  REQUIRE(take("monday"));
  remove("base");
  world.run_for(20s);
  const auto other = mount(cluster.new_client());
  client::OpenFlags flags;
  flags.write = true;
  CHECK(run(world, other->open_found(cut.inode, flags)).code() == ErrorCode::StaleHandle);
  CHECK(run(world, other->set_attributes(cut)).code() == ErrorCode::StaleHandle);
  CHECK(frozen("monday/base") == base);
}

TEST_CASE_METHOD(FrozenFiles, "what only a snapshot has is mended, rebuilt and counted as damaged", "[snapshots]") {
  REQUIRE(take("monday"));
  const protocol::Attributes file = attributes("base");
  const std::vector<Slot> both = holders("base", 0);
  if (GENERATE(false, true)) truncate("base", 0);
  remove("base");
  world.run_for(20s);
  const auto flip = [&](Slot slot) {
    const BlockRun first{0, file.layout.slot_count, 1};
    const auto flipped = run(world, cluster.store(slot)->damage(file.data(), first, store::DamageMode::Flip, 1));
    REQUIRE(flipped.ok());
  };
  flip(both[0]);
  const client::HandleId handle = open_frozen(*filesystem, "monday/base");
  CHECK(read_all(*filesystem, handle) == base);
  world.run_for(5s);
  human.add();
  REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
  human.drain(both[1]);
  REQUIRE(world.run_until([&] { return !human.is_busy() && cluster.healthy(); }, 300s));
  CHECK(frozen("monday/base") == base);

  for (const Slot slot : cluster.lists().find(range_of(0, file.layout))->slots()) flip(slot);
  CHECK(read_all(*filesystem, handle) == kUnreadable);
  world.run_for(10s);
  const rpc::Value damaged = ask("ns.damaged", {});
  const rpc::Array& files = *damaged.get<rpc::Struct>()->at("files").get<rpc::Array>();
  REQUIRE(files.size() == 1);
  CHECK(*files[0].get<rpc::Struct>()->at("path").get<std::string>() == "/.snap/monday/base");
}

TEST_CASE_METHOD(FrozenFiles, "a snapshot in which a file differs is a version of it", "[snapshots]") {
  REQUIRE(take("monday"));
  CHECK(versions("base").empty());
  change("base", 0, "new");
  world.run_for(1s);
  REQUIRE(take("tuesday"));
  const std::vector<protocol::TrashEntry> older = versions("base");
  REQUIRE(older.size() == 1);
  CHECK(older[0].snapshot == "monday");
  ask_folder(folder_request(folder_op::RestoreVersion{1}, "base"));
  change("base", 700, "again");
  CHECK(content("base") == with(base, 700, "again"));
  CHECK(content(versions("base").at(0).inode) == with(base, 0, "new"));
  CHECK(frozen("monday/base") == base);
}

TEST_CASE_METHOD(FrozenFiles, "a file is not modified when its mount gives back the right to append", "[snapshots]") {
  // So the mount remembers that it has written.
  (void)open(*filesystem, "base", false);
  const client::HandleId handle = open(*filesystem, "base", true);
  client::WriteFlags flags;
  flags.append = true;
  REQUIRE(run(world,
              filesystem->write(handle, client::prepare_write(kSize, Buffer::copy_of(bytes_of("more")), kBlock), flags))
              .ok());
  sync_and_close(*filesystem, handle);
  REQUIRE(take("monday"));
  const std::uint64_t change = attributes("base").change;
  world.run_for(30s);
  filesystem = mount(cluster.new_client());
  CHECK(attributes("base").change > change);
  CHECK(ask_folder(folder_request(folder_op::CompareSnapshots{"monday"})).changes.empty());
}

TEST_CASE_METHOD(FrozenFiles, "a diff has each path once, on however many pages", "[snapshots]") {
  std::multiset<std::string> expected{"base"};
  REQUIRE(take("monday"));
  change("base", 0, "new");
  for (int i = 0; i < 60; ++i) {
    const std::string folder = std::to_string(i % 3) + std::string(200, 'f');
    const std::string path = i < 3 ? folder : folder + "/" + std::to_string(i);
    REQUIRE(run(world, make_path(*filesystem, "/" + path, S_IFDIR | 0755)).ok());
    expected.insert(path);
  }
  std::multiset<std::string> found;
  protocol::FolderRequest request = folder_request(folder_op::CompareSnapshots{"monday"});
  do {
    const protocol::FolderReply page = ask_folder(request);
    for (const protocol::PathChange& one : page.changes) found.insert(one.path);
    request.after = page.next;
  } while (!request.after.empty());
  CHECK(found == expected);
}

TEST_CASE_METHOD(FrozenFiles, "a diff finds a write deep down that is not reported yet", "[snapshots]") {
  for (const char* folder : {"/a", "/a/b"}) REQUIRE(run(world, make_path(*filesystem, folder, S_IFDIR | 0755)).ok());
  const InodeNumber inode = *run(world, make_path(*filesystem, "/a/b/file", S_IFREG | 0644, GENERATE("", "old")));
  world.run_for(5s);
  const auto changed = [&](const std::string& earlier, const std::string& later) {
    std::string paths;
    for (const auto& one : ask_folder(folder_request(folder_op::CompareSnapshots{earlier, later})).changes)
      paths += one.path;
    return paths;
  };
  REQUIRE(take("monday"));
  CHECK(changed("monday", "").empty());
  client::OpenFlags flags;
  flags.write = true;
  const client::HandleId handle = run(world, filesystem->open_found(inode, flags))->handle;
  write_at(*filesystem, handle, 0, "new");
  CHECK(changed("monday", "") == "a/b/file");
  REQUIRE(take("tuesday"));
  REQUIRE(take("wednesday"));
  CHECK(changed("tuesday", "monday") == "a/b/file");
  CHECK(changed("tuesday", "wednesday") == "a/b/file");
}

TEST_CASE_METHOD(FrozenFiles, "a schedule goes on by the hour, also under another leader", "[snapshots]") {
  protocol::FolderRequest request = folder_request(folder_op::ScheduleSnapshots{{.hourly = 2}});
  REQUIRE(take("monday"));
  ask_folder(request);
  const auto listed = [&] { return ask_folder(folder_request(folder_op::ListSnapshots{})).snapshots; };
  REQUIRE(listed().size() == 2);
  const std::string first = listed()[1].name;
  for (int hour = 0; hour < 2; ++hour) {
    cluster.meta().kill();
    cluster.meta().loop().set_clock_skew((hour + 1) * 1h);
    cluster.start_all();
    world.run_for(40s);
  }
  // Only the clock says that the first one is two hours old.
  REQUIRE(listed().size() == 4);
  CHECK(listed()[0].name == "monday");
  CHECK(listed()[1].name == first);
  CHECK(listed()[3].name > listed()[2].name);
}

TEST_CASE_METHOD(FrozenFiles, "the check of snapshots in the seeds can fail", "[snapshots]") {
  Journal journal;
  Journal::File& file = *journal.files.emplace_back(std::make_unique<Journal::File>());
  file.name = "base";
  file.inode = attributes("base").inode;
  file.model.write(0, base);
  file.model.settle(file.model.mark());
  Snapshotter snapshotter(cluster, journal);
  run(world, snapshotter.take(*filesystem));
  REQUIRE(journal.failure.empty());
  std::string expected = "snapshot s";
  SECTION("a write is missing") {
    file.model.write(0, "new");
    file.model.settle(file.model.mark());
    expected = "snapshot s2: /base has ";
  }
  SECTION("a file is missing") {
    remove("base");
    expected = "snapshot s2: it lacks base";
  }
  SECTION("it is gone") {
    drop("s1");
    expected = "snapshot s1: it is gone";
  }
  SECTION("it is another one") {
    drop("s1");
    REQUIRE(take("s1"));
    expected = "snapshot s1: its names or their attributes have changed";
  }
  run(world, snapshotter.take(*filesystem));
  run(world, snapshotter.check(*filesystem));
  CHECK_THAT(journal.failure, Catch::StartsWith(expected));
}

TEST_CASE_METHOD(FrozenFiles, "the seeds wait for a pending snapshot, but not for ever", "[snapshots]") {
  Journal journal;
  Snapshotter snapshotter(cluster, journal);
  (void)open(*filesystem, "base", true);
  cluster.data(0).loop().set_paused(true);
  run(world, snapshotter.take(*filesystem));
  const bool is_back = GENERATE(false, true);
  if (is_back) world.after(3s, [this] { cluster.data(0).loop().set_paused(false); });
  run(world, snapshotter.clear(cluster.new_client().loop(), *filesystem));
  CHECK(journal.failure == (is_back ? "" : "a snapshot is pending although all is well"));
}

TEST_CASE_METHOD(FrozenFiles, "the seeds let a snapshot wait for a replica that has no room for a write",
                 "[snapshots]") {
  Journal journal;
  Snapshotter snapshotter(cluster, journal);
  const client::HandleId handle = open(*filesystem, "base", true);
  SimDisk& disk = cluster.data(1).disk();
  disk.set_copy_on_write(true);
  disk.set_capacity(0);
  write_at(*filesystem, handle, 0, base);
  world.run_for(1s);
  run(world, snapshotter.take(*filesystem));
  run(world, snapshotter.clear(cluster.new_client().loop(), *filesystem));
  CHECK(journal.failure.empty());
  CHECK(journal.excused["a snapshot waits for space"] == 1);
}

}  // namespace mendfs::sim

// The trash, versions and quotas in a whole cluster.
#include <fmt/core.h>

#include "tests/sim/cluster/sums_audit.h"
#include "tests/sim/seeds/undoer.h"
#include "tests/sim/undo_lab.h"

namespace mendfs::sim::undo_test {
namespace {

TEST_CASE("a missing version is excused only if the trash has ten, and the oldest is kept", "[undo]") {
  constexpr InodeNumber kOldest = 101;
  std::vector<protocol::TrashEntry> versions(10);
  for (std::size_t i = 0; i < versions.size(); ++i) {
    versions[i].id = versions.size() - i;
    versions[i].inode = kOldest + versions[i].id - 1;
  }
  CHECK(is_oldest_of_full_list(kOldest, versions));
  CHECK_FALSE(is_oldest_of_full_list(kOldest + 1, versions));
  versions.front().reason = protocol::TrashReason::Snapshot;
  CHECK_FALSE(is_oldest_of_full_list(kOldest, versions));
}

TEST_CASE_METHOD(Lab, "a file is restored long after mounts would have let go of it, and expires later", "[undo]") {
  keep_for(40s);
  const InodeNumber inode = file("/lab/f", "bytes");
  const std::unique_ptr<client::Filesystem> other = mount();
  remove("/lab/f");
  world.run_for(20s);
  CHECK(run(world, find_path(*other, "/lab/f")).code() == ErrorCode::NotFound);
  CHECK(done(content_of_inode(*other, inode)) == "bytes");
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/f")->amount == Amount{5, 1, 0});
  CHECK(done(find_path(*other, "/lab/f")).link_count == 1);
  CHECK(read("/lab/f") == "bytes");
  remove("/lab");
  world.run_for(39s);
  CHECK(trash() == Paths{"/lab", "/lab/f"});
  CHECK(leftovers({}) == "");
  CHECK(events().empty());
}

TEST_CASE_METHOD(Lab, "a tree comes back as it was before the last deletion", "[undo]") {
  keep_for(1h);
  folder("/lab/db");
  file("/lab/db/table", "of the first folder");
  remove("/lab/db", {0, 30});
  folder("/lab/db");
  for (const char* name : {"journal", "table", "new"}) file(std::string("/lab/db/") + name, name);
  done(rename_path(*files, "/lab/db/new", "/lab/db/table"));
  remove("/lab/db/journal", {0, 20});
  for (int i = 0; i < 200; ++i) file(fmt::format("/lab/db/{:0100}", i), "");
  const Paths before = tree();
  remove("/lab/db", {0, 30});
  CHECK(trash().size() == 203);
  const Result<FolderReply> restored = ask(folder_op::RestoreTrash{}, "/lab/db");
  CHECK(restored->amount == Amount{3, 201, 1});
  CHECK(restored->left == 3);
  CHECK(tree() == before);
  CHECK(read("/lab/db/table") == "new");

  const std::vector<protocol::TrashEntry> versions = ask(folder_op::ListVersions{}, "/lab/db/table")->entries;
  REQUIRE(versions.size() == 2);
  CHECK(done(content_of_inode(*files, versions[1].inode)) == "of the first folder");
  CHECK(ask(folder_op::RestoreVersion{1}, "/lab/db/table").ok());
  CHECK(read("/lab/db/table") == "table");
}

TEST_CASE_METHOD(Lab, "processes that delete within moments make one deletion, but for a journal", "[undo]") {
  keep_for(1h);
  folder("/lab/t");
  for (const char* name : {"old", "a", "b"}) file(std::string("/lab/t/") + name, name);
  remove("/lab/t/old", {0, 1});
  world.run_for(11s);
  file("/lab/t/db-journal", "would undo a commit");
  remove("/lab/t/a", {0, 2});
  remove("/lab/t/db-journal", {0, 3});
  remove("/lab/t/b", {kAnn, 4});
  remove("/lab/t", {0, 5});
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/t")->left == 2);
  CHECK(tree() == Paths{"/lab", "/lab/t", "/lab/t/a", "/lab/t/b"});
}

TEST_CASE_METHOD(Lab, "a folder that was made and deleted again does not hide the one before", "[undo]") {
  keep_for(1h);
  folder("/lab/t");
  file("/lab/t/a", "a");
  remove("/lab/t", {0, 1});
  folder("/lab/t");
  SECTION("it was empty") {
    remove("/lab/t", {0, 2});
    CHECK(ask(folder_op::RestoreTrash{}, "/lab/t")->amount == Amount{1, 1, 1});
  }
  SECTION("all is asked for") {
    file("/lab/t/b", "b");
    remove("/lab/t", {0, 2});
    set("/lab", {.quota_files = 3});
    CHECK(restore_all("/lab/t")->amount == Amount{2, 2, 1});
  }
  CHECK(trash().empty());
}

TEST_CASE_METHOD(Lab, "a restore keeps to the quota that comes back with a folder", "[undo]") {
  keep_for(1h);
  folder("/lab/q");
  set("/lab/q", {.quota_bytes = 5});
  for (const char* path : {"/lab/q/a", "/lab/q/b"}) {
    file(path, "12345");
    remove(path);
  }
  remove("/lab/q");
  SECTION("into nothing") {}
  SECTION("into a folder without one") { folder("/lab/q"); }
  CHECK(restore_all("/lab/q").code() == ErrorCode::OverQuota);
}

TEST_CASE_METHOD(Lab, "nothing is seen of a former folder with the name of a home", "[undo]") {
  keep_for(1h);
  folder("/lab/home");
  give(file("/lab/home/f", "secret"), kAnn);
  remove("/lab/home");
  protocol::FolderRequest request = folder_request(folder_op::ListVersions{}, "/f");
  request.user = {kAnn, kAnn, {kAnn}};
  request.top = folder("/lab/home");
  CHECK(run(world, files->ask_folder(request)).code() == ErrorCode::NotFound);
  request.operation = folder_op::ListTrash{};
  CHECK(done(files->ask_folder(request)).entries.empty());
  CHECK(trash(kAnn) == Paths{"/lab/home/f"});
}

TEST_CASE_METHOD(Lab, "a drain that the trash is in the way of says so", "[undo]") {
  keep_for(1h);
  folder("/lab/three");
  call("ns.set_redundancy", {rpc::Value("/lab/three"), rpc::Value(3), rpc::Value(2), rpc::Value(0)});
  file("/lab/three/f", "x");
  remove("/lab/three");
  const Result<rpc::Value> refused = run(world, rpc::call(machine.env().network, cluster.meta_address(),
                                                          "ring.drain_server", {rpc::Value(2)}, world.now() + 20s));
  REQUIRE_FALSE(refused.ok());
  CHECK_THAT(refused.error().message, Catch::Contains("mend trash empty"));
  REQUIRE(ask(folder_op::EmptyTrash{}, "/").ok());
  world.run_for(15s);
  call("ring.drain_server", {rpc::Value(2)});
}

struct SmallLab : Lab {
  SmallLab() : Lab({{0, 1 << 20}, {0, 1 << 20}}) { keep_for(24h); }
  void delete_sparse(int count, std::size_t data_size) {
    for (int i = 0; i < count; ++i) {
      const std::string path = fmt::format("/lab/sparse{}", i);
      protocol::SetAttributesRequest request;
      request.inode = file(path, std::string(data_size, 'x'));
      request.size = 1 << 30;
      done(files->set_attributes(request));
      remove(path);
    }
  }
};

TEST_CASE_METHOD(SmallLab, "a small shortage takes one sparse file out of the trash, not all", "[undo]") {
  delete_sparse(8, 64 << 10);
  for (int i = 0; events().empty(); ++i) {
    file(fmt::format("/lab/{}", i), std::string(24 << 10, 'x'));
    world.run_for(2s);
  }
  world.run_for(20s);
  CHECK_FALSE(trash().contains("/lab/sparse0"));
  CHECK(trash().size() == 7);
}

TEST_CASE_METHOD(SmallLab, "many sparse files that free nothing let no write fail", "[undo]") {
  delete_sparse(40, 0);
  for (const char* path : {"/lab/a", "/lab/b"}) {
    file(path, std::string(530 << 10, 'x'));
    remove(path);
  }
}

TEST_CASE_METHOD(SmallLab, "a write waits for as long as the trash is being purged", "[undo]") {
  // Purged files free nothing while they are open.
  std::vector<client::HandleId> handles;
  for (int i = 0; i < 11; ++i) {
    const std::string path = fmt::format("/lab/{}", i);
    handles.push_back(done(files->open(file(path, std::string(60 << 10, 'x')), {})).handle);
    remove(path);
  }
  file("/lab/fits", std::string(100 << 10, 'x'));
  const std::unique_ptr<client::Filesystem> other = mount();
  std::optional<Result<InodeNumber>> written;
  Scope scope;
  scope.spawn(detail::keep_result(make_path(*other, "/lab/new", kFile, std::string(200 << 10, 'x')), &written));
  world.run_for(timing::kSpaceWait + 5s);
  REQUIRE_FALSE(written.has_value());
  for (const client::HandleId handle : handles) files->release(handle);
  REQUIRE(world.run_until([&] { return written.has_value(); }, 60s));
  CHECK(written->ok());
}

TEST_CASE("a write outwaits a purge of more than five minutes", "[undo]") {
  Lab lab({{0, 4 << 20}, {0, 4 << 20}});
  lab.keep_for(24h);
  std::vector<client::HandleId> handles;
  for (int i = 0; i < 60; ++i) {
    const InodeNumber file = lab.file(fmt::format("/lab/{}", i), std::string(48 << 10, 'x'));
    handles.push_back(lab.done(lab.files->open(file, {})).handle);
  }
  const std::unique_ptr<client::Filesystem> other = lab.mount();
  std::optional<Result<InodeNumber>> written;
  Scope scope;
  scope.spawn(detail::keep_result(make_path(*other, "/lab/new", kFile, std::string(1200 << 10, 'x')), &written));
  // Each file is purged at once, but frees nothing while it is open.
  for (int i = 0; i < 60; ++i) {
    lab.remove(fmt::format("/lab/{}", i));
    lab.world.run_for(6s);
  }
  REQUIRE_FALSE(written.has_value());
  for (const client::HandleId handle : handles) lab.files->release(handle);
  REQUIRE(lab.world.run_until([&] { return written.has_value(); }, 60s));
  CHECK(written->ok());
}

TEST_CASE("a write does not wait for purges that free nothing because a snapshot has the files", "[undo]") {
  Lab lab({{0, 4 << 20}, {0, 4 << 20}});
  lab.keep_for(24h);
  for (int i = 0; i < 60; ++i) lab.file(fmt::format("/lab/{}", i), std::string(48 << 10, 'x'));
  REQUIRE(lab.ask(folder_op::CreateSnapshot{"kept"}, "/lab").ok());
  const std::unique_ptr<client::Filesystem> other = lab.mount();
  std::optional<Result<InodeNumber>> written;
  Scope scope;
  scope.spawn(detail::keep_result(make_path(*other, "/lab/new", kFile, std::string(1200 << 10, 'x')), &written));
  for (int i = 0; i < 20; ++i) {
    lab.remove(fmt::format("/lab/{}", i));
    lab.world.run_for(6s);
  }
  REQUIRE_FALSE(lab.events().empty());
  REQUIRE(written.has_value());
  CHECK(written->code() == ErrorCode::NoSpace);
}

TEST_CASE("a write does not wait for a move that cannot end while a host is offline", "[undo]") {
  Lab lab({{0, 256 << 20}, {1, 256 << 20}, {1, 256 << 20}});
  lab.file("/lab/f", std::string(100 << 10, 'x'));
  lab.cluster.data(0).kill();
  lab.world.run_for(11min);
  SimDisk& disk = lab.cluster.data(1).disk();
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  lab.world.run_for(5s);
  const HolderTable lists = lab.cluster.lists();
  // The offline replica stays, because the second copy on the other host does not replace it.
  REQUIRE(std::ranges::any_of(lists.lists(), [](const auto& known) { return known.second.holders.size() == 3; }));
  for (const Range range : lists.ranges_of(1)) {
    const rpc::Value status = lab.call("space.status", {std::int64_t{static_cast<std::uint32_t>(range)}});
    CHECK(status.get<rpc::Struct>()->at("is_being_freed") == rpc::Value(false));
  }
}

TEST_CASE_METHOD(SmallLab, "a migration purges the trash only once it can begin", "[undo]") {
  const InodeNumber large = file("/lab/large", std::string(300 << 10, 'x'));
  for (int i = 0; i < 8; ++i) {
    file(fmt::format("/lab/{}", i), std::string(50 << 10, 'x'));
    remove(fmt::format("/lab/{}", i));
  }
  const client::HandleId handle = done(files->open(large, {.write = true})).handle;
  world.run_for(5s);
  call("ns.set_redundancy", {"/lab", 0, 0, 4096});
  world.run_for(30s);
  CHECK(trash().size() == 8);
  files->release(handle);
  world.run_for(90s);
  CHECK(done(find_path(*files, "/lab/large")).layout.block_size == 4096);
  CHECK(trash().size() < 8);
  CHECK_FALSE(trash().empty());
}

TEST_CASE("a drain counts on the trash only after the undo window of a restore", "[undo]") {
  Lab lab(std::vector<Cluster::Seat>(3, {.disk_size = 2U << 20}));
  lab.keep_for(24h);
  for (int i = 0; i < 21; ++i) {
    lab.file(fmt::format("/lab/{}", i), std::string(100 << 10, 'x'));
    lab.remove(fmt::format("/lab/{}", i));
  }
  const std::string name = *lab.call("checkpoint.create").get<std::string>();
  REQUIRE(lab.cluster.meta().disk().make_directory("checkpoints/" + name).ok());
  lab.call("checkpoint.restore", {rpc::Value(name)});
  REQUIRE(lab.world.run_until([&] { return !lab.cluster.meta_host()->ended().empty(); }, 60s));
  lab.cluster.start(lab.cluster.meta());
  REQUIRE(lab.world.run_until([&] { return lab.cluster.meta_host()->serving(); }, 200s));
  lab.files = lab.mount();
  lab.world.run_for(10s);
  const auto drain = [&] {
    return run(lab.world, rpc::call(lab.machine.env().network, lab.cluster.meta_address(), "ring.drain_server",
                                    {rpc::Value(2)}, lab.world.now() + 20s));
  };
  const Result<rpc::Value> refused = drain();
  REQUIRE_FALSE(refused.ok());
  CHECK_THAT(refused.error().message, Catch::Contains("too full"));
  CHECK(lab.trash().size() == 21);
  lab.call("checkpoint.accept");
  REQUIRE(drain().ok());
  lab.world.run_for(60s);
  CHECK(lab.trash().size() < 21);
}

TEST_CASE("df does not count the trash as free while a repair waits for room", "[undo]") {
  const bool does_repair_wait = GENERATE(false, true);
  Lab lab(std::vector<Cluster::Seat>(3, {.disk_size = 2U << 20}));
  const auto used = [&] {
    const protocol::StatFsReply space = lab.done(lab.files->statfs());
    return space.total_bytes - space.free_bytes;
  };
  lab.keep_for(24h);
  for (int i = 0; i < 21; ++i) lab.file(fmt::format("/lab/{}", i), std::string(100 << 10, 'x'));
  if (does_repair_wait) lab.cluster.data(2).kill();
  lab.world.run_for(15min);
  const std::uint64_t before = used();
  // These disks are so full that the file is purged within a second, so df is asked at once.
  lab.remove("/lab/0");
  const std::uint64_t after = used();
  REQUIRE(lab.trash().size() == 1);
  CHECK((after < before) == !does_repair_wait);
}

TEST_CASE_METHOD(SmallLab, "an entry gives way that had another name when space ran short", "[undo]") {
  protocol::LinkRequest link;
  link.inode = file("/lab/f", std::string(400 << 10, 'x'));
  link.parent = folder("/off");
  link.name = "f";
  done(files->link(link));
  set("/off", {.trash = 0});
  remove("/lab/f");
  while (done(files->statfs()).free_bytes > 120 << 10) {
    file(fmt::format("/lab/{}", tree().size()), std::string(48 << 10, 'x'));
    world.run_for(2s);
  }
  REQUIRE(trash() == Paths{"/lab/f"});
  remove("/off/f");
  world.run_for(5s);
  CHECK(trash().empty());
}

TEST_CASE_METHOD(Lab, "a restore into a folder that is gone or full changes nothing", "[undo]") {
  keep_for(1h);
  folder("/lab/d");
  file("/lab/d/a", "12345");
  file("/lab/d/b", "12345");
  remove("/lab/d");
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/d/a").code() == ErrorCode::NotFound);
  set("/lab", {.quota_bytes = 9});
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/d").code() == ErrorCode::OverQuota);
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/../lab/d").code() == ErrorCode::InvalidArgument);
  CHECK(tree() == Paths{"/lab"});
  folder("/lab/d");
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/d/a").ok());
  CHECK(tree() == Paths{"/lab", "/lab/d", "/lab/d/a"});
}

TEST_CASE_METHOD(Lab, "users see and restore their own files, and drop nobody else's", "[undo]") {
  keep_for(1h);
  folder("/lab/closed", 0700);
  folder("/lab/read-only", 0755);
  for (const char* path : {"/lab/hers", "/lab/closed/hers", "/lab/read-only/hers"}) give(file(path, "x"), kAnn);
  give(file("/lab/his", "x"), kBob);
  for (const char* path : {"/lab/closed", "/lab/read-only/hers", "/lab/his"}) remove(path, {0, 1});
  remove("/lab/hers", {kBob, 2});
  CHECK(trash(kAnn) == Paths{"/lab/hers", "/lab/read-only/hers"});
  CHECK(trash(kBob) == Paths{"/lab/hers", "/lab/his"});
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/his", kAnn).code() == ErrorCode::NotFound);
  CHECK(ask(folder_op::ListVersions{}, "/lab/closed/hers", kAnn).code() == ErrorCode::NotFound);
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/read-only/hers", kAnn).code() == ErrorCode::AccessDenied);
  CHECK(ask(folder_op::RestoreVersion{1}, "/lab/read-only/hers", kAnn).code() == ErrorCode::AccessDenied);
  CHECK(ask(folder_op::Set{}, "/lab", kAnn).code() == ErrorCode::AccessDenied);
  CHECK(ask(folder_op::EmptyTrash{}, "/lab", kBob)->left == 1);
  CHECK(ask(folder_op::EmptyTrash{}, "/lab", kBob).code() == ErrorCode::AccessDenied);
  CHECK(ask(folder_op::RestoreTrash{}, "/lab/hers", kAnn).ok());
}

TEST_CASE("the oldest files leave the trash before a write fails, also if one disk is smaller", "[undo]") {
  Lab lab({{0, 1 << 20}, {0, 3 << 20}, {0, 3 << 20}});
  lab.keep_for(24h);
  const std::string content(48 << 10, 'x');
  const std::uint64_t free_at_first = lab.done(lab.files->statfs()).free_bytes;
  const std::uint64_t count = 2 * free_at_first / content.size();
  for (std::uint64_t i = 0; i < count; ++i) {
    lab.file(fmt::format("/lab/{}", i), content);
    lab.remove(fmt::format("/lab/{}", i));
  }
  const Paths kept = lab.trash();
  CHECK_FALSE(kept.contains("/lab/0"));
  CHECK(kept.contains(fmt::format("/lab/{}", count - 1)));
  CHECK(kept.size() > count / 10);
  CHECK(lab.events().at(0).contains("server"));
  lab.world.run_for(20s);
  CHECK(lab.done(lab.files->statfs()).free_bytes > free_at_first * 3 / 4);
}

TEST_CASE("one user's churn pushes out neither another's files nor small ones", "[undo]") {
  Lab lab({{0, 1 << 20}, {0, 1 << 20}});
  lab.keep_for(24h);
  const auto delete_as = [&](std::uint32_t uid, const std::string& path, std::size_t size) {
    lab.give(lab.file(path, std::string(size, 'x')), uid);
    lab.remove(path);
  };
  // She has had most, but no longer has it.
  delete_as(kAnn, "/lab/paper", 40 << 10);
  for (int i = 0; i < 14; ++i) delete_as(kAnn, fmt::format("/ann{}", i), 64 << 10);
  for (const std::string& path : lab.trash()) REQUIRE(lab.ask(folder_op::EmptyTrash{}, path).ok());
  delete_as(kAnn, "/lab/thesis", 40 << 10);
  delete_as(kBob, "/lab/note", 7);
  for (int i = 0; i < 20; ++i) delete_as(kBob, fmt::format("/lab/{}", i), 64 << 10);
  const Paths kept = lab.trash();
  CHECK_FALSE(kept.contains("/lab/0"));
  for (const char* path : {"/lab/thesis", "/lab/note", "/lab/19"}) CHECK(kept.contains(path));
}

TEST_CASE("on a crowded disk small files stay until they are many, and the status says so", "[undo]") {
  Lab lab({{0, 1 << 20}, {0, 1 << 20}});
  const auto advice = [&] {
    const rpc::Value status = lab.call("ring.health");
    std::string found;
    for (const rpc::Struct& one :
         rpc::structs(*status.get<rpc::Struct>()->at("verdict").get<rpc::Struct>(), "findings"))
      if (rpc::text(one, "title") == "Files are purged from the trash early") found = rpc::text(one, "advice");
    return found;
  };
  lab.keep_for(50s);
  lab.set("/lab", {.trash = 0});
  CHECK(advice().empty());
  for (int i = 0; advice().empty(); ++i) {
    lab.file(fmt::format("/lab/{}", i), std::string(i == 0 ? 600 << 10 : 48 << 10, 'x'));
    lab.world.run_for(2s);
  }
  CHECK_THAT(advice(), Catch::Contains("is almost out of space"));
  lab.file("/lab/more", std::string(40 << 10, 'x'));
  for (std::size_t i = 0; i < 16; ++i) {
    lab.file(fmt::format("/{}", i), std::string(1000, 'x'));
    lab.remove(fmt::format("/{}", i));
    lab.world.run_for(500ms);
    if (i == 4) CHECK(lab.trash().size() == 5);
  }
  CHECK_FALSE(lab.trash().contains("/0"));
  CHECK(lab.trash().contains("/15"));
  lab.remove("/lab");
  lab.world.run_for(20s);
  CHECK_THAT(advice(), Catch::Contains("deleted files were purged"));
  lab.world.run_for(30s);
  CHECK(advice().empty());
}

TEST_CASE_METHOD(Lab, "of too many names in the trash, those go of whoever has most", "[undo]") {
  keep_for(1h);
  cluster.limit_trash(3);
  cluster.start(cluster.meta());
  for (const std::string path : {"/hers", "/a", "/b", "/c"}) {
    give(file(path, ""), path == "/hers" ? kAnn : kBob);
    remove(path);
  }
  world.run_for(1s);
  CHECK(trash() == Paths{"/hers", "/b", "/c"});
}

TEST_CASE_METHOD(Lab, "what is restored gets the copies of its folder", "[undo]") {
  const auto set_copies = [&](const char* path, int count) {
    call("ns.set_redundancy", {rpc::Value(path), rpc::Value(count), rpc::Value(count), rpc::Value(0)});
    world.run_for(5s);
  };
  keep_for(1h);
  folder("/lab/tree");
  folder("/lab/scratch");
  set_copies("/lab/scratch", 1);
  for (const char* path : {"/lab/f", "/lab/tree/f", "/lab/scratch/f", "/lab/paper", "/lab/new"}) file(path, path);
  done(rename_path(*files, "/lab/new", "/lab/paper"));
  for (const char* path : {"/lab/f", "/lab/tree", "/lab/scratch"}) remove(path);
  set_copies("/lab", 3);
  const auto copies_after = [&](const protocol::FolderOperation& restore, const char* restored, const char* path) {
    REQUIRE(ask(restore, restored).ok());
    world.run_for(8s);
    CHECK(read(path) == path);
    return done(find_path(*files, path)).layout.copy_count;
  };
  CHECK(copies_after(folder_op::RestoreTrash{}, "/lab/f", "/lab/f") == 3);
  CHECK(copies_after(folder_op::RestoreVersion{1}, "/lab/paper", "/lab/paper") == 3);
  CHECK(copies_after(folder_op::RestoreTrash{}, "/lab/tree", "/lab/tree/f") == 3);
  CHECK(copies_after(folder_op::RestoreTrash{}, "/lab/scratch", "/lab/scratch/f") == 1);
}

TEST_CASE_METHOD(Lab, "a restore from the trash amid a lowering lowers no restored or moved file", "[undo]") {
  keep_for(1h);
  for (const char* path : {"/moved", "/lab/deleted", "/lab/paper", "/lab/new"}) file(path, path);
  remove("/lab/deleted");
  done(rename_path(*files, "/lab/new", "/lab/paper"));
  // The lowering lasts for as long as this file is open for writing.
  const client::HandleId handle = done(files->open(file("/lab/busy", "busy"), {.write = true})).handle;
  call("ns.set_redundancy", {"/lab", 1, 1, 0});
  done(rename_path(*files, "/moved", "/lab/moved"));
  world.run_for(5s);
  REQUIRE(ask(folder_op::RestoreTrash{}, "/lab/deleted").ok());
  REQUIRE(ask(folder_op::RestoreVersion{1}, "/lab/paper").ok());
  files->release(handle);
  world.run_for(40s);
  const auto copies_of = [&](const char* path) { return done(find_path(*files, path)).layout.copy_count; };
  CHECK(copies_of("/lab/busy") == 1);
  CHECK(copies_of("/lab/moved") == 2);
  CHECK(copies_of("/lab/deleted") == 2);
  CHECK(copies_of("/lab/paper") == 2);
}

TEST_CASE_METHOD(Lab, "a restore from the trash does not repeat an administrator's setting in subfolders", "[undo]") {
  keep_for(1h);
  file("/precious", "precious");
  file("/lab/deleted", "deleted");
  remove("/lab/deleted");
  const client::HandleId handle = done(files->open(file("/lab/busy", "busy"), {.write = true})).handle;
  folder("/lab/sub");
  for (int repeat = 0; repeat < 2; ++repeat) {
    call("ns.set_redundancy", {"/lab", 1, 1, 0});
    world.run_for(10s);
  }
  done(rename_path(*files, "/precious", "/lab/sub/precious"));
  REQUIRE(ask(folder_op::RestoreTrash{}, "/lab/deleted").ok());
  world.run_for(10s);
  files->release(handle);
  world.run_for(40s);
  CHECK(done(find_path(*files, "/lab/busy")).layout.copy_count == 1);
  CHECK(done(find_path(*files, "/lab/sub/precious")).layout.copy_count == 2);
}

TEST_CASE_METHOD(Lab, "a pending lowering does not undo a later raise of a subfolder", "[undo]") {
  file("/moved", "moved");
  folder("/lab/sub");
  file("/lab/sub/precious", "precious");
  const client::HandleId handle = done(files->open(file("/lab/busy", "busy"), {.write = true})).handle;
  for (const auto& [path, copies] : {std::pair("/lab", 1), std::pair("/lab/sub", 2)}) {
    call("ns.set_redundancy", {path, copies, copies, 0});
    world.run_for(10s);
  }
  done(rename_path(*files, "/moved", "/lab/moved"));
  world.run_for(10s);
  files->release(handle);
  world.run_for(40s);
  CHECK(done(find_path(*files, "/lab/busy")).layout.copy_count == 1);
  CHECK(done(find_path(*files, "/lab/sub/precious")).layout.copy_count == 2);
}

TEST_CASE_METHOD(Lab, "a user's restore gives an existing folder no shorter trash and no foreign quota", "[undo]") {
  keep_for(1h);
  for (const char* path : {"/lab/t", "/shared", "/shared/t", "/empty"}) give(folder(path), kAnn);
  const bool has_quota = GENERATE(false, true);
  set("/lab/t", has_quota ? protocol::FolderSettings{.quota_files = 5} : protocol::FolderSettings{.trash = 0});
  remove("/lab/t");
  folder_op::RestoreTrashTo restore{.to = "/shared"};
  const Result<FolderReply> refused = ask(restore, "/lab/t", kAnn);
  REQUIRE(refused.code() == ErrorCode::AccessDenied);
  CHECK_THAT(refused.error().message, Catch::Contains("ask an administrator"));
  SECTION("an empty folder takes it") {
    restore.to = "/empty";
    CHECK(ask(restore, "/lab/t", kAnn).ok());
  }
  SECTION("an administrator may merge it") { CHECK(ask(restore, "/lab/t").ok()); }
}

TEST_CASE_METHOD(Lab, "a restored folder shows its snapshots again", "[undo]") {
  keep_for(1h);
  REQUIRE(ask(folder_op::CreateSnapshot{"before"}, "/lab").ok());
  folder("/lab/t");
  folder("/lab/t/deep");
  file("/lab/t/deep/f", "first");
  const bool is_merged = GENERATE(false, true);
  for (const char* name : {"monday", "tuesday"}) {
    REQUIRE(ask(folder_op::CreateSnapshot{name}, "/lab").ok());
    done(overwrite_path(*files, "/lab/t/deep/f", name));
    remove("/lab/t");
    if (is_merged) folder("/lab/t");
    REQUIRE(ask(folder_op::RestoreTrash{}, "/lab/t").ok());
  }
  REQUIRE(ask(folder_op::CreateSnapshot{"after"}, "/lab").ok());
  CHECK(read("/lab/t/.snap/monday/deep/f") == "first");
  CHECK(read("/lab/t/deep/.snap/tuesday/f") == "monday");
  CHECK(read("/lab/t/deep/.snap/after/f") == "tuesday");
  CHECK(ask(folder_op::ListSnapshots{}, "/lab/t")->snapshots.size() == 3);
  REQUIRE(ask(folder_op::DeleteSnapshot{"monday"}, "/lab").ok());
  CHECK(ask(folder_op::ListSnapshots{}, "/lab/t")->snapshots.size() == 2);
}

TEST_CASE("an editor that saves as vim does leaves versions", "[undo]") {
  Lab lab({{}, {}}, 1);
  lab.keep_for(1h);
  lab.file("/lab/f", "one");
  for (const char* text : {"two", "three"}) {
    lab.done(rename_path(*lab.files, "/lab/f", "/lab/f~"));
    lab.file("/lab/f", text);
    lab.remove("/lab/f~", {0, 77});
  }
  lab.file("/lab/f~", "an object of a gateway");
  lab.remove("/lab/f~");
  const std::vector<protocol::TrashEntry> versions = lab.ask(folder_op::ListVersions{}, "/lab/f")->entries;
  REQUIRE(versions.size() == 2);
  CHECK(lab.done(content_of_inode(*lab.files, versions[1].inode)) == "one");
  CHECK(lab.ask(folder_op::RestoreVersion{1}, "/lab/f").ok());
  CHECK(lab.read("/lab/f") == "two");
  CHECK(lab.tree() == Paths{"/lab", "/lab/f"});
}

TEST_CASE_METHOD(Lab, "a trash that has too many names loses the oldest", "[undo]") {
  keep_for(1h);
  cluster.limit_trash(2);
  cluster.start(cluster.meta());
  for (const char* path : {"/a", "/b", "/c"}) {
    file(path, "");
    remove(path);
  }
  world.run_for(1s);
  CHECK(trash() == Paths{"/b", "/c"});
  CHECK(rpc::number(events().at(0), "files") == 1);
}

TEST_CASE_METHOD(Lab, "a restored checkpoint has in its trash only what still has its data", "[undo]") {
  keep_for(1h);
  for (const char* path : {"/lab/dropped", "/lab/grown", "/lab/deleted"}) file(path, "old");
  remove("/lab/dropped");
  remove("/lab/grown");
  const std::string name = *call("checkpoint.create").get<std::string>();
  REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + name).ok());
  REQUIRE(ask(folder_op::EmptyTrash{}, "/lab/dropped").ok());
  REQUIRE(ask(folder_op::RestoreTrash{}, "/lab/grown").ok());
  remove("/lab/deleted");
  const client::HandleId handle =
      done(files->open(done(find_path(*files, "/lab/grown")).inode, {.write = true})).handle;
  done(files->write(handle, client::prepare_write(0, Buffer::copy_of(bytes_of("newer")), kBlockSizeDefault)));
  done(files->fsync(handle, false));
  files->release(handle);
  world.run_for(10s);

  call("checkpoint.restore", {rpc::Value(name)});
  REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 200s));
  files = mount();
  CHECK(trash() == Paths{"/lab/grown"});
  CHECK(read("/lab/deleted") == "old");
  REQUIRE(ask(folder_op::RestoreTrash{}, "/lab/grown").ok());
  CHECK(read("/lab/grown") == "newer");
}

TEST_CASE_METHOD(Lab, "a mount keeps to a quota with sizes that it has not reported yet", "[undo]") {
  set("/lab", {.quota_bytes = 1000});
  const auto add = [&](const std::string& path, std::size_t size) {
    return run(world, make_path(*files, path, kFile, std::string(size, 'x'), false)).code();
  };
  for (const char* path : {"/lab/a", "/lab/b", "/lab/c"}) CHECK(add(path, 300) == ErrorCode::Ok);
  CHECK(add("/lab/d", 101) == ErrorCode::OverQuota);
  CHECK(add("/lab/e", 100) == ErrorCode::Ok);
  remove("/lab/e");
  remove("/lab/a");
  CHECK(add("/lab/f", 350) == ErrorCode::Ok);
  const std::unique_ptr<client::Filesystem> other = mount();
  CHECK(add("/lab/g", 10) == ErrorCode::Ok);
  CHECK(done(other->ask_folder(folder_request(folder_op::Measure{}, "/lab"))).amount == Amount{960, 5, 0});
  CHECK(add("/outside", 41) == ErrorCode::Ok);
  CHECK(run(world, rename_path(*files, "/outside", "/lab/h")).code() == ErrorCode::OverQuota);
  const protocol::StatFsReply space = done(files->statfs(done(find_path(*files, "/lab")).inode));
  CHECK(space.total_bytes == 1000);
  CHECK(space.free_bytes == 40);
}

TEST_CASE_METHOD(Lab, "what two mounts write beyond a quota is kept, and can be overwritten", "[undo]") {
  set("/lab", {.quota_bytes = 1000});
  const std::unique_ptr<client::Filesystem> other = mount();
  const auto write = [&](client::Filesystem& through, client::HandleId handle, std::size_t size) {
    const Buffer bytes = Buffer::copy_of(bytes_of(std::string(size, 'x')));
    return run(world, through.write(handle, client::prepare_write(0, bytes, kBlockSizeDefault))).code();
  };
  const client::HandleId a = done(files->open(file("/lab/a", ""), {.write = true})).handle;
  const client::HandleId b = done(other->open(file("/lab/b", ""), {.write = true})).handle;
  CHECK(write(*files, a, 800) == ErrorCode::Ok);
  CHECK(write(*other, b, 800) == ErrorCode::Ok);
  CHECK(run(world, find_wrong_sums(*files)) != "");
  done(files->fsync(a, false));
  done(other->fsync(b, false));
  CHECK(run(world, find_wrong_sums(*files)) == "");
  CHECK(ask(folder_op::Measure{}, "/lab")->amount.bytes == 1600);
  CHECK(write(*other, b, 801) == ErrorCode::OverQuota);
  CHECK(write(*other, b, 800) == ErrorCode::Ok);
}

TEST_CASE_METHOD(Lab, "the check of the seeds notices what a trash has lost or mixed up", "[undo]") {
  Journal journal;
  Undoer undoer(cluster, journal);
  run(world, undoer.prepare(*files));
  remove("/undo/tree");
  run(world, undoer.check(*files));
  REQUIRE(journal.failure == "");
  std::string said = "is gone";
  SECTION("a file") {
    remove("/undo/tree/deep/b");
    REQUIRE(ask(folder_op::EmptyTrash{}, "/undo/tree").ok());
  }
  SECTION("a version") { REQUIRE(ask(folder_op::EmptyTrash{}, "/undo/paper").ok()); }
  SECTION("bytes") {
    done(rename_path(*files, "/undo/tree/deep/b", "/undo/tree/a"));
    said = "is not what it was";
  }
  run(world, undoer.check(*files));
  CHECK_THAT(journal.failure, Catch::Contains(said));
  CHECK(leftovers({}) != "");
}

TEST_CASE_METHOD(Lab, "an operation is refused to a user who lacks the rights that it needs", "[undo]") {
  using Operations = std::vector<protocol::FolderOperation>;
  folder("/lab/closed", 0711);
  REQUIRE(ask(folder_op::CreateSnapshot{"monday"}, "/lab").ok());
  for (const auto& read :
       Operations{folder_op::Measure{}, folder_op::ListSnapshots{}, folder_op::CompareSnapshots{"monday"}}) {
    CHECK(ask(read, "/lab/closed", kAnn).code() == ErrorCode::AccessDenied);
    CHECK(ask(read, "/lab", kAnn).ok());
  }
  for (const auto& change :
       Operations{folder_op::Set{{.quota_files = 9}}, folder_op::CreateSnapshot{"tuesday"},
                  folder_op::DeleteSnapshot{"monday"}, folder_op::ScheduleSnapshots{{.daily = 1}}}) {
    CHECK(ask(change, "/lab", kAnn).code() == ErrorCode::AccessDenied);
    CHECK(ask(change, "/lab").ok());
  }
}

TEST_CASE_METHOD(Lab, "the check of the seeds knows a version from a snapshot by its bytes", "[undo]") {
  Journal journal;
  Undoer undoer(cluster, journal);
  run(world, undoer.prepare(*files));
  protocol::FolderRequest snapshot = folder_request(folder_op::CreateSnapshot{"monday"});
  protocol::FolderRequest restore = folder_request(folder_op::RestoreVersion{1}, "/undo/paper");
  done(files->ask_folder(snapshot));
  done(files->ask_folder(restore));
  run(world, undoer.empty_trash(*files));
  done(files->ask_folder(restore));
  snapshot.operation = folder_op::DeleteSnapshot{"monday"};
  done(files->ask_folder(snapshot));
  const bool is_changed = GENERATE(false, true);
  if (is_changed) done(overwrite_path(*files, "/undo/paper", "other bytes"));
  run(world, undoer.check(*files));
  CHECK(journal.failure == (is_changed ? "the trash: a version has other bytes than it had" : ""));
  CHECK(journal.excused.contains("a version was restored from a snapshot") != is_changed);
}

}  // namespace
}  // namespace mendfs::sim::undo_test

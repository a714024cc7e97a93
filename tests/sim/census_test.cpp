// The census. The numbers are those of the table in docs/decisions/0033-census.md.
#include <catch2/catch.hpp>
#include <string>

#include "tests/members.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/census_audit.h"
#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim::census_test {

struct CountedFiles : LayeredFiles {
  void restart_metaserver() {
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }
  InodeNumber put(const std::string& name, const std::string& bytes) {
    const Result<InodeNumber> made = run(world, make_path(*filesystem, "/" + name, S_IFREG | 0644, bytes));
    REQUIRE(made.ok());
    return *made;
  }
  bool exists(const std::string& name) { return run(world, filesystem->lookup(kRootInode, name)).ok(); }
  void remove_for_good(const std::string& name) {
    const InodeNumber data = attributes(name).data();
    remove(name);
    REQUIRE(world.run_until([&] { return cluster.store(0)->cuts(data)->deleted; }, 60s));
    world.run_for(2s);
  }
  void census() {
    REQUIRE(run(world, take_census(outside.env(), cluster)) == "");
    world.run_for(3s);
  }
  rpc::Struct status() { return *ask("census.status", {}).get<rpc::Struct>(); }
  bool is_dead(InodeNumber number, Slot slot = 0) { return *cluster.store(slot)->is_dead(number); }
  std::size_t record_count(Slot slot) { return run(world, cluster.store(slot)->list_cuts(0))->cuts.size(); }
  std::vector<protocol::TrashEntry> orphans() {
    std::vector<protocol::TrashEntry> entries =
        ask_folder(folder_request(folder_op::ListTrash{}, "/lost+found")).entries;
    std::erase_if(entries, [](const protocol::TrashEntry& entry) { return !S_ISREG(entry.mode); });
    return entries;
  }
  /// A file that a restored checkpoint does not know.
  InodeNumber orphan(const std::string& bytes) {
    const std::string checkpoint = make_checkpoint();
    const InodeNumber number = put("later", bytes);
    restore(checkpoint);
    ask("checkpoint.accept", {});
    return number;
  }

  SimProcess& outside = cluster.new_client();
};

TEST_CASE_METHOD(CountedFiles, "after many deletions the dataservers forget them by themselves", "[census]") {
  cluster.census_options().many = 10;
  cluster.census_options().after_start = 1h;
  restart_metaserver();
  const InodeNumber empty = put("empty", "");
  REQUIRE(run(world, make_path(*filesystem, "/tree", S_IFDIR | 0755)).ok());
  InodeNumber last = 0;
  for (int i = 0; i < 10; ++i) last = put("tree/" + std::to_string(i), "bytes");
  REQUIRE(run(world, remove_path(*filesystem, "/tree")).ok());
  REQUIRE(world.run_until([&] { return is_dead(last); }, 40s));
  world.run_for(30s);
  CHECK(rpc::number(status(), "count") == 1);
  CHECK(rpc::number(status(), "dead") == 11);
  for (Slot slot = 0; slot < 3; ++slot) CHECK(record_count(slot) == 0);
  CHECK_FALSE(is_dead(empty));
  change("empty", 0, "now");
  CHECK(content("empty") == "now");
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(CountedFiles, "1: orphans wait in the trash, and are freed when their time is over", "[census]") {
  cluster.census_options().keep = 20s;
  const InodeNumber number = orphan(base + "more");
  census();
  census();
  REQUIRE(orphans().size() == 1);
  const std::string name = "orphan-" + std::to_string(number);
  CHECK(orphans()[0].path == "/" + name);
  CHECK(orphans()[0].reason == protocol::TrashReason::Orphaned);
  CHECK_FALSE(is_dead(number));
  CHECK(run(world, filesystem->ask_folder(folder_request(folder_op::RestoreTrash{}, "/"))).code() ==
        ErrorCode::NotFound);
  const rpc::Value ring = ask("ring.status", {});
  const auto events = rpc::structs(*ring.get<rpc::Struct>()->at("trash").get<rpc::Struct>(), "events");
  REQUIRE(events.size() == 1);
  CHECK(rpc::number(events[0], "bytes") == kSize + 4);
  SECTION("or brought back") {
    ask_folder(folder_request(folder_op::RestoreTrash{}, "/lost+found"));
    world.run_for(25s);
    census();
    CHECK(content(run(world, find_path(*filesystem, "/lost+found/" + name))->inode) == base + "more");
  }
  SECTION("freed") {
    world.run_for(25s);
    CHECK(orphans().empty());
    CHECK_FALSE(stored().contains(number));
    census();
    CHECK(is_dead(number));
  }
}

TEST_CASE_METHOD(CountedFiles, "df counts orphans as used, since they are not purged for their space", "[census]") {
  const auto used = [this] {
    const Result<protocol::StatFsReply> space = run(world, filesystem->statfs());
    REQUIRE(space.ok());
    return space->total_bytes - space->free_bytes;
  };
  orphan(base + base);
  census();
  census();
  REQUIRE(orphans().size() == 1);
  CHECK(used() >= 3 * kSize);
  ask_folder(folder_request(folder_op::EmptyTrash{}, "/lost+found"));
  world.run_for(30s);
  CHECK(used() < 2 * kSize);
}

TEST_CASE_METHOD(CountedFiles, "1: a clock that is ahead frees no orphan", "[census]") {
  cluster.census_options().keep = 200s;
  const InodeNumber number = orphan(base);
  census();
  cluster.meta().loop().set_clock_skew(365 * 24h);
  restart_metaserver();
  world.run_for(60s);
  CHECK(content(orphans().at(0).inode) == base);
  CHECK(world.run_until([&] { return !stored().contains(number); }, 400s));
}

TEST_CASE_METHOD(CountedFiles, "a census forgets no record that the way back from a restore may need", "[census]") {
  const InodeNumber number = put("gone", base);
  remove_for_good("gone");
  restore(make_checkpoint());
  census();
  CHECK_FALSE(is_dead(number));
  ask("checkpoint.accept", {});
  census();
  CHECK(is_dead(number));
}

TEST_CASE_METHOD(CountedFiles, "a census spares a top whose number no inode has", "[census]") {
  clone("base", "copy");
  change("base", 0, "new");
  const protocol::Attributes file = attributes("base");
  REQUIRE(file.data() != file.inode);
  world.run_for(10s);
  census();
  CHECK_FALSE(is_dead(file.data()));
  CHECK(content("base") == with(base, 0, "new"));
  CHECK(content("copy") == base);
}

TEST_CASE_METHOD(CountedFiles, "1: unusually many orphans wait for a person, and none goes early", "[census]") {
  cluster.census_options().keep = 1s;
  cluster.census_options().usual_bytes = 100;
  cluster.limit_trash(0);
  const InodeNumber number = orphan(base);
  census();
  world.run_for(15s);
  CHECK(rpc::flag(status(), "orphans_held"));
  ask_folder(folder_request(folder_op::EmptyTrash{}, "/"));
  CHECK(content(orphans().at(0).inode) == base);
  CHECK(run(world, drop_orphans(outside.env(), cluster, *filesystem, {})) != "");
  CHECK(run(world, drop_orphans(outside.env(), cluster, *filesystem, {number})) == "");
  world.run_for(10s);
  CHECK_FALSE(stored().contains(number));
}

TEST_CASE_METHOD(CountedFiles, "1: what a restore orphans is found without anybody asking", "[census]") {
  cluster.census_options().after_start = 1s;
  orphan(base);
  for (int i = 0; i < 60 && orphans().empty(); ++i) world.run_for(1s);
  REQUIRE(orphans().size() == 1);
  CHECK(orphans()[0].until - orphans()[0].time == Duration(7 * 24h).count());
  CHECK(content(orphans()[0].inode) == base);
}

TEST_CASE_METHOD(CountedFiles, "1: an orphan that was a layer can be written again", "[census]") {
  const std::string checkpoint = make_checkpoint();
  const InodeNumber number = put("later", base);
  clone("later", "copy");
  change("later", 0, "top");
  restore(checkpoint);
  census();
  const std::string path = "/lost+found/orphan-" + std::to_string(number);
  REQUIRE(run(world, make_path(*filesystem, "/lost+found", S_IFDIR | 0700)).ok());
  ask_folder(folder_request(folder_op::RestoreTrash{}, path));
  REQUIRE(run(world, rename_path(*filesystem, path, "/back")).ok());
  change("back", 5, "again");
  CHECK(content("back") == with(base, 5, "again"));
}

TEST_CASE_METHOD(CountedFiles, "2: a census waits for all holders, and spares what is made meanwhile", "[census]") {
  const InodeNumber deleted = put("deleted", base);
  remove_for_good("deleted");
  cluster.data(1).kill();
  // The metaserver has not noticed yet, and reads the numbers.
  ask("census.start", {});
  world.run_for(3s);
  CHECK(rpc::text(status(), "waits_for") == "dataserver 1 does not answer");
  CHECK_FALSE(is_dead(deleted));
  const client::HandleId handle = make("meanwhile");
  cluster.start_all();
  REQUIRE(world.run_until([&] { return is_dead(deleted); }, 20s));
  write_at(*filesystem, handle, 0, base);
  sync_and_close(*filesystem, handle);
  CHECK(content("meanwhile") == base);
  CHECK(orphans().empty());
}

TEST_CASE_METHOD(CountedFiles, "3: the way back from the wrong checkpoint stays open", "[census]") {
  cluster.census_options() = frequent_censuses();
  const std::string wrong = make_checkpoint();
  put("later", "bytes");
  put("empty", "");
  // Nothing is stored under the new top of "base".
  clone("base", "copy");
  const std::string right = make_checkpoint();
  restore(wrong);
  world.run_for(10s);
  CHECK(rpc::number(status(), "count") == 0);
  CHECK_FALSE(
      run(world, rpc::call(outside.env().network, cluster.meta_address(), "census.start", {}, world.now() + 5s)).ok());
  census();
  CHECK(orphans().size() == 1);
  restore(right);
  CHECK(content("later") == "bytes");
  CHECK(content("base") == base);
  CHECK(content("copy") == base);
  change("empty", 0, "now");
  CHECK(content("empty") == "now");
}

TEST_CASE_METHOD(CountedFiles, "4: a restore follows moved bytes after a census", "[census]") {
  const std::string checkpoint = make_checkpoint();
  // The top that this write gets is merged, and its record says where to.
  clone("base", "copy");
  change("base", 0, "new");
  const InodeNumber top = attributes("base").data();
  remove_for_good("copy");
  REQUIRE(is_merged("base"));
  world.run_for(10s);
  census();
  CHECK_FALSE(is_dead(top));
  SECTION("as long as they are there") {
    restore(checkpoint);
    CHECK(content("base") == with(base, 0, "new"));
  }
  SECTION("and no longer") {
    remove_for_good("base");
    census();
    census();
    for (Slot slot = 0; slot < 3; ++slot) CHECK(record_count(slot) == 0);
    restore(checkpoint);
    CHECK_FALSE(exists("base"));
  }
}

TEST_CASE_METHOD(CountedFiles, "4: a restore drops a forgotten file whose old top is another file's", "[census]") {
  truncate("base", 0);
  keep_trash(1s);
  change("base", 0, "first");
  // This gives it a top that is not its inode's number.
  truncate("base", 0);
  change("base", 0, base);
  keep_trash(0s);
  const InodeNumber inode = attributes("base").inode;
  const std::string checkpoint = make_checkpoint();
  clone("base", "copy");
  change("base", 0, "own");
  remove_for_good("base");
  world.run_for(10s);
  census();
  census();
  REQUIRE(is_dead(inode));
  restore(checkpoint);
  CHECK_FALSE(exists("base"));
}

TEST_CASE_METHOD(CountedFiles, "5: a wiped store learns from the others what is dead", "[census]") {
  const InodeNumber deleted = put("deleted", base);
  remove_for_good("deleted");
  census();
  cluster.data(1).kill();
  cluster.data(1).wipe();
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  CHECK(is_dead(deleted, 1));
  CHECK(record_count(1) == 0);
}

TEST_CASE_METHOD(CountedFiles, "the audit of censuses finds what is wrong", "[census]") {
  const InodeNumber inode = attributes("base").inode;
  const auto audit = [&] { return run(world, find_unforgotten(outside.env(), cluster, {inode})); };
  CHECK(audit() == "");
  SECTION("a deletion that stays") {
    REQUIRE(cluster.store(0)->add_cuts({inode + 1000, {}, true}).ok());
    CHECK_THAT(audit(), Catch::Contains("has not forgotten"));
  }
  SECTION("a file that is dead") {
    NumberPage page(inode);
    page.add(inode);
    REQUIRE(cluster.store(0)->add_dead(page).ok());
    CHECK_THAT(audit(), Catch::Contains("for dead"));
  }
}

}  // namespace mendfs::sim::census_test

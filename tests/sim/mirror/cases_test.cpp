// What a mirror sends, refuses and reports (docs/decisions/0043-mirrors.md).
#include <catch2/catch.hpp>

#include "answers/cluster_status.h"
#include "base/page_size.h"
#include "mirror/receive/edits.h"
#include "mirror/receive/file_builder.h"
#include "mirror/receive/progress_note.h"
#include "rpc/answer.h"
#include "tests/sim/mirror/two_sites.h"

namespace mendfs::sim::mirror_test {

using Catch::Contains;
using Names = std::vector<std::string>;

Task<void> take_monday(mirror::Folder* folder, Names* refusals) {
  const Result<mirror::Snapshot> taken = co_await folder->take("monday");
  refusals->push_back(refusal_in(taken));
}

TEST_CASE_METHOD(Sites, "only what has changed is sent", "[cases]") {
  folder("/lab/many");
  for (int i = 0; i < 100; ++i) file("/lab/many/" + std::to_string(i), std::string(3000, 'x'));
  file("/lab/image", "");
  done(write_at(*files, "/lab/image", 0, std::string(4u << 20, 'a')));
  done(write_at(*files, "/lab/image", 12u << 20, "end"));
  mirrored();
  CHECK(sent < 5u << 20);
  std::uint64_t sent_max = 0;
  SECTION("of a file") {
    done(write_at(*files, "/lab/image", 1u << 20, std::string(4096, 'b')));
    sent_max = 16'000;
  }
  SECTION("of a renamed folder") {
    done(rename_path(*files, "/lab/many", "/lab/others"));
    sent_max = std::uint64_t{100} * 300;
  }
  SECTION("of a file that was moved") {
    done(rename_path(*files, "/lab/image", "/lab/many/image"));
    sent_max = 2000;
  }
  check_arrived(mirrored().snapshot);
  CHECK(sent < sent_max);
}

TEST_CASE_METHOD(Sites, "a large file goes on where it was", "[cases]") {
  file("/lab/image", "");
  done(write_at(*files, "/lab/image", 0, std::string(12u << 20, 'a')));
  const mirror::Wishes slow{.bytes_per_second = 400'000};
  REQUIRE(mirror(slow, 25s).code() == ErrorCode::Interrupted);
  const std::uint64_t first = sent;
  CHECK(first < 26 * slow.bytes_per_second);
  CHECK(snapshots("/copy").empty());
  check_arrived(mirrored(slow).snapshot);
  CHECK(first + sent < (12u << 20) + 10 * slow.bytes_per_second);
}

TEST_CASE_METHOD(Sites, "a target that somebody has changed is replaced only with --force, and is saved first",
                 "[cases]") {
  file("/lab/a", "source");
  const bool is_first = GENERATE(false, true);
  if (is_first)
    folder("/copy");
  else
    mirrored();
  file("/copy/own", "only here");
  for (int i = 0; i < 5; ++i) CHECK_THAT(refusal_in(mirror()), Contains("/copy/own") && Contains("--force"));
  CHECK(snapshots("/lab").size() == (is_first ? 3 : 4));
  CHECK(read("/copy/own") == "only here");
  const mirror::Report report = mirrored({.force = true});
  check_arrived(report.snapshot);
  CHECK(read("/copy/.snap/" + report.saved_in + "/own") == "only here");
  mirrored({.keep = 1});
  CHECK(snapshots("/copy").size() == 2);
  CHECK(snapshots("/copy").front() == report.saved_in);
}

TEST_CASE_METHOD(Sites, "a file that --force cannot bring back is named, and arrives with the next run", "[cases]") {
  file("/lab/a", "source");
  mirrored();
  destroy("/copy/a");
  remove("/copy/a");
  // A file with other copies is no clone.
  call("ns.set_redundancy", {"/copy", 3, 2, 4096});
  world.run_for(10s);
  CHECK(mirrored({.force = true}).problems == Names{"/a: it has not arrived"});
  check_arrived(mirrored().snapshot);
}

TEST_CASE_METHOD(Sites, "--force succeeds although the closes of its rollback are reported late", "[cases]") {
  constexpr int kFileCount = 20;
  for (int i = 0; i < kFileCount; ++i) file("/lab/" + std::to_string(i), "source");
  mirrored();
  // The snapshot overtakes a close in a few of the rounds.
  for (int round = 0; round < 40; ++round) {
    CAPTURE(round);
    for (int i = 0; i < kFileCount; ++i) remove("/copy/" + std::to_string(i));
    world.network().faults() = {.lost_per_million = 30'000, .late_per_million = 30'000, .late_max = 2s};
    const std::string snapshot = mirrored({.keep = 1, .force = true}).snapshot;
    world.network().faults() = {};
    check_arrived(snapshot);
  }
}

TEST_CASE_METHOD(Sites, "what somebody writes on the target during a run is in no received snapshot", "[cases]") {
  file("/lab/a", "source");
  const std::string first = mirrored().snapshot;
  file("/lab/large", std::string(400'000, 'x'));
  REQUIRE(mirror({.bytes_per_second = 10'000}, 10s).code() == ErrorCode::Interrupted);
  done(write_at(*files, "/copy/a", 0, "target"));
  CHECK_THAT(refusal_in(mirror()), Contains("somebody changed it"));
  CHECK(snapshots("/copy") == Names{first});
  CHECK_THAT(refusal_in(mirror()), Contains("--force"));
  check_arrived(mirrored({.force = true}).snapshot);
}

TEST_CASE_METHOD(Sites, "a run removes nothing that somebody writes at the target meanwhile", "[cases]") {
  folder("/lab/folder");
  for (const char* path : {"/lab/file", "/lab/folder/file"}) file(path, "source");
  const std::string first = mirrored().snapshot;
  std::string written = "/file";
  SECTION("a file that changes") { done(write_at(*files, "/lab/file", 0, "newer!")); }
  SECTION("a file that goes") { remove("/lab/file"); }
  SECTION("a file that becomes a folder") {
    remove("/lab/file");
    folder("/lab/file");
  }
  SECTION("a new name") { file("/lab" + (written = "/new"), "source"); }
  SECTION("in a folder") {
    written = GENERATE("/folder/file", "/folder/new");
    remove("/lab/folder");
    if (GENERATE(false, true)) folder("/lab/folder");
  }
  // The target has looked at its folder, and the rest of the stream is late.
  take("second");
  const std::string stream = stream_of("second", first);
  std::deque<mirror::Record> records;
  REQUIRE(mirror::StreamReader().feed(stream, records).ok());
  End target(*this);
  Channel out(target.process.loop());
  MemoryPipe own(target.in, out);
  MemoryPipe other(out, target.in);
  mirror::Wire from(target.process.loop(), own);
  mirror::Wire to(target.process.loop(), other);
  std::optional<Result<mirror::Report>> report;
  done(to.put_now(records.front()));
  target.scope.spawn(
      detail::keep_result(mirror::receive(target.process.loop(), *target.files, from, {false, "/copy", {}}), &report));
  world.run_for(5s);
  if (!run(world, find_path(*files, "/copy" + written)).ok()) file("/copy" + written, "");
  done(write_at(*files, "/copy" + written, 0, "target"));
  for (std::size_t i = 1; i < records.size(); ++i) done(to.put_now(records[i]));
  done(to.end());
  other.close();
  REQUIRE(world.run_until([&] { return report.has_value(); }));
  CHECK_THAT(refusal_in(*report), Contains("somebody has written") && Contains("--force"));
  CHECK(read("/copy" + written) == "target");
  run(world, target.files->unmount(world.now() + 5s));
  const mirror::Report forced = mirrored({.force = true});
  check_arrived(forced.snapshot);
  CHECK(read("/copy/.snap/" + forced.saved_in + written) == "target");
}

TEST_CASE_METHOD(Sites, "a rollback and a mirror copy no bytes of a file with many layers", "[cases]") {
  file("/lab/image", std::string(100'000, 'a'));
  std::string last;
  for (std::size_t i = 0; i < protocol::kLayerCountMax + 3; ++i) {
    done(write_at(*files, "/lab/image", i * 1024, "b"));
    take(std::to_string(i));
    last = mirrored().snapshot;
  }
  CHECK(done(find_path(*files, "/copy/image")).below.size() > protocol::kLayerCountMax);
  check_arrived(last);
  remove("/lab/image");
  const bool is_set_anew = GENERATE(false, true);
  if (is_set_anew) call("ns.set_redundancy", {"/lab", 3, 2, 4096});
  world.run_for(10s);
  const Result<mirror::RolledBack> back = roll_back(last);
  CHECK(std::pair(back->copied_size, back->other_setting_count) == std::pair(0UL, is_set_anew ? 1UL : 0UL));
  check_equal(text_of("/lab"), text_of("/copy"));
}

TEST_CASE_METHOD(Sites, "a file that is written after it was looked at is not removed", "[cases]") {
  protocol::SetAttributesRequest chmod;
  chmod.inode = file("/lab/a", "source");
  // With mode 0 it looks like a file that is still arriving.
  chmod.mode = GENERATE(0644U, 0U);
  done(files->set_attributes(chmod));
  const std::string first = mirrored().snapshot;
  mirror::Folder target = done(mirror::Folder::open(machine.loop(), *files, "/copy", mirror::Folder::IfMissing::Fail));
  world.run_for(1s);
  const mirror::MaybeFile seen = done(mirror::find_name(*files, target.inode(), "a"));
  const mirror::MaybeFile before = done(mirror::find_name(*files, done(target.snapshot(first)).top, "a"));
  done(write_at(*files, "/copy/a", 0, "target"));
  CHECK(run(world, mirror::remove_replaced(target, {target.inode(), "a", seen, before})).code() == ErrorCode::Refused);
  CHECK(read("/copy/a") == "target");
}

TEST_CASE_METHOD(Sites, "new attributes hide no write into their file", "[cases]") {
  file("/lab/a", "source");
  const std::string first = mirrored().snapshot;
  mirror::Folder target = done(mirror::Folder::open(machine.loop(), *files, "/copy", mirror::Folder::IfMissing::Fail));
  world.run_for(1s);
  mirror::Site site;
  site.directory = target.inode();
  site.base_directory = site.base_top = done(target.snapshot(first)).top;
  mirror::Entry entry;
  entry.place.name = "a";
  entry.state = mirror::state_of(*done(mirror::find_name(*files, target.inode(), "a")));
  entry.state.mode = S_IFREG | 0600;
  entry.bytes = mirror::Entry::Bytes::Same;
  mirror::FileBuilder builder(target, site, entry);
  done(builder.begin());
  const bool is_written = GENERATE(false, true);
  if (is_written) done(write_at(*files, "/copy/a", 0, "target"));
  CHECK(run(world, builder.finish()).code() == (is_written ? ErrorCode::Refused : ErrorCode::Ok));
  CHECK(read("/copy/a") == (is_written ? "target" : "source"));
}

TEST_CASE_METHOD(Sites, "another's symlink and a file that is open for writing are not removed", "[cases]") {
  mirror::Folder target = done(mirror::Folder::open(machine.loop(), *files, "/lab", mirror::Folder::IfMissing::Fail));
  const auto remove_as = [&](const std::string& name, const std::string& symlink_target) {
    const mirror::MaybeFile live = done(mirror::find_name(*files, target.inode(), name));
    mirror::FileState own = mirror::state_of(*live);
    own.symlink_target = symlink_target;
    return run(world, mirror::remove_replaced(target, {target.inode(), name, live, {}, {own}})).code();
  };
  done(make_path(*files, "/lab/link", S_IFLNK | 0777, "theirs"));
  CHECK(remove_as("link", "ours") == ErrorCode::Refused);
  CHECK(remove_as("link", "theirs") == ErrorCode::Ok);
  client::OpenFlags flags;
  flags.write = true;
  const client::HandleId handle = done(files->open_found(file("/lab/a", "bytes"), flags)).handle;
  done(files->write(handle, client::prepare_write(0, Buffer::copy_of(bytes_of("B")), client::block_size_of(handle))));
  world.run_for(5s);
  // It must not be Refused: the writer may be a dead receiver, and the next run would need --force.
  CHECK(remove_as("a", "") == ErrorCode::Unavailable);
  CHECK(read("/lab/a") == "Bytes");
  files->release(handle);
}

TEST_CASE_METHOD(Sites, "a run does not write on in a file that its owner has got meanwhile", "[cases]") {
  file("/lab/image", "");
  done(write_at(*files, "/lab/image", 0, std::string(6u << 20, 'a')));
  REQUIRE(mirror({.bytes_per_second = 300'000}, 14s).code() == ErrorCode::Interrupted);
  give(done(find_path(*files, "/copy/image")).inode, undo_test::kAnn);
  done(write_at(*files, "/copy/image", 0, "own"));
  CHECK_THAT(refusal_in(mirror()), Contains("somebody has written it"));
  CHECK(read("/copy/image").starts_with("owna"));
}

TEST_CASE_METHOD(Sites, "a power cut of the target's metaserver at any step needs no --force", "[cases]") {
  const Duration cut_after = GENERATE(range(0, 80)) * 1250us;
  const Duration outage = GENERATE(0s, 90s);
  CAPTURE(cut_after.count(), outage.count());
  file("/lab/a", "a");
  mirrored();
  file("/lab/b", "b");
  protocol::SetAttributesRequest chmod;
  chmod.inode = done(find_path(*files, "/lab/a")).inode;
  chmod.mode = 0600;
  done(files->set_attributes(chmod));
  take("second");
  world.run_for(1s);
  End source(*this);
  End target(*this);
  source.scope.spawn(source.mirror_with(target, {true, "/lab", {}}));
  target.scope.spawn(target.mirror_with(source, {false, "/copy", {}}));
  world.run_for(cut_after);
  cluster.meta().power_cut();
  world.run_for(outage);
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return source.reports && target.reports; }, 5min));
  check_arrived(mirrored().snapshot);
}

TEST_CASE_METHOD(Sites, "a snapshot that another try takes after the look counts as taken", "[cases]") {
  End end(*this);
  mirror::Folder lab =
      done(mirror::Folder::open(end.process.loop(), *end.files, "/lab", mirror::Folder::IfMissing::Fail));
  Names refusals;
  end.scope.spawn(take_monday(&lab, &refusals));
  end.scope.spawn(take_monday(&lab, &refusals));
  REQUIRE(world.run_until([&] { return refusals.size() == 2; }, 1min));
  CHECK(refusals == Names(2, "no refusal"));
  CHECK(snapshots("/lab") == Names{"monday"});
}

TEST_CASE_METHOD(Sites, "a receiver whose source is gone ends while its metaserver is down", "[cases]") {
  file("/lab/image", std::string(100'000, 'i'));
  End source(*this);
  End target(*this);
  const mirror::Wishes slowly{.bytes_per_second = 10'000};
  source.scope.spawn(source.mirror_with(target, {true, "/lab", slowly}));
  target.scope.spawn(target.mirror_with(source, {false, "/copy", slowly}));
  world.run_for(2s);
  source.scope.cancel_all();
  world.run_for(1s);
  cluster.meta().kill();
  MemoryPipe(source.in, target.in).close();
  REQUIRE(world.run_until([&] { return target.reports.has_value(); }, 15s));
  CHECK_FALSE(target.reports->ok());
}

TEST_CASE_METHOD(Sites, "a run does not go on after a rollback of its target", "[cases]") {
  file("/lab/a", "a");
  const std::string first = mirrored().snapshot;
  for (int i = 0; i < 20; ++i) file("/lab/" + std::to_string(i), std::string(100'000, 'n'));
  REQUIRE(mirror({.bytes_per_second = 50'000}, 25s).code() == ErrorCode::Interrupted);
  std::string none;
  REQUIRE(with_stream(none, [&](Loop& loop, client::Filesystem& own, mirror::Wire&) {
            return mirror::rollback(loop, own, "/copy", first, [](const std::string&) {});
          }).ok());
  check_arrived(mirrored().snapshot);
}

TEST_CASE_METHOD(Sites, "a source cannot push out the target's snapshots in one run", "[cases]") {
  const std::string first = mirrored().snapshot;
  for (const char* name : {"one", "two"}) take(name);
  mirror::StreamWriter writer;
  for (const std::string& stream : {stream_of("one", first), stream_of("two", "one")}) {
    std::deque<mirror::Record> records;
    REQUIRE(mirror::StreamReader().feed(stream, records).ok());
    for (const mirror::Record& record : records) writer.add(record);
  }
  End target(*this);
  End source(*this);
  target.in.bytes = writer.end();
  run(world, target.mirror_with(source, {false, "/copy", {}}));
  CHECK(refusal_in(*target.reports) == mirror::Wire::out_of_turn().message);
  CHECK(snapshots("/copy") == Names{first, "one"});
}

TEST_CASE_METHOD(Sites, "a new leader finds all mirrors, however many snapshots it has to read", "[cases]") {
  for (int i = 0; i < 20; ++i) take(std::to_string(i));
  mirrored();
  const auto status = [&] { return *rpc::from_value<answers::ClusterStatus>(call("ring.status")); };
  const std::uint64_t usual = std::exchange(page_size_max, 3);
  (void)status();
  world.run_for(1s);
  CHECK(status().snapshots->received);
  page_size_max = usual;
}

TEST_CASE_METHOD(Sites, "a file that cannot be read keeps its older version, and is sent whole next time", "[cases]") {
  const std::size_t size = GENERATE(5000U, 3'000'000U);
  file("/lab/old", "older");
  mirrored();
  remove("/lab/old");
  for (const char* path : {"/lab/old", "/lab/new"}) {
    file(path, "");
    done(write_at(*files, path, 0, std::string(size, 'n')));
    destroy(path);
  }
  file("/lab/good", "good");
  for (int i = 0; i < 2; ++i) {
    const mirror::Report report = mirrored();
    CHECK_THAT(report.problems,
               Catch::UnorderedEquals(Names{"/old: its source cannot be read", "/new: its source cannot be read"}));
    CHECK(read("/copy/.snap/" + report.snapshot + "/old") == "older");
    CHECK(read("/copy/.snap/" + report.snapshot + "/good") == "good");
    CHECK_FALSE(text_of("/copy").contains("/new"));
  }
  for (const char* path : {"/lab/old", "/lab/new"}) done(write_at(*files, path, 0, std::string(4096, 'm')));
  const mirror::Report report = mirrored();
  CHECK(report.problem_count == 0);
  check_arrived(report.snapshot);
}

TEST_CASE_METHOD(Sites, "the older version of a file that cannot be read does not change with its other name",
                 "[cases]") {
  const std::string lacking = GENERATE("/a", "/b");
  const std::string other = lacking == "/a" ? "/b" : "/a";
  const std::string path = "/lab" + lacking + "/file";
  for (const char* name : {"/lab/a", "/lab/b"}) folder(name);
  protocol::SetAttributesRequest chmod;
  chmod.inode = file(path, "older");
  chmod.mode = 0600;
  done(mirror::link_as(*files, chmod.inode, done(find_path(*files, "/lab" + other)).inode, "file"));
  mirrored();
  remove(path);
  file(path, "newer");
  destroy(path);
  done(files->set_attributes(chmod));
  // One of these arrives between the two names, so the first is done before the second begins.
  for (const char* large : {"/lab/a/large", "/lab/b/large"}) {
    file(large, "");
    done(write_at(*files, large, 0, std::string(3'000'000, 'n')));
  }
  for (int i = 0; i < 2; ++i) {
    CHECK(mirrored().problems == Names{lacking + "/file: its source cannot be read"});
    CHECK(read("/copy" + lacking + "/file") == "older");
    CHECK((done(find_path(*files, "/copy" + other + "/file")).mode & ALLPERMS) == 0600);
  }
}

TEST_CASE_METHOD(Sites, "the older version of a file that cannot be read stays one file with two names", "[cases]") {
  done(mirror::link_as(*files, file("/lab/a", "older"), done(find_path(*files, "/lab")).inode, "b"));
  mirrored();
  done(write_at(*files, "/lab/a", 0, "newer"));
  destroy("/lab/a");
  CHECK(mirrored().problem_count == 2);
  CHECK(read("/copy/a") == "older");
  CHECK(done(find_path(*files, "/copy/a")).inode == done(find_path(*files, "/copy/b")).inode);
}

TEST_CASE_METHOD(Sites, "a stream that is there already names the files that it lacks", "[cases]") {
  file("/lab/a", "source");
  destroy("/lab/a");
  take("monday");
  const std::string stream = stream_of("monday");
  CHECK(receive(stream)->problems == Names{"/a: its source cannot be read"});
  CHECK(receive(stream)->problems == Names{"/a: it has not arrived"});
}

TEST_CASE_METHOD(Sites, "an interrupted run does not go on over what people have written since", "[cases]") {
  for (int i = 0; i < 20; ++i) file("/lab/" + std::to_string(i), "old");
  mirrored();
  for (int i = 0; i < 20; ++i) done(write_at(*files, "/lab/" + std::to_string(i), 0, std::string(100'000, 'n')));
  REQUIRE(mirror({.bytes_per_second = 50'000}, 15s).code() == ErrorCode::Interrupted);
  world.run_for(10min);
  if (GENERATE(false, true)) {
    check_arrived(mirrored().snapshot);
    CHECK(sent < 1'900'000);
    return;
  }
  std::string unsent;
  for (const auto& [path, one] : done(list_tree(*files, done(find_path(*files, "/copy")).inode)))
    if (one.size == 3) unsent = path;
  done(write_at(*files, "/copy" + unsent, 0, "own"));
  CHECK_THAT(refusal_in(mirror()), Contains("it has changed since"));
  const mirror::Report report = mirrored({.force = true});
  check_arrived(report.snapshot);
  CHECK(read("/copy/.snap/" + report.saved_in + unsent) == "own");
}

TEST_CASE_METHOD(Sites, "an interrupted run goes on after the target has got other copies", "[cases]") {
  folder("/lab/sub");
  for (int i = 0; i < 20; ++i) file("/lab/sub/" + std::to_string(i), std::string(100'000, 'n'));
  REQUIRE(mirror({.bytes_per_second = 50'000}, 15s).code() == ErrorCode::Interrupted);
  world.run_for(10min);
  const std::uint32_t copies_before = done(find_path(*files, "/copy/sub")).layout.copy_count;
  call("ns.set_redundancy", {"/copy", copies_before == 3 ? 2 : 3, 2, 0});
  world.run_for(1min);
  REQUIRE(done(find_path(*files, "/copy/sub")).layout.copy_count != copies_before);
  check_arrived(mirrored().snapshot);
  CHECK(sent < 1'900'000);
}

TEST_CASE_METHOD(Sites, "a snapshot that is passed on still says what it lacks", "[cases]") {
  file("/lab/a", "older");
  mirrored();
  remove("/lab/a");
  file("/lab/a", "newer");
  destroy("/lab/a");
  const std::string name = mirrored().snapshot;
  std::string stream;
  REQUIRE(with_stream(stream, [&](Loop& loop, client::Filesystem& own, mirror::Wire& wire) {
            return mirror::send(loop, own, wire, {true, "/copy", {}}, name, "");
          }).ok());
  const auto report = with_stream(stream, [&](Loop& loop, client::Filesystem& own, mirror::Wire& wire) {
    return mirror::receive(loop, own, wire, {false, "/third", {}});
  });
  CHECK(report->problems == Names{"/a: it has not arrived"});
  CHECK(mirrored({}, "/copy", "/fourth").problems == Names{"/a: it has not arrived"});
}

TEST_CASE_METHOD(Sites, "a subfolder that is passed on says what it lacks, and not what its neighbours lack",
                 "[cases]") {
  for (const char* path : {"/lab/damaged", "/lab/whole"}) folder(path);
  file("/lab/damaged/a", "bytes");
  destroy("/lab/damaged/a");
  mirrored();
  CHECK(mirrored({}, "/copy/damaged", "/third").problems == Names{"/a: it has not arrived"});
  CHECK(mirrored({}, "/copy/whole", "/fourth").problems.empty());
}

TEST_CASE_METHOD(Sites, "a hard link that comes from outside the folder arrives as one", "[cases]") {
  protocol::LinkRequest link;
  link.parent = folder("/outside");
  link.name = "x";
  link.inode = file("/lab/y", "bytes");
  done(files->link(link));
  mirrored();
  done(rename_path(*files, "/outside", "/lab/inside"));
  check_arrived(mirrored().snapshot);
}

TEST_CASE_METHOD(Sites, "--force gives up a snapshot that does not fit", "[cases]") {
  mirrored();
  set("/copy", {.quota_bytes = 100'000});
  file("/lab/large", std::string(400'000, 'x'));
  CHECK_THAT(refusal_in(mirror()), Contains("with --force it takes a new one"));
  remove("/lab/large");
  CHECK_FALSE(mirror().ok());
  check_arrived(mirrored({.force = true}).snapshot);
}

TEST_CASE_METHOD(Sites, "a lower --keep frees a target that has too many snapshots", "[cases]") {
  for (int i = 0; i < 3; ++i) mirrored();
  for (int i = 3; i < 250; ++i) take(std::to_string(i), "/copy");
  CHECK_THAT(refusal_in(mirror()), Contains("lower --keep"));
  check_arrived(mirrored({.keep = 1}).snapshot);
}

TEST_CASE_METHOD(Sites, "a mirror into the wrong folder deletes nothing there", "[cases]") {
  file("/lab/a", "a");
  for (int i = 0; i < 3; ++i) mirrored();
  folder("/other");
  CHECK_THAT(refusal_in(mirror({.keep = 1}, 1h, "/other")), Contains("no snapshot in common"));
  CHECK(snapshots("/copy").size() == 3);
  mirrored({.keep = 1, .force = true}, "/other");
  CHECK(snapshots("/copy").size() == 5);
}

TEST_CASE_METHOD(Sites, "a mirror goes on by itself if the source has lost the snapshot that was begun", "[cases]") {
  mirrored();
  file("/lab/a", "");
  done(write_at(*files, "/lab/a", 0, std::string(4u << 20, 'a')));
  REQUIRE(mirror({.bytes_per_second = 200'000}, 12s).code() == ErrorCode::Interrupted);
  REQUIRE(ask(folder_op::DeleteSnapshot{snapshots("/lab").back()}, "/lab").ok());
  check_arrived(mirrored().snapshot);
}

TEST_CASE_METHOD(Sites, "a run that has lost its lock ends, and the next one goes on", "[cases]") {
  file("/lab/large", std::string(900'000, 'x'));
  End source(*this);
  End target(*this);
  source.scope.spawn(source.mirror_with(target, {true, "/lab", {.bytes_per_second = 10'000}}));
  target.scope.spawn(target.mirror_with(source, {false, "/copy", {}}));
  world.run_for(5s);
  CHECK_THAT(refusal_in(mirror()), Contains("another mirror"));
  world.network().block_both_ways(target.process.id(), cluster.meta().id());
  world.run_for(20s);
  const std::string name = mirrored().snapshot;
  world.network().heal_all();
  REQUIRE(world.run_until([&] { return source.reports && target.reports; }, 5min));
  CHECK_THAT(refusal_in(*target.reports), Contains("cut off from the metaserver"));
  check_arrived(name);
  // Its last writes have reached the folder.
  check_arrived(mirrored({.force = true}).snapshot);
}

TEST_CASE_METHOD(Sites, "--verify finds what the target cannot read, and sends it again", "[cases]") {
  file("/lab/a", std::string(5000, 'a'));
  CHECK(mirrored({.verify = true}).is_check);
  destroy("/copy/a");
  const Reports reports = mirror({.verify = true});
  REQUIRE(reports.ok());
  REQUIRE(reports->size() == 3);
  const Names all = snapshots("/copy");
  CHECK(reports->at(1).problems ==
        Names{"/a: the target cannot read it", "/.snap/" + all.at(0) + "/a: this older snapshot keeps the damage"});
  check_arrived(reports->at(2).snapshot);
}

TEST_CASE_METHOD(Sites, "--verify names the older snapshots that keep the damage, and no others", "[cases]") {
  folder("/lab/old");
  file("/lab/old/a", "an unrelated file of the same name");
  mirrored();
  remove("/lab/old/a");
  file("/lab/old/a", std::string(20'000, 'a'));
  const std::string before_write = mirrored().snapshot;
  destroy("/copy/old/a");
  done(write_at(*files, "/lab/old/a", 16'384, "b"));
  const std::string before_rename = mirrored().snapshot;
  done(rename_path(*files, "/lab/old", "/lab/new"));
  const Reports reports = mirror({.verify = true});
  REQUIRE(reports.ok());
  CHECK(
      reports->at(1).problems ==
      Names{"/new/a: the target cannot read it",
            "/.snap/" + before_rename + "/old/a: this older snapshot keeps the damage",
            "/.snap/" + before_write + "/old/a: this older snapshot has an earlier version, which may be damaged too"});
}

TEST_CASE_METHOD(Sites, "a target whose disks were full leaves no gap in a file", "[cases]") {
  file("/lab/image", "");
  done(write_at(*files, "/lab/image", 0, std::string(4u << 20, 'a')));
  // The link is so slow that the receiver notes its progress before each piece.
  const mirror::Wishes slow{.bytes_per_second = 100'000};
  End source(*this);
  End target(*this);
  source.scope.spawn(source.mirror_with(target, {true, "/lab", slow}));
  target.scope.spawn(target.mirror_with(source, {false, "/copy", slow}));
  world.run_for(14s);
  const std::uint64_t capacity = cluster.data(0).disk().capacity();
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    SimDisk& disk = cluster.data(slot).disk();
    disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  }
  REQUIRE(world.run_until([&] { return target.reports.has_value(); }, 5min));
  CHECK(target.reports->code() == ErrorCode::NoSpace);
  source.scope.cancel_all();
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).disk().set_capacity(capacity);
  world.run_for(30s);
  const Reports reports = mirror();
  REQUIRE(reports.ok());
  CHECK(sent < 4u << 20);
  for (const mirror::Report& report : *reports) check_arrived(report.snapshot);
}

TEST_CASE_METHOD(Sites, "a file that 1.1.0 has left half received is sent from its beginning", "[cases]") {
  file("/lab/image", "");
  done(write_at(*files, "/lab/image", 0, std::string(4u << 20, 'a')));
  REQUIRE(mirror({.bytes_per_second = 200'000}, 14s).code() == ErrorCode::Interrupted);
  mirror::Folder target = done(mirror::Folder::open(machine.loop(), *files, "/copy", mirror::Folder::IfMissing::Fail));
  const std::string name(mirror::kProgressName);
  auto note = *unpack<mirror::ProgressNote>(done(files->get_xattr(target.inode(), name)));
  REQUIRE(note.position.offset > 0);
  note.written_inode = done(find_path(*files, "/copy/image")).inode;
  done(mirror::set_note(target, name, pack(note, mirror::kStreamLevel)));
  done(write_at(*files, "/copy/image", 4096, std::string(4096, '\0')));
  check_arrived(mirrored().snapshot);
}

/// /lab is mirrored to /copy, and /copy to /third.
struct Chain : Sites {
  Chain() {
    folder("/lab/sub");
    for (int i = 0; i < 10; ++i) file("/lab/sub/" + std::to_string(i), "old");
    first = mirrored().snapshot;
    for (int i = 0; i < 10; ++i) done(write_at(*files, "/lab/sub/" + std::to_string(i), 0, std::string(100'000, 'n')));
  }
  Reports pass_on(mirror::Wishes wishes = {}) { return mirror(wishes, 1h, "/copy", "/third"); }
  void interrupt_a_run() { REQUIRE(mirror({.bytes_per_second = 50'000}, 12s).code() == ErrorCode::Interrupted); }
  std::uint64_t hours_behind() {
    const auto status = *rpc::from_value<answers::ClusterStatus>(call("ring.status"));
    const std::vector<answers::MirrorStatus>& all = status.snapshots->received.value();
    const auto third = std::ranges::find(all, "/third", &answers::MirrorStatus::path);
    REQUIRE(third != all.end());
    return third->age_seconds / 3600;
  }
  std::string first;
};

TEST_CASE_METHOD(Chain, "a chain of mirrors passes on no half-received state", "[cases]") {
  interrupt_a_run();
  CHECK_THAT(refusal_in(pass_on()), Contains("only partly received"));
  CHECK_THAT(refusal_in(mirror({}, 1h, "/copy/sub", "/part")), Contains("only partly received"));
  CHECK(snapshots("/third").empty());
  CHECK(snapshots("/copy") == Names{first});
  take("halfway", "/copy");
  std::string stream;
  for (const char* path : {"/copy", "/copy/sub"}) {
    const auto halfway = with_stream(stream, [&](Loop& loop, client::Filesystem& own, mirror::Wire& wire) {
      return mirror::send(loop, own, wire, {true, path, {}}, "halfway", "");
    });
    CHECK_THAT(refusal_in(halfway), Contains("only partly received"));
  }
  std::string whole = first;
  SECTION("until the run is finished") { whole = mirrored().snapshot; }
  SECTION("until the folder is rolled back") {
    std::string none;
    REQUIRE(with_stream(none, [&](Loop& loop, client::Filesystem& own, mirror::Wire&) {
              return mirror::rollback(loop, own, "/copy", first, [](const std::string&) {});
            }).ok());
  }
  REQUIRE(pass_on().ok());
  check_equal(text_of("/third"), text_of("/copy/.snap/" + whole));
}

TEST_CASE_METHOD(Sites, "a folder that was restored with the notes of a received snapshot is mirrored", "[cases]") {
  file("/lab/a", "source");
  const std::string received = mirrored().snapshot;
  const InodeNumber top = done(find_path(*files, "/copy/.snap/" + received)).inode;
  mirror::Folder lab = done(mirror::Folder::open(machine.loop(), *files, "/lab", mirror::Folder::IfMissing::Fail));
  // Root copies these with cp -a.
  for (const std::string& name : {std::string(mirror::kProgressName), std::string(protocol::kArrivalName)})
    done(mirror::set_note(lab, name, done(files->get_xattr(top, name))));
  file("/lab/b", "after the restore");
  mirrored();
  CHECK(read("/copy/b") == "after the restore");
  take("restored");
  CHECK_FALSE(stream_of("restored", "").empty());
}

TEST_CASE_METHOD(Sites, "a mirror of a folder above a target passes on no half-received state", "[cases]") {
  folder("/backups");
  for (int i = 0; i < 10; ++i) file("/lab/" + std::to_string(i), "old");
  REQUIRE(mirror({}, 1h, "/lab", "/backups/lab").ok());
  for (int i = 0; i < 10; ++i) done(write_at(*files, "/lab/" + std::to_string(i), 0, std::string(100'000, 'n')));
  REQUIRE(mirror({.bytes_per_second = 50'000}, 12s, "/lab", "/backups/lab").code() == ErrorCode::Interrupted);
  CHECK_THAT(refusal_in(mirror({}, 1h, "/backups", "/third")), Contains("subfolder /lab has only partly received"));
  take("halfway", "/backups");
  REQUIRE(mirror({}, 1h, "/lab", "/backups/lab").ok());
  std::string stream;
  const auto halfway = with_stream(stream, [&](Loop& loop, client::Filesystem& own, mirror::Wire& wire) {
    return mirror::send(loop, own, wire, {true, "/backups", {}}, "halfway", "");
  });
  CHECK_THAT(refusal_in(halfway), Contains("subfolder /lab had only partly received"));
  REQUIRE(mirror({}, 1h, "/backups", "/third").ok());
  check_equal(text_of("/third/lab"), text_of("/lab"));
}

TEST_CASE_METHOD(Chain, "a chain of mirrors with timers waits for the run before it", "[cases]") {
  End source(*this);
  End target(*this);
  source.scope.spawn(source.mirror_with(target, {true, "/lab", {.bytes_per_second = 10'000}}));
  target.scope.spawn(target.mirror_with(source, {false, "/copy", {}}));
  world.run_for(30s);
  CHECK_THAT(refusal_in(pass_on()), Contains("only partly received"));
  REQUIRE(pass_on({.every = Duration(1h).count()}).ok());
  check_equal(text_of("/third"), text_of("/lab"));
}

TEST_CASE_METHOD(Chain, "a chain of mirrors counts the age from the first site until somebody works at the second",
                 "[cases]") {
  world.run_for(1h);
  const std::string source = GENERATE("/copy", "/copy/sub");
  REQUIRE(mirror({}, 1h, source, "/third").ok());
  CHECK(hours_behind() == 1);
  file(source + "/own", "written after a failover");
  REQUIRE(mirror({}, 1h, source, "/third").ok());
  CHECK(hours_behind() == 0);
  CHECK(read("/third/own") == "written after a failover");
}

TEST_CASE_METHOD(Sites, "--verify finds bytes that differ under an equal size and time", "[cases]") {
  file("/lab/a", "head");
  done(write_at(*files, "/lab/a", 100'000, "tail"));
  mirrored();
  file("/lab/large", std::string(400'000, 'x'));
  REQUIRE(mirror({.bytes_per_second = 10'000}, 10s).code() == ErrorCode::Interrupted);
  const protocol::Attributes before = done(find_path(*files, "/copy/a"));
  done(write_at(*files, "/copy/a", GENERATE(0U, 50'000U), "x"));
  done(mirror::set_mtime(*files, before.inode, before.mtime));
  const Reports reports = mirror({.verify = true});
  REQUIRE(reports.ok());
  const Names all = snapshots("/copy");
  CHECK(reports->at(2).problems ==
        Names{"/a: its bytes differ", "/.snap/" + all.at(1) + "/a: this older snapshot keeps the damage",
              "/.snap/" + all.at(0) + "/a: this older snapshot has an earlier version, which may be damaged too"});
  check_arrived(reports->back().snapshot);
}

TEST_CASE_METHOD(Sites, "--keep leaves held snapshots and those of others", "[cases]") {
  const std::string held = mirrored({.hold = Duration(24h).count()}).snapshot;
  take("own", "/copy");
  mirrored({.keep = 1});
  const std::string last = mirrored({.keep = 1}).snapshot;
  CHECK(snapshots("/copy") == Names{held, "own", last});
}

TEST_CASE_METHOD(Sites, "the way back sends only what the second site has changed", "[cases]") {
  file("/lab/large", std::string(400'000, 'x'));
  mirrored();
  file("/lab/unsent", "written before the fire");
  file("/copy/since", "written at the second site");
  CHECK_THAT(refusal_in(mirror({}, 1h, "/copy", "/lab")), Contains("/lab/unsent"));
  const mirror::Report back = mirrored({.force = true}, "/copy", "/lab");
  CHECK(sent < 2000);
  check_arrived(back.snapshot);
  CHECK(read("/lab/.snap/" + back.saved_in + "/unsent") == "written before the fire");
  check_arrived(mirrored().snapshot);
  CHECK(sent < 2000);
}

TEST_CASE_METHOD(Sites, "a target that is full keeps its last snapshot, and goes on when it has room", "[cases]") {
  file("/lab/a", "a");
  const std::string first = mirrored().snapshot;
  set("/copy", {.quota_bytes = 100'000});
  file("/lab/large", std::string(400'000, 'x'));
  CHECK_THAT(refusal_in(mirror()), Contains("/copy/large") && Contains("quota"));
  CHECK(snapshots("/copy") == Names{first});
  set("/copy", {.quota_bytes = 0});
  check_arrived(mirrored().snapshot);
}

TEST_CASE_METHOD(Sites, "status tells the age of what has arrived, and notes a mirror that is late", "[cases]") {
  const auto status = [&] { return *rpc::from_value<answers::ClusterStatus>(call("ring.health")); };
  const std::string name = mirrored({.every = Duration(1min).count()}).snapshot;
  take("own", "/copy");
  world.run_for(10min);
  const answers::MirrorStatus one = status().snapshots->received.value().at(0);
  CHECK(std::tuple(one.path, one.name, one.age_seconds / 60, one.is_late()) == std::tuple("/copy", name, 10, false));
  world.run_for(1h);
  CHECK(std::ranges::count(status().verdict->findings, "The mirror in /copy is 1 hour old", &answers::Finding::title) ==
        1);
  REQUIRE(ask(folder_op::DeleteSnapshot{name}, "/copy").ok());
  CHECK_FALSE(status().snapshots->received);
}

TEST_CASE_METHOD(Sites, "a stream that is cut off, damaged or of another base takes no snapshot", "[cases]") {
  file("/lab/a", "monday");
  take("monday");
  file("/lab/b", std::string(900'000, 'b'));
  take("tuesday");
  const std::string changes = stream_of("tuesday", "monday");
  folder("/copy");
  CHECK_THAT(refusal_in(receive(changes)), Contains("the changes since monday, which it lacks"));
  REQUIRE(receive(stream_of("monday")).ok());
  for (const std::size_t size : {std::size_t{5}, changes.size() / 2, changes.size() - 1}) {
    CHECK_THAT(refusal_in(receive(changes.substr(0, size))), Contains("cut off"));
    std::string damaged = changes;
    damaged[size] ^= 1;
    CHECK_THAT(refusal_in(receive(damaged)), Contains("damaged"));
  }
  CHECK_THAT(refusal_in(receive(changes + "x")), Contains("behind its end"));
  CHECK(snapshots("/copy") == Names{"monday"});
  REQUIRE(receive(changes).ok());
  check_arrived("tuesday");
  CHECK(receive(changes)->was_there);
}

TEST_CASE_METHOD(Sites, "no stream reaches beyond its folder", "[cases]") {
  using namespace mirror;
  file("/secret", "secret");
  done(make_path(*files, "/lab/link", S_IFLNK | 0777, "/"));
  take("monday");
  std::deque<Record> first;
  REQUIRE(StreamReader().feed(stream_of("monday"), first).ok());
  REQUIRE(receive(stream_of("monday")).ok());
  Head head = std::get<Head>(first.front());
  head.base = head.key;
  ++head.key.id;
  head.name = "forged";
  const FileState directory{.mode = S_IFDIR | 0755, .symlink_target = {}, .xattrs = {}};
  const auto forge = [&](const std::vector<Record>& middle) {
    StreamWriter writer;
    for (const Record& record : {Record(head), Record(Enter())}) writer.add(record);
    for (const Record& record : middle) writer.add(record);
    for (const Record& record : {Record(Leave{directory}), Record(mirror::End())}) writer.add(record);
    return receive(writer.end());
  };
  const Remove secret{{1, "secret"}};
  Entry stolen;
  stolen.place = {1, "stolen"};
  stolen.state.mode = S_IFREG | 0644;
  stolen.state.size = stolen.keep = 6;
  CHECK_THAT(refusal_in(forge({Enter{{1, ".."}, false, {}}, secret, Leave{directory}})), Contains("damaged"));
  CHECK_THAT(refusal_in(forge({Remove{{1, "../secret"}}})), Contains("damaged"));
  stolen.from = "/../../../secret";
  CHECK_THAT(refusal_in(forge({stolen, EntryEnd()})), Contains("damaged"));
  stolen.from = "/link/secret";
  stolen.state.xattrs = {{"user.mendfs.copies", "1"}};
  CHECK_THAT(refusal_in(forge({stolen, EntryEnd()})), Contains("damaged"));
  stolen.state.xattrs.clear();
  CHECK_THAT(refusal_in(forge({Enter{{1, "link"}, false, {}}, secret, Leave{directory}})), Contains("is no folder"));
  CHECK(forge({stolen, EntryEnd()})->problem_count == 1);
  CHECK_FALSE(text_of("/copy").contains("/stolen"));
  CHECK(read("/secret") == "secret");
}

TEST_CASE_METHOD(Sites, "a rollback that cannot be done changes nothing", "[cases]") {
  take("monday");
  folder("/lab/new");
  file("/lab/new/a", "a");
  const TreeText before = text_of("/lab");
  SECTION("there is no such snapshot") { CHECK_THAT(refusal_in(roll_back("sunday")), Contains("no snapshot sunday")); }
  SECTION("a folder with snapshots would go") {
    take("own", "/lab/new");
    CHECK_THAT(refusal_in(roll_back("monday")), Contains("/lab/new would be removed"));
  }
  SECTION("the present cannot be saved") {
    for (int i = 1; i < 256; ++i) take(std::to_string(i));
    CHECK_THAT(refusal_in(roll_back("monday")), Contains("cannot be taken"));
  }
  check_equal(text_of("/lab"), before);
}

}  // namespace mendfs::sim::mirror_test

// Each test applies the same commands at every level, and shows where the rule of an old log ends
// (metaserver/namespace/tables/old_logs.h). The remaining rules are tested beside their commands.
#include <algorithm>
#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "tests/unit/metaserver/namespace/folder_fixture.h"

namespace mendfs::metaserver::old_logs_test {

struct OldLog : InOriginalLayout<FolderFixture> {
  /// Makes Catch2 run the test once for each level. Returns true if this run's level is below `changed_at`.
  bool begin_at_each_level(int changed_at) {
    const Level level = GENERATE(Level{16}, Level{17}, Level{18}, kLevel);
    begin_at(level);
    count_all();
    return level < changed_at;
  }
  void expect_applied(Command::Body body) {
    const ErrorCode code = apply(std::move(body)).code;
    REQUIRE(code == ErrorCode::Ok);
  }
  InodeNumber trashed_file(InodeNumber parent, const std::string& name) {
    REQUIRE(set(parent, {.trash = kHour}) == ErrorCode::Ok);
    const InodeNumber inode = file_of(parent, name, 100);
    remove(parent, name);
    return inode;
  }
  static CutList cut_list(const std::vector<Cut>& cuts) {
    CutList list;
    for (const Cut& cut : cuts) list.add(cut);
    return list;
  }
  /// Gives the file a new top on sealed layers with these numbers, as a restore does.
  void take_layers(InodeNumber inode, const std::vector<InodeNumber>& numbers) {
    TakePlace place{inode, {inode + 77, attributes(inode).layout}};
    for (const InodeNumber number : numbers) place.below.push_back(Layer{number, cut_list({{1, kEndless}}), kEndless});
    expect_applied(place);
  }
  std::size_t untidy_count() { return names->untidy_layers(0, 10, now)->size(); }
};

TEST_CASE_METHOD(OldLog, "the epoch that leaves level 16 dates the last restore", "[old logs]") {
  const bool is_old = begin_at_each_level(17);
  expect_applied(AcceptLoss{.told = 100});
  const WallTime restored = now;
  ++epoch;
  expect_applied(BeginEpoch{.start = {1, 2}, .level = kLevel});
  CHECK(names->level() == kLevel);
  CHECK(names->census()->restored_at == (is_old ? now : restored));
}

TEST_CASE_METHOD(OldLog, "a log of level 16 does not record when an mtime was set", "[old logs]") {
  const bool is_old = begin_at_each_level(17);
  protocol::SetAttributesRequest times;
  times.inode = file(kRootInode, "f");
  times.mtime = protocol::TimeChange{false, 333};
  expect_ok(times);
  CHECK(attributes(times.inode).mtime_set_at == (is_old ? 0 : now));
}

TEST_CASE_METHOD(OldLog, "in an old log, the last of several starts decides what is kept", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const std::uint64_t first_start = names->applied_index() + 1;
  names->skip(first_start, true);
  names->skip(first_start + 1, true);
  const std::uint64_t before = epoch++;
  expect_applied(StartEpoch{});
  CHECK(*names->has_kept(first_start, before) == is_old);
}

TEST_CASE_METHOD(OldLog, "a restore in an old log pauses the merges, and has no record", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  expect_applied(AcceptLoss{.told = 100});
  CHECK(kv->get(keys::merges_paused())->has_value() == is_old);
  CHECK(kv->get(keys::last_restore())->has_value() == !is_old);
  CHECK(names->last_restore()->epoch == epoch);
}

TEST_CASE_METHOD(OldLog, "a restore in an old log takes an orphan without permissions for a copy", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber orphan = expect_ok(make_request(kRootInode, "orphan", S_IFREG)).inode;
  const InodeNumber other = file(kRootInode, "other");
  remove(kRootInode, "orphan");
  expect_applied(TakePlace{other, {orphan, attributes(other).layout}});
  CHECK(is_orphan(orphan) == !is_old);
}

TEST_CASE_METHOD(OldLog, "a restore in an old log queues only the uppermost layer for a merge", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber inode = file_of(kRootInode, "f", 100);
  take_layers(inode, {inode + 50, inode});
  CHECK(untidy_count() == (is_old ? 1U : 2U));
}

TEST_CASE_METHOD(OldLog, "in an old state, the note of a restored top gets the cuts that followed it", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber inode = file(kRootInode, "f");
  const CutList cuts = cut_list({{5, 10}});
  take_layers(inode, {inode});
  expect_applied(TakeData{inode, cuts, 300});
  const std::vector<PendingCuts> notes = *names->deletions(0, 10);
  std::vector<CutList> told;
  for (const PendingCuts& note : notes)
    for (const protocol::CutRecord& record : note.before)
      if (record.newest) told.push_back(record.newest->cuts);
  REQUIRE(told.size() == 1);
  CHECK(told.front().number() == (is_old ? 5U : 0U));
}

TEST_CASE_METHOD(OldLog, "an old log drops the last truncate before a seal", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber inode = file(kRootInode, "f");
  expect_applied(TakeData{inode, cut_list({{1, 10}, {2, kEndless}}), 10});
  expect_applied(AcknowledgeCuts{inode, 2});
  CHECK(attributes(inode).cuts.cuts().size() == (is_old ? 1U : 2U));
}

TEST_CASE_METHOD(OldLog, "in an old log, an unlock after a write changes the content of a closed file", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  protocol::UnlockRequest unlock;
  unlock.inode = file(kRootInode, "f");
  unlock.has_written = true;
  const Attributes before = attributes(unlock.inode);
  REQUIRE(code(unlock) == ErrorCode::Ok);
  CHECK(attributes(unlock.inode).change > before.change);
  CHECK((attributes(unlock.inode).content_change != before.content_change) == is_old);
}

TEST_CASE_METHOD(OldLog, "an old log does not tidy the layer of a file in the trash", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber inode = trashed_file(kRootInode, "f");
  take_layers(inode, {inode});
  CHECK(untidy_count() == (is_old ? 0U : 1U));
}

TEST_CASE_METHOD(OldLog, "an old log marks no directory that has changed since a snapshot", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber folder = directory(kRootInode, "d");
  const Outcome taken = apply(TakeSnapshot{kRootInode, "monday"});
  REQUIRE(taken.code == ErrorCode::Ok);
  const SnapshotId id = *unpack<SnapshotId>(taken.body);
  file(folder, "f");
  CHECK(names->snapshot(id)->value().are_changes_marked == !is_old);
  CHECK(kv->get(keys::change_mark(folder))->has_value() == !is_old);
}

TEST_CASE_METHOD(OldLog, "an old log does not migrate a file that returns from the trash", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber folder = directory(kRootInode, "d");
  trashed_file(folder, "f");
  expect_applied(SetRedundancy{folder, 4096, 3, 2, {0, 1, 2, 3, 4}});
  expect_applied(EndFollowing{.folder = folder, .since = names->applied_index()});
  restore(trash().at(0).id, folder);
  CHECK(names->following_of(folder)->has_value() == !is_old);
}

TEST_CASE_METHOD(OldLog, "an old log sets the ctime of a folder that gets other copies", "[old logs]") {
  const bool is_old = begin_at_each_level(19);
  const InodeNumber folder = directory(kRootInode, "d");
  const Attributes before = attributes(folder);
  expect_applied(SetRedundancy{folder, 4096, 3, 2, {0, 1, 2, 3, 4}});
  CHECK((attributes(folder).ctime != before.ctime) == is_old);
  CHECK(attributes(folder).change > before.change);
}

TEST_CASE_METHOD(OldLog, "an old log restores a version under the name that it had", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const InodeNumber inode = trashed_file(kRootInode, "f~");
  expect_applied(RestoreVersion{.id = trash().at(0).id, .into = kRootInode, .name = "f"});
  CHECK(inode_of(kRootInode, is_old ? "f~" : "f") == inode);
}

TEST_CASE_METHOD(OldLog, "in an old log, a session keeps the release with which it began", "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  expect_applied(OpenSession{.session = kSession, .client_name = "test", .release = own_release()});
  CHECK(names->release_of(kSession)->version.empty() == is_old);
}

TEST_CASE_METHOD(OldLog, "an old log refuses short keys, other characters, and an access key that stays",
                 "[old logs]") {
  const bool is_old = begin_at_each_level(18);
  const auto code_of = [&](ChangeUser::Change what, const char* name, std::string access_key, std::string secret_key) {
    ChangeUser command;
    command.change = what;
    command.user.name = name;
    command.user.access_key = std::move(access_key);
    command.user.secret_key = std::move(secret_key);
    command.user.home = "/";
    return apply(std::move(command)).code;
  };
  using enum ChangeUser::Change;
  const std::string key(16, 'k');
  const std::string secret(16, 's');
  const ErrorCode invalid_if_old = is_old ? ErrorCode::InvalidArgument : ErrorCode::Ok;
  CHECK(code_of(Add, "ann", "ann", secret) == invalid_if_old);
  CHECK(code_of(Add, "bob", key + "-", secret) == invalid_if_old);
  REQUIRE(code_of(Add, "eve", key, secret) == ErrorCode::Ok);
  CHECK(code_of(Rotate, "eve", key, secret + "2") == (is_old ? ErrorCode::Exists : ErrorCode::Ok));
}

}  // namespace mendfs::metaserver::old_logs_test

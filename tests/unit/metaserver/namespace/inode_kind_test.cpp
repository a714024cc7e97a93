// An inode stores its kind. Only a record of a level before 19 has its kind derived from its other fields.
#include <catch2/catch.hpp>
#include <string>

#include "metaserver/namespace/records/migration_copy.h"
#include "tests/unit/metaserver/namespace/folder_fixture.h"

namespace mendfs::metaserver::inode_kind_test {

struct InodeKinds : InOriginalLayout<FolderFixture> {
  /// The file has the mode and the atime of a migration's copy.
  InodeNumber file_without_rights(const std::string& name) {
    protocol::SetAttributesRequest times;
    times.inode = expect_ok(make_request(kRootInode, name, S_IFREG)).inode;
    times.atime = protocol::TimeChange{false, 0};
    expect_ok(times);
    return times.inode;
  }
  InodeNumber make_copy_of(InodeNumber inode) {
    const Outcome outcome = apply(MakeCopy{inode, attributes(inode).layout.ring});
    REQUIRE(outcome.code == ErrorCode::Ok);
    return unpack<Attributes>(outcome.body)->inode;
  }
  /// Applies what a restore logs when the dataservers have the file's bytes under another number.
  void restore_bytes_at(InodeNumber inode, InodeNumber number) {
    const TakePlace place{inode, {number, attributes(inode).layout}};
    REQUIRE(apply(place).code == ErrorCode::Ok);
  }
};

TEST_CASE_METHOD(InodeKinds, "a restore drops a migration's copy, but not a deleted open file that looks like one",
                 "[namespace]") {
  count_all();
  const InodeNumber deleted = file_without_rights("deleted");
  expect_ok(open_for_write(deleted));
  remove(kRootInode, "deleted");
  const InodeRecord record = *names->record(deleted);
  REQUIRE(may_be_migration_copy(record));
  REQUIRE(record.attributes.atime == 0);
  CHECK_FALSE(is_migration_copy(record));

  const InodeNumber other = file(kRootInode, "other");
  const InodeNumber copy = make_copy_of(other);
  restore_bytes_at(other, deleted);
  restore_bytes_at(other, copy);
  CHECK(is_orphan(deleted));
  CHECK_FALSE(is_orphan(copy));
}

TEST_CASE_METHOD(InodeKinds, "the inodes of an old state keep their kinds after the conversion", "[namespace]") {
  begin_at(18);
  count_all();
  const InodeNumber deleted_later = file_without_rights("deleted later");
  const InodeNumber other = file(kRootInode, "other");
  const InodeNumber copy = make_copy_of(other);
  ++epoch;
  REQUIRE(apply(BeginEpoch{.start = {1, 2}, .level = kLevel}).code == ErrorCode::Ok);
  REQUIRE(names->level() == kLevel);

  // DropDeleted needs no session.
  REQUIRE(apply(DropDeleted{kRootInode, "deleted later"}).code == ErrorCode::Ok);
  restore_bytes_at(other, deleted_later);
  restore_bytes_at(other, copy);
  CHECK(is_orphan(deleted_later));
  CHECK_FALSE(is_orphan(copy));
}

TEST_CASE("the kind of an inode is derived only if its record is older than level 19", "[namespace]") {
  const Level level = GENERATE(Level{16}, Level{17}, Level{18});
  const auto kind_read = [](const InodeRecord& stored, Level packed_at) {
    return unpack<InodeRecord>(pack(stored, packed_at))->kind;
  };
  InodeRecord record;
  record.attributes.inode = 5;
  record.attributes.mode = S_IFREG;
  CHECK(kind_read(record, level) == InodeKind::MigrationCopy);
  CHECK(kind_read(record, kLevel) == InodeKind::Ordinary);

  InodeRecord named = record;
  named.attributes.link_count = 1;
  CHECK(kind_read(named, level) == InodeKind::Ordinary);
  InodeRecord accessed = record;
  accessed.attributes.atime = 1;
  CHECK(kind_read(accessed, level) == InodeKind::Ordinary);
  InodeRecord layer = record;
  layer.attributes.mode |= protocol::kIsLayer;
  CHECK(kind_read(layer, level) == InodeKind::Layer);
}

}  // namespace mendfs::metaserver::inode_kind_test

#include <catch2/catch.hpp>

#include "metaserver/placement/space_meter.h"
#include "tests/unit/metaserver/namespace/folder_fixture.h"

namespace mendfs::metaserver::trash_status_test {

TEST_CASE_METHOD(FolderFixture, "the trash does not count as free where a snapshot has its bytes") {
  using Step = AdvanceSnapshot::Step;
  count_all();
  REQUIRE(set(kRootInode, {.trash = kHour}) == ErrorCode::Ok);
  file_of(kRootInode, "old", 5120);
  const SnapshotId id = *unpack<SnapshotId>(apply(TakeSnapshot{kRootInode, "s"}).body);
  file_of(kRootInode, "new", 512);
  for (const char* name : {"old", "new"}) remove(kRootInode, name);
  Space space;
  space.used = 1'000'000;
  CHECK(without_trash(*names, space)->free == 512);

  for (const Step step : {Step::Hide, Step::Release}) REQUIRE(apply(AdvanceSnapshot{id, step}).code == ErrorCode::Ok);
  while (*names->snapshot(id)) REQUIRE(apply(AdvanceSnapshot{id, Step::Free}).code == ErrorCode::Ok);
  CHECK(without_trash(*names, space)->free == 5120 + 512);
  expire(INT64_MAX);
  CHECK(sums(kTrashedSnapshotFiles) == Amount{});
}

}  // namespace mendfs::metaserver::trash_status_test

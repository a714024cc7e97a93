// A restore from the trash into another folder, and one that is only planned.
#include <catch2/catch.hpp>
#include <string>

#include "tests/sim/cluster/sums_audit.h"
#include "tests/sim/undo_lab.h"

namespace mendfs::sim::undo_test {

/// /lab/a is there, and has lost a file and a folder.
struct Deleted : Lab {
  Deleted() {
    keep_for(24h);
    for (const char* path : {"/lab/a", "/lab/a/b", "/x", "/x/y", "/x/y/z"}) folder(path);
    for (const char* path : {"/lab/a/kept", "/lab/a/one", "/lab/a/b/two"}) give(file(path, path), kAnn);
    for (const char* path : {"/lab/a/one", "/lab/a/b"}) remove(path, {.uid = kAnn});
    before = tree();
  }
  /// Checks that its plan says the same, and changes nothing.
  Result<FolderReply> restore_to(const std::string& path, const std::string& to, std::uint32_t uid = 0) {
    const Paths tree_before = tree();
    const Result<FolderReply> planned = ask(folder_op::PlanRestore{true, to}, path, uid);
    CHECK(tree() == tree_before);
    Result<FolderReply> restored = ask(folder_op::RestoreTrashTo{true, to}, path, uid);
    REQUIRE(planned.code() == restored.code());
    if (!restored.ok()) return restored;
    CHECK(planned->amount == restored->amount);
    CHECK(planned->entries.size() == restored->amount.files);
    CHECK(planned->beside_count == restored->beside_count);
    CHECK(run(world, find_wrong_sums(*files)).empty());
    return restored;
  }
  Paths added() {
    Paths paths = tree();
    for (const std::string& path : before) CHECK(paths.erase(path) == 1);
    return paths;
  }

  Paths before;
};

TEST_CASE_METHOD(Deleted, "a restore into another folder makes the folders on its way", "[undo]") {
  const std::string to = GENERATE("/x", "/lab/a");
  CHECK(restore_to("/lab", to)->amount == Amount{22, 2, 3});
  CHECK(added() == Paths{to + "/lab", to + "/lab/a", to + "/lab/a/one", to + "/lab/a/b", to + "/lab/a/b/two"});
  CHECK(read(to + "/lab/a/b/two") == "/lab/a/b/two");
  CHECK(trash().empty());
  remove(to + "/lab");
  CHECK(tree() == before);
}

TEST_CASE_METHOD(Deleted, "a restore into another folder needs no old one, and replaces nothing", "[undo]") {
  file("/x/two", "there");
  CHECK(restore_to("/lab/a/b/two", "/x")->beside_count == 1);
  CHECK(read("/x/two") == "there");
  CHECK(read("/x/two.restored") == "/lab/a/b/two");
  CHECK(restore_to("/lab/a", "/lab").ok());
  CHECK(read("/lab/a/one") == "/lab/a/one");
}

TEST_CASE_METHOD(Deleted, "a restore into another folder heeds its rights and quotas", "[undo]") {
  folder("/closed", 0755);
  folder("/closed/lab");
  folder("/x/y/lab", 0755);
  folder("/x/y/lab/a");
  REQUIRE(ask(folder_op::CreateSnapshot{"monday"}, "/x").ok());
  before = tree();
  CHECK(restore_to("/lab", "/closed", kAnn).code() == ErrorCode::AccessDenied);
  CHECK(restore_to("/lab", "/x/y", kAnn).code() == ErrorCode::AccessDenied);
  CHECK(restore_to("/lab", "/x", kBob).code() == ErrorCode::NotFound);
  CHECK(restore_to("/lab", "/missing").code() == ErrorCode::NotFound);
  CHECK(restore_to("/lab", "/lab/a/kept").code() == ErrorCode::NotFound);
  CHECK(restore_to("/lab", "/x/../closed").code() == ErrorCode::InvalidArgument);
  CHECK(restore_to("/lab", "/x/.snap/monday").code() == ErrorCode::ReadOnly);
  set("/x/y/z", {.quota_files = 4});
  CHECK(restore_to("/lab", "/x/y/z").code() == ErrorCode::OverQuota);
  CHECK(added().empty());
  set("/x/y/z", {.quota_files = 5});
  set("/lab", {.quota_files = 2});
  CHECK(restore_to("/lab", "/x/y/z", kAnn).ok());
}

TEST_CASE_METHOD(Deleted, "the plan of a large restore fits into one answer", "[undo]") {
  for (int i = 0; i < 100; ++i) {
    const std::string path = "/lab/" + std::to_string(i) + std::string(200, 'n');
    file(path, "");
    remove(path);
  }
  const Result<FolderReply> plan = ask(folder_op::PlanRestore{true}, "/lab");
  CHECK(plan->amount.files == 102);
  CHECK(plan->entries.size() > 10);
  CHECK(pack(*plan).size() + 2 * protocol::kPathSizeMax <= protocol::kFolderReplySizeMax);
}

}  // namespace mendfs::sim::undo_test

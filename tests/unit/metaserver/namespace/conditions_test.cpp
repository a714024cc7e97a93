#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

protocol::SetAttributesRequest chmod_and_touch(InodeNumber inode) {
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.mode = 0600;
  request.mtime = protocol::TimeChange{.time = 5};
  return request;
}

TEST_CASE_METHOD(NamespaceFixture, "of two renames that expect the same file, one wins", "[namespace]") {
  const InodeNumber old = file(kRootInode, "page");
  const InodeNumber winner = file(kRootInode, "a");
  file(kRootInode, "b");
  protocol::RenameRequest request = rename_request(kRootInode, "a", kRootInode, "page");
  request.new_expected = protocol::Expected{old, attributes(old).change};
  CHECK(code(request) == ErrorCode::Ok);
  request.name = "b";
  CHECK(code(request, kOtherSession) == ErrorCode::Stale);
  request.new_name = "free";
  CHECK(code(request) == ErrorCode::Stale);
  request.expected = std::exchange(request.new_expected, std::nullopt);
  CHECK(code(request) == ErrorCode::Stale);
  CHECK(inode_of(kRootInode, "page") == winner);
  CHECK(inode_of(kRootInode, "free") == 0);
}

TEST_CASE_METHOD(NamespaceFixture, "a file that has changed, or is being written, is not as expected", "[namespace]") {
  const InodeNumber inode = file(kRootInode, "page");
  protocol::RemoveRequest request = remove_request(kRootInode, "page", false);
  request.expected = protocol::Expected{inode, attributes(inode).change};
  expect_ok(chmod_and_touch(inode));
  CHECK(code(request) == ErrorCode::Stale);
  expect_ok(open_for_write(inode), kOtherSession);
  request.expected = protocol::Expected{inode, attributes(inode).change};
  CHECK(code(request) == ErrorCode::Stale);
  request.expected = protocol::Expected{};
  CHECK(code(request) == ErrorCode::Ok);
}

TEST_CASE_METHOD(NamespaceFixture, "the change number of the bytes rises with them alone", "[namespace]") {
  const InodeNumber inode = file(kRootInode, "a");
  const std::uint64_t empty = attributes(inode).content_change;
  expect_ok(set_size(inode, 10));
  const std::uint64_t longer = attributes(inode).content_change;
  CHECK(longer > empty);
  expect_ok(set_size(inode, 10));
  expect_ok(chmod_and_touch(inode));
  expect_ok(link_request(inode, kRootInode, "b"));
  expect_ok(rename_request(kRootInode, "a", kRootInode, "c"));
  expect_ok(protocol::SetXattrRequest{{}, inode, "user.a", "b"});
  expect_ok(open_for_write(inode));
  CHECK(attributes(inode).content_change == longer);

  // Written in place, and its time put back.
  protocol::ReportRequest report;
  report.inode = inode;
  report.mtime = attributes(inode).mtime;
  report.is_mtime_set = true;
  expect_ok(report);
  CHECK(attributes(inode).content_change > longer);
}

}  // namespace
}  // namespace mendfs::metaserver

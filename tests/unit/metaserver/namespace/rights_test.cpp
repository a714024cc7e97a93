#include "protocol/meta/mode.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

using protocol::kAccessAclName;
using protocol::kDefaultAclName;

constexpr std::uint16_t kOwner = 1, kUser = 2, kOwningGroup = 4, kGroup = 8, kMask = 16, kOthers = 32;
struct Entry {
  std::uint16_t tag;
  std::uint16_t permissions;
  std::uint32_t id = UINT32_MAX;
};

std::string acl(const std::vector<Entry>& entries) {
  std::string value("\2\0\0\0", 4);
  for (const Entry& entry : entries) {
    value.append(reinterpret_cast<const char*>(&entry.tag), 2);
    value.append(reinterpret_cast<const char*>(&entry.permissions), 2);
    value.append(reinterpret_cast<const char*>(&entry.id), 4);
  }
  return value;
}

struct RightsFixture : NamespaceFixture {
  ErrorCode set(InodeNumber inode, std::string_view name, const std::string& value) {
    protocol::SetXattrRequest request;
    request.inode = inode;
    request.name = name;
    request.value = value;
    return code(request);
  }
  Attributes change_mode(InodeNumber inode, std::uint32_t mode) {
    protocol::SetAttributesRequest request;
    request.inode = inode;
    request.mode = mode;
    return expect_ok(request);
  }
  Attributes make(InodeNumber parent, const std::string& name, std::uint32_t mode, std::uint32_t umask) {
    return expect_ok(make_request(parent, name, protocol::with_umask(mode, umask)));
  }
  std::string xattr(InodeNumber inode, std::string_view name) {
    const Result<std::string> value = names->xattr(inode, std::string(name));
    return value.ok() ? *value : std::string(to_string(value.code()));
  }
};

const std::vector<Entry> kWithUser = {{kOwner, 7}, {kUser, 6, 5}, {kOwningGroup, 5}, {kMask, 7}, {kOthers, 0}};

TEST_CASE_METHOD(RightsFixture, "the mode follows the access ACL, and its mask the mode", "[namespace]") {
  const InodeNumber inode = make(kRootInode, "f", S_IFREG | 0644, 0).inode;
  CHECK(set(inode, kAccessAclName, acl(kWithUser)) == ErrorCode::Ok);
  CHECK(attributes(inode).mode == (S_IFREG | 0770 | protocol::kHasAccessAcl));
  CHECK(change_mode(inode, 04640).mode == (S_IFREG | 04640 | protocol::kHasAccessAcl));
  CHECK(xattr(inode, kAccessAclName) == acl({{kOwner, 6}, {kUser, 6, 5}, {kOwningGroup, 5}, {kMask, 4}, {kOthers, 0}}));
}

TEST_CASE_METHOD(RightsFixture, "an access ACL that says no more than a mode is kept as that", "[namespace]") {
  const InodeNumber inode = make(kRootInode, "f", S_IFREG | 0644, 0).inode;
  CHECK(set(inode, kAccessAclName, acl(kWithUser)) == ErrorCode::Ok);
  CHECK(set(inode, kAccessAclName, acl({{kOwner, 6}, {kOwningGroup, 4}, {kOthers, 0}})) == ErrorCode::Ok);
  CHECK(attributes(inode).mode == (S_IFREG | 0640));
  CHECK(names->xattr_names(inode)->empty());
}

TEST_CASE_METHOD(RightsFixture, "the umask counts only where there is no default ACL", "[namespace]") {
  const InodeNumber directory = make(kRootInode, "d", S_IFDIR | 0777, 022).inode;
  CHECK(attributes(directory).mode == (S_IFDIR | 0755));
  CHECK(set(directory, kDefaultAclName, acl(kWithUser)) == ErrorCode::Ok);
  CHECK(attributes(directory).mode == (S_IFDIR | 0755 | protocol::kHasDefaultAcl));

  const Attributes file = make(directory, "f", S_IFREG | 0666, 077);
  CHECK(file.mode == (S_IFREG | 0660 | protocol::kHasAccessAcl));
  CHECK(xattr(file.inode, kAccessAclName) ==
        acl({{kOwner, 6}, {kUser, 6, 5}, {kOwningGroup, 5}, {kMask, 6}, {kOthers, 0}}));
  CHECK(xattr(file.inode, kDefaultAclName) == "NoAttribute");

  const Attributes below = make(directory, "below", S_IFDIR | 0777, 077);
  CHECK(below.mode == (S_IFDIR | 0770 | protocol::kHasAccessAcl | protocol::kHasDefaultAcl));
  CHECK(xattr(below.inode, kDefaultAclName) == acl(kWithUser));
}

TEST_CASE_METHOD(RightsFixture, "what is no ACL, or has no place there, is refused", "[namespace]") {
  const InodeNumber inode = make(kRootInode, "f", S_IFREG | 0644, 0).inode;
  const std::vector<std::string> impossible = {
      "",
      acl({}),
      acl(kWithUser) + "x",
      "\3" + acl(kWithUser).substr(1),
      acl({{kOwner, 7}, {kOwningGroup, 5}}),
      acl({{kOwner, 8}, {kOwningGroup, 5}, {kOthers, 0}}),
      acl({{kOwningGroup, 5}, {kOwner, 7}, {kOthers, 0}}),
      acl({{kOwner, 7}, {kOwner, 7}, {kOwningGroup, 5}, {kOthers, 0}}),
      acl({{kOwner, 7}, {kOwningGroup, 5}, {kGroup, 5, 1}, {kOthers, 0}}),
      acl({{kOwner, 7}, {kOwningGroup, 5}, {kOthers, 0}, {64, 0}}),
  };
  for (const std::string& value : impossible) CHECK(set(inode, kAccessAclName, value) == ErrorCode::InvalidArgument);
  CHECK(set(inode, kDefaultAclName, acl(kWithUser)) == ErrorCode::AccessDenied);
  CHECK(attributes(inode).mode == (S_IFREG | 0644));
}

TEST_CASE_METHOD(RightsFixture, "a new owner takes a program's capabilities away", "[namespace]") {
  const InodeNumber inode = make(kRootInode, "f", S_IFREG | 0755, 0).inode;
  CHECK(set(inode, protocol::kCapabilityName, "any") == ErrorCode::Ok);
  CHECK(attributes(inode).mode == (S_IFREG | 0755 | protocol::kHasCapability));
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.uid = 7;
  CHECK(expect_ok(request).mode == (S_IFREG | 0755));
  CHECK(names->xattr_names(inode)->empty());
}

}  // namespace
}  // namespace mendfs::metaserver

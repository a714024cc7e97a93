#include "protocol/meta/rights.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <optional>

namespace mendfs::protocol {
namespace {

constexpr unsigned kAll = kMayRead | kMayWrite | kMaySearch;

/// As Linux passes an ACL as an extended attribute: a version of 32 bits, then these, in the order of their tags.
struct AclEntry {
  std::uint16_t tag;
  std::uint16_t permissions;
  std::uint32_t id;
};
constexpr std::size_t kAclHeadSize = 4;
enum AclTag : std::uint16_t { kNamedUser = 2, kOwningGroup = 4, kNamedGroup = 8, kMask = 16 };

std::vector<AclEntry> entries_of(std::string_view acl) {
  std::vector<AclEntry> entries;
  for (std::size_t at = kAclHeadSize; at + sizeof(AclEntry) <= acl.size(); at += sizeof(AclEntry)) {
    AclEntry entry;
    std::memcpy(&entry, acl.data() + at, sizeof entry);
    entries.push_back(entry);
  }
  return entries;
}

/// What somebody who is not the owner has by name or group; nothing: he is one of the others.
std::optional<unsigned> granted_by_acl(const User& user, std::uint32_t owning_group, std::string_view acl,
                                       unsigned wanted) {
  const std::vector<AclEntry> entries = entries_of(acl);
  unsigned mask = kAll;
  for (const AclEntry& entry : entries)
    if (entry.tag == kMask) mask = entry.permissions;
  std::optional<unsigned> granted;
  for (const AclEntry& entry : entries) {
    if (entry.tag == kNamedUser && entry.id == user.uid) return entry.permissions & mask;
    const bool is_member =
        (entry.tag == kOwningGroup && user.is_in(owning_group)) || (entry.tag == kNamedGroup && user.is_in(entry.id));
    // One group has to grant all of it.
    if (is_member && (!granted || (entry.permissions & mask & wanted) == wanted)) granted = entry.permissions & mask;
  }
  return granted;
}

unsigned granted_to(const User& user, const Attributes& inode, std::string_view acl, unsigned wanted) {
  if (user.uid == inode.uid) return inode.mode >> 6 & kAll;
  // Linux does not look at an ACL whose mask leaves nothing (fs/namei.c, acl_permission_check()).
  if (!acl.empty() && (inode.mode & S_IRWXG) != 0)
    return granted_by_acl(user, inode.gid, acl, wanted).value_or(inode.mode & kAll);
  return user.is_in(inode.gid) ? inode.mode >> 3 & kAll : inode.mode & kAll;
}

}  // namespace

bool User::is_in(std::uint32_t group) const { return std::find(groups.begin(), groups.end(), group) != groups.end(); }

bool may(const User& user, const Attributes& inode, std::string_view acl, unsigned wanted) {
  if (user.is_root()) {
    // Root runs only what somebody may run.
    const bool is_program = S_ISDIR(inode.mode) || (inode.mode & (S_IXUSR | S_IXGRP | S_IXOTH)) != 0;
    return (wanted & kMaySearch) == 0 || is_program;
  }
  return (granted_to(user, inode, acl, wanted) & wanted) == wanted;
}

bool may_take_name(const User& user, const Attributes& directory, const Attributes& inode) {
  return (directory.mode & S_ISVTX) == 0 || user.is_root() || user.uid == inode.uid || user.uid == directory.uid;
}

}  // namespace mendfs::protocol

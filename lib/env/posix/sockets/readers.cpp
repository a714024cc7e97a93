#include "env/posix/sockets/readers.h"

#include <endian.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>

namespace mendfs {
namespace {

/// Returns an empty text if the file has no ACL, and nothing if that cannot be found out.
std::optional<std::string> acl_of(const std::filesystem::path& path) {
  std::string acl(XATTR_SIZE_MAX, '\0');
  const ssize_t size = ::getxattr(path.c_str(), "system.posix_acl_access", acl.data(), acl.size());
  if (size >= 0) return acl.substr(0, static_cast<std::size_t>(size));
  if (errno == ENODATA || errno == ENOTSUP) return std::string();
  return std::nullopt;
}

}  // namespace

Readers Readers::of(const std::string& file) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::canonical(file, error);
  if (error) return {};
  Readers readers;
  for (unsigned wanted = ACL_READ;; wanted = ACL_EXECUTE) {
    struct stat status{};
    const std::optional<std::string> acl = acl_of(path);
    if (!acl || ::stat(path.c_str(), &status) != 0) return {};
    readers.gates_.push_back({status.st_uid, status.st_gid, status.st_mode, *acl, wanted});
    if (!path.has_relative_path()) return readers;
    path = path.parent_path();
  }
}

bool Readers::include(const Person& person) const {
  const auto lets_in = [&person](const Gate& gate) { return gate.lets_in(person); };
  return !gates_.empty() && std::all_of(gates_.begin(), gates_.end(), lets_in);
}

/// This follows acl(5), "Access check algorithm". With an ACL, the group's bits of the mode are its mask.
bool Readers::Gate::lets_in(const Person& person) const {
  const auto is_in = [&person](gid_t id) { return std::count(person.groups.begin(), person.groups.end(), id) > 0; };
  if (person.user == owner) return (mode >> 6 & wanted) != 0;
  const bool group_may = (mode >> 3 & wanted) != 0;
  const bool others_may = (mode & wanted) != 0;
  // Linux does not look at an ACL whose mask leaves nothing.
  if (acl.empty() || (mode & S_IRWXG) == 0) return is_in(group) ? group_may : others_may;

  bool is_in_a_group = false;
  posix_acl_xattr_entry entry{};
  // In an ACL, the entries of users come before those of groups.
  for (std::size_t at = sizeof(posix_acl_xattr_header); at + sizeof entry <= acl.size(); at += sizeof entry) {
    std::memcpy(&entry, acl.data() + at, sizeof entry);
    const unsigned tag = le16toh(entry.e_tag);
    const bool may = group_may && (le16toh(entry.e_perm) & wanted) != 0;
    if (tag == ACL_USER && le32toh(entry.e_id) == person.user) return may;
    const bool is_member = (tag == ACL_GROUP_OBJ && is_in(group)) || (tag == ACL_GROUP && is_in(le32toh(entry.e_id)));
    if (is_member && may) return true;
    is_in_a_group = is_in_a_group || is_member;
  }
  return !is_in_a_group && others_may;
}

}  // namespace mendfs

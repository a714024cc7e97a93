// What one user may do, by the rules of the kernel (path_resolution(7), acl(5), sticky directories). The metaserver
// leaves that to whoever asks it, but for a FolderRequest. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

struct User {
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::vector<std::uint32_t> groups;  // gid among them

  bool is_root() const { return uid == 0; }
  bool is_in(std::uint32_t group) const;
  template <class V>
  void fields(V& v) {
    v("uid", uid);
    v("gid", gid);
    v("groups", groups);
  }
};

/// These are the bits of one octal digit of a mode.
constexpr unsigned kMayRead = 4;
constexpr unsigned kMayWrite = 2;
constexpr unsigned kMaySearch = 1;  // a directory; of a file: execute

/// `acl` is the inode's system.posix_acl_access, or empty if it has none.
bool may(const User& user, const Attributes& inode, std::string_view acl, unsigned wanted);
/// Returns whether the sticky bit lets a user who may write to the directory remove `inode`'s name.
bool may_take_name(const User& user, const Attributes& directory, const Attributes& inode);

}  // namespace mendfs::protocol

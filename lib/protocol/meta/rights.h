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

/// Bits of a mode's digit.
constexpr unsigned kMayRead = 4;
constexpr unsigned kMayWrite = 2;
constexpr unsigned kMaySearch = 1;  // a directory; of a file: execute

/// `acl`: the inode's system.posix_acl_access, if it has one, else empty.
bool may(const User& user, const Attributes& inode, std::string_view acl, unsigned wanted);
/// Whether a sticky directory lets the user take `inode`'s name away, who may write to the directory.
bool may_take_name(const User& user, const Attributes& directory, const Attributes& inode);

}  // namespace mendfs::protocol

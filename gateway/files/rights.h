// What one user may do, by the rules of the kernel (path_resolution(7), acl(5), sticky directories). The metaserver
// leaves that to whoever asks it. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "protocol/meta/meta.h"

namespace mendfs::gateway {

struct User {
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::vector<std::uint32_t> groups;  // gid among them

  bool is_root() const { return uid == 0; }
  bool is_in(std::uint32_t group) const;
};

/// Bits of a mode's digit.
constexpr unsigned kMayRead = 4;
constexpr unsigned kMayWrite = 2;
constexpr unsigned kMaySearch = 1;  // a directory; of a file: execute

/// `acl`: the inode's system.posix_acl_access, if it has one, else empty.
bool may(const User& user, const protocol::Attributes& inode, std::string_view acl, unsigned wanted);
/// Whether a sticky directory lets the user take `inode`'s name away, who may write to the directory.
bool may_take_name(const User& user, const protocol::Attributes& directory, const protocol::Attributes& inode);

}  // namespace mendfs::gateway

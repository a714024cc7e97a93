// A POSIX ACL (acl(5)), in the form in which Linux passes it as an extended attribute. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace mendfs::metaserver {

class Acl {
 public:
  /// InvalidArgument for what is no whole ACL: each has its owner, its group and the others once, in order, and a mask
  /// if it names anybody.
  static Result<Acl> parse(std::string_view value);
  std::string value() const;

  /// The permissions that a mode with this ACL shows.
  std::uint32_t permissions() const;
  /// It says no more than those do.
  bool equals_mode() const { return entries_.size() == 3; }
  /// chmod(2): those who are named keep what the mask leaves them.
  void set_permissions(std::uint32_t permissions);
  /// Of a new inode, which inherits it: it allows no more than was asked for.
  void restrict_to(std::uint32_t permissions) { set_permissions(this->permissions() & permissions); }

 private:
  enum class Tag : std::uint16_t { Owner = 1, User = 2, OwningGroup = 4, Group = 8, Mask = 16, Others = 32 };
  struct Entry {
    Tag tag{};
    std::uint16_t permissions = 0;
    std::uint32_t id = 0;  // of User and Group
  };
  /// The entry that the middle digit of a mode stands for.
  Tag group_class() const { return equals_mode() ? Tag::OwningGroup : Tag::Mask; }

  std::vector<Entry> entries_;
};

}  // namespace mendfs::metaserver

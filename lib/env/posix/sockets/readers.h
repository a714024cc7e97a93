// Who may read a file, as the kernel would judge it: by the modes and ACLs of the file and of the folders above it.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace mendfs {

/// A process runs as this user, with these groups.
struct Person {
  uid_t user = 0;
  std::vector<gid_t> groups;
};

class Readers {
 public:
  /// Makes a set that includes nobody.
  Readers() = default;
  /// Returns who may read the file now. That is nobody if this process cannot look at its path, as with a pipe.
  static Readers of(const std::string& file);

  /// Root counts like any other user here.
  bool include(const Person& person) const;

 private:
  /// A gate is the file, or a folder on the way to it.
  struct Gate {
    uid_t owner = 0;
    gid_t group = 0;
    mode_t mode = 0;
    std::string acl;      // as the kernel gives it; empty: none
    unsigned wanted = 0;  // ACL_READ or ACL_EXECUTE

    bool lets_in(const Person& person) const;
  };
  std::vector<Gate> gates_;
};

}  // namespace mendfs

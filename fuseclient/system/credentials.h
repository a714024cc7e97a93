// The groups and privileges of the thread that made a request. FUSE itself only passes the user and the primary group.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace mendfs::fuse {

/// What the kernel says about the sender of a request.
struct Caller {
  pid_t thread = 0;
  uid_t uid = 0;
  gid_t gid = 0;
};

class Credentials {
 public:
  /// The files of these names in /proc/TID. They are empty if /proc hides the thread.
  struct Texts {
    std::string status;
    /// Both maps are empty if the thread is in this process's user namespace.
    std::string uid_map = {};
    std::string gid_map = {};
  };

  /// Reads /proc.
  static Credentials of(const Caller& caller);
  /// If the texts do not describe the caller, only root has CAP_FSETID and only the primary group counts. Pure.
  Credentials(const Caller& caller, Texts texts);

  /// Whether the caller has CAP_FSETID outside of any nested user namespace, which every user can create.
  bool has_fsetid() const { return has_capability_ && uid_map_.empty(); }
  /// Whether the caller is in the file's group, or has CAP_FSETID in a user namespace that maps its owner and group.
  bool is_in_group_or_capable(uid_t owner, gid_t group) const;

 private:
  std::vector<gid_t> groups_;
  bool has_capability_ = false;
  std::string uid_map_;
  std::string gid_map_;
};

}  // namespace mendfs::fuse

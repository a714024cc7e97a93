// The kernel's end of a mount. The mount stands for as long as this is open.
//
// Workers read from a clone of the descriptor (FUSE_DEV_IOC_CLONE). The kernel remembers which requests were read from
// it, and ends those with ECONNABORTED when the clone is closed (fs/fuse/dev.c, fuse_dev_release()).
#pragma once

#include <string>

#include "base/error.h"
#include "env/posix/system/file_descriptor.h"
#include "fuseclient/system/mount_options.h"

namespace mendfs::fuse {

class Device {
 public:
  /// Through fusermount3, unless this is root. `mountpoint` is absolute.
  static Result<Device> mount(const std::string& mountpoint, const MountOptions& options);

  const std::string& number() const { return number_; }  // "major:minor"
  int for_notifications() const { return device_.get(); }
  Result<int> for_requests();

  /// A worker has died with requests in hand. With `resend`, Linux 6.9 and later send them again. Otherwise they fail.
  void take_requests_back(bool resend);
  /// As detach_mount(), unless something else is mounted there by now.
  Result<void> detach() const;

 private:
  std::string mountpoint_;
  std::string number_;
  FileDescriptor device_;
  FileDescriptor clone_;
};

}  // namespace mendfs::fuse

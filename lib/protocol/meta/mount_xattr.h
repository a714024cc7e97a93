// How a program finds the servers of the mount that a path lies in.
#pragma once

namespace mendfs::protocol {

/// Every file in a mount seems to have this extended attribute: the addresses of the metaservers (env/addresses.h), the
/// one first that the mount asks. The mount answers by itself, whether a metaserver is there or not. It is of the class
/// system.*, since for others the kernel first looks at the file's rights, and may ask the metaserver for them.
constexpr const char* kMetaserverXattr = "system.mendfs.metaserver";

}  // namespace mendfs::protocol

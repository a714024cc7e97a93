// What the upper half of a mode says. stat(2) has 16 bits for an inode's type and permissions; records and messages
// have 32. The others mark what is asked for so often that it has to be known with the attributes.
#pragma once

#include <cstdint>
#include <string_view>

namespace mendfs::protocol {

// Of Attributes::mode.
constexpr std::uint32_t kStatBits = 0xffff;  // type and permissions, as in stat(2)
constexpr std::uint32_t kHasCapability = 1u << 16;
constexpr std::uint32_t kHasAccessAcl = 1u << 17;
constexpr std::uint32_t kHasDefaultAcl = 1u << 18;
constexpr std::uint32_t kMayHaveHoles = 1u << 19;  // of files; all others are data throughout

/// Of files: the session that has made it is still to report its size (docs/decisions/0023-sizes-on-demand.md). Only
/// that session is told such attributes.
constexpr std::uint32_t kSizeIsOwed = 1u << 20;

/// No file of anybody: frozen bytes on which files lie (docs/decisions/0030-layers.md).
constexpr std::uint32_t kIsLayer = 1u << 21;
/// Of files: a writer whose session has lapsed left bytes beyond the end. The next truncate cuts them off.
constexpr std::uint32_t kHasStrays = 1u << 22;

/// It was written by S3. A listing asks only such files for their ETags.
constexpr std::uint32_t kHasS3Record = 1u << 27;

constexpr bool may_have_holes(std::uint32_t mode) { return (mode & kMayHaveHoles) != 0; }
constexpr bool is_layer(std::uint32_t mode) { return (mode & kIsLayer) != 0; }

constexpr std::string_view kCapabilityName = "security.capability";
constexpr std::string_view kAccessAclName = "system.posix_acl_access";
constexpr std::string_view kDefaultAclName = "system.posix_acl_default";
constexpr std::string_view kS3RecordName = "user.mendfs.s3";

/// The bit that says whether an inode has this extended attribute; 0 for those that have none.
constexpr std::uint32_t mark_of(std::string_view xattr) {
  if (xattr == kCapabilityName) return kHasCapability;
  if (xattr == kAccessAclName) return kHasAccessAcl;
  if (xattr == kDefaultAclName) return kHasDefaultAcl;
  if (xattr == kS3RecordName) return kHasS3Record;
  return 0;
}

// Of MakeRequest::mode: the umask of who asks. It counts where the directory has no default ACL.
constexpr int kUmaskShift = 16;
constexpr std::uint32_t with_umask(std::uint32_t mode, std::uint32_t umask) {
  return (mode & kStatBits) | (umask & 0777) << kUmaskShift;
}
constexpr std::uint32_t umask_in(std::uint32_t mode) { return mode >> kUmaskShift & 0777; }
/// Also of MakeRequest::mode, set by the metaserver: who makes the file may report its size later.
constexpr std::uint32_t kMayOweSize = 1u << 31;

}  // namespace mendfs::protocol

// A request as the kernel has sent it, before libfuse unpacks it. Pure.
#pragma once

#include <linux/fuse.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace mendfs::fuse {

/// FUSE_COPY_FILE_RANGE_64, which the headers of Debian lack. libfuse 3.18 passes it to the handler of copy_file_range.
constexpr std::uint32_t kCopyFileRange64 = 53;

inline fuse_in_header header_of(std::string_view request) {
  fuse_in_header header{};
  std::memcpy(&header, request.data(), std::min(request.size(), sizeof header));
  return header;
}

template <class Body>
Body body_of(std::string_view request) {
  Body body{};
  request.remove_prefix(sizeof(fuse_in_header));
  std::memcpy(&body, request.data(), std::min(request.size(), sizeof body));
  return body;
}

/// Whether a worker that has died had read it.
inline bool is_resent(const fuse_in_header& header) {
  constexpr std::uint64_t kResent = std::uint64_t{1} << 63;  // FUSE_UNIQUE_RESEND
  return (header.unique & kResent) != 0;
}

/// Whether a worker that has died may have carried it out, and a second time would not be the same as one.
inline bool must_not_be_repeated(std::string_view request) {
  const fuse_in_header header = header_of(request);
  if (!is_resent(header)) return false;
  switch (header.opcode) {
    case FUSE_WRITE:  // the kernel may write a mapped page back at any time
      return (body_of<fuse_write_in>(request).write_flags & FUSE_WRITE_CACHE) == 0;
    case FUSE_SETATTR:
    case FUSE_SYMLINK:
    case FUSE_MKNOD:
    case FUSE_MKDIR:
    case FUSE_UNLINK:
    case FUSE_RMDIR:
    case FUSE_RENAME:
    case FUSE_RENAME2:
    case FUSE_LINK:
    case FUSE_CREATE:
    case FUSE_SETXATTR:
    case FUSE_REMOVEXATTR:
    case FUSE_FALLOCATE:
    case FUSE_COPY_FILE_RANGE:
    case kCopyFileRange64:
    case FUSE_IOCTL:
      return true;
    default:
      return false;
  }
}

}  // namespace mendfs::fuse

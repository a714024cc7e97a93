// The way to a file's device past the kernel's page cache (O_DIRECT). What goes that way begins and ends at a page, in
// the file and in memory. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/buffer.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs {

/// Allocates `count` whole pages, aligned and uninitialised.
Buffer allocate_pages(std::size_t count);

class PastCache {
 public:
  explicit PastCache(std::shared_ptr<FileDescriptor> file) : file_(std::move(file)) {}

  /// Returns an O_DIRECT descriptor of the file, which the first call opens. It is invalid if the filesystem lacks
  /// O_DIRECT.
  const std::shared_ptr<FileDescriptor>& descriptor();

  /// Waits for the device, which may keep the bytes in a cache of its own until the next sync. Returns how many were
  /// written, from the front: fewer or none if the filesystem refuses, for whatever reason.
  std::size_t write(std::uint64_t offset, ByteView pages);

 private:
  std::shared_ptr<FileDescriptor> file_;
  std::shared_ptr<FileDescriptor> direct_;
};

}  // namespace mendfs

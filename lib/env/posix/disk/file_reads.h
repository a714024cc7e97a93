// Reading an open file: out of the page cache what it has; what comes from the device goes through the cache, or past
// it when it is much, in order, and the device is quick (docs/internals/costs.md, "What data costs").
//
// The ring reads while the loop goes on. Where the kernel has none, or something is amiss, a thread reads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "env/disk.h"
#include "env/posix/disk/device_pace.h"
#include "env/posix/disk/read_around.h"
#include "env/posix/disk/read_ring.h"
#include "env/posix/system/file_descriptor.h"
#include "env/posix/system/thread_pool.h"

namespace mendfs {

/// What the files of a disk share, and what outlives them.
struct ReadTools {
  Loop& loop;
  ThreadPool& threads;
  ReadRing& ring;
  DevicePace& pace;
  ReadAround& around;
};

class FileReads {
 public:
  /// `name` is for messages.
  FileReads(const ReadTools& tools, std::shared_ptr<FileDescriptor> descriptor, std::string name);

  /// As File::read(). Whoever began it may let go of the file meanwhile.
  static Task<Result<Buffer>> read(std::shared_ptr<FileReads> self, std::uint64_t offset, std::size_t size,
                                   Reading how);
  /// As File::read_now(). Any thread.
  Result<Buffer> read_now(std::uint64_t offset, std::size_t size) const;

 private:
  bool copy_cached(std::uint64_t offset, std::span<std::byte> target) const;
  static Task<Result<Buffer>> fetch(std::shared_ptr<FileReads> self, std::uint64_t offset, Buffer buffer);
  void fetch_around(std::uint64_t offset, std::size_t size) const;
  bool open_direct();
  Task<std::optional<Buffer>> read_past_cache(std::uint64_t offset, std::size_t size);

  Loop& loop_;
  ThreadPool& threads_;
  ReadRing& ring_;
  DevicePace& pace_;
  ReadAround& around_;
  std::shared_ptr<FileDescriptor> descriptor_;
  std::shared_ptr<FileDescriptor> direct_;  // with O_DIRECT; null before the first large read
  std::string name_;
  std::uint64_t last_offset_ = 0;
};

}  // namespace mendfs

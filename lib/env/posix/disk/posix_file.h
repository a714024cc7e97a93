// One open file of PosixDisk.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "env/disk.h"
#include "env/loop.h"
#include "env/posix/disk/file_reads.h"
#include "env/posix/disk/sync_pace.h"
#include "env/posix/system/file_descriptor.h"
#include "env/posix/system/thread_pool.h"

namespace mendfs {

/// Of the system call that has just failed: errno, and what was done to which file.
Error failure(const char* operation, const std::string& name);

class PosixFile final : public File {
 public:
  /// `name` is for messages. Jobs under way keep the descriptor open, so the file may be destroyed at any time.
  PosixFile(const ReadTools& tools, SyncPace& sync_pace, FileDescriptor descriptor, std::string name);

  Result<void> write(std::uint64_t offset, std::span<const ByteView> pieces) override;
  Task<Result<Buffer>> read(std::uint64_t offset, std::size_t size, Reading how) override;
  Result<Buffer> read_now(std::uint64_t offset, std::size_t size) override;
  Task<Result<void>> sync() override;
  Result<void> sync_now() override;
  Result<std::uint64_t> size() override;
  Result<void> truncate(std::uint64_t size) override;
  Result<void> preallocate(std::uint64_t size) override;
  void start_writeback() override;

 private:
  Result<void> write_zeros(std::uint64_t begin, std::uint64_t end);

  Loop& loop_;
  ThreadPool& threads_;
  SyncPace& sync_pace_;
  std::shared_ptr<FileDescriptor> descriptor_;
  std::shared_ptr<FileReads> reads_;
  std::string name_;
  std::shared_ptr<std::atomic<int>> writebacks_ = std::make_shared<std::atomic<int>>(0);  // under way
  std::size_t dirty_size_ = 0;  // went into the page cache since the last of them began
  // An earlier process may have left much to be made durable.
  std::shared_ptr<std::size_t> unsynced_size_ = std::make_shared<std::size_t>(SyncPace::kSizeMax + 1);
};

}  // namespace mendfs

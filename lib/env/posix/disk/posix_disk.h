// Files in a directory of this machine. Quick calls are made on the loop thread. What may wait longer for the device (a
// read that is not in the page cache, a sync of much or of a slow device) goes to the kernel's ring or to a few
// threads, and is answered on the loop.
#pragma once

#include <memory>
#include <string>

#include "env/disk.h"
#include "env/posix/disk/device_pace.h"
#include "env/posix/disk/read_around.h"
#include "env/posix/disk/sync_pace.h"

namespace mendfs {

class FileDescriptor;
class PosixLoop;
class ReadRing;
class ThreadPool;

class PosixDisk final : public Disk {
 public:
  /// Makes `directory` if it is missing, and locks it for this process until destroyed (a file named "lock", which
  /// does not show in list()). Busy when another process has it for longer than a killed one takes to end.
  static Result<std::unique_ptr<PosixDisk>> open(PosixLoop& loop, const std::string& directory);
  ~PosixDisk() override;

  Result<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  Task<Result<void>> remove(const std::string& name) override;
  Result<void> remove_now(const std::string& name) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<std::vector<DirectoryEntry>> list(const std::string& directory) override;
  Result<void> make_directory(const std::string& name) override;
  Task<Result<void>> sync_directory(const std::string& directory) override;
  Result<DiskSpace> space() override;
  Result<std::unique_ptr<HeldSpace>> hold(std::uint64_t size) override;
  std::string boot_id() override;

  /// File::sync() never blocks the loop from now on, not even on a quick device.
  void keep_syncs_off_loop() { sync_pace_.keep_off_loop(); }

 private:
  PosixDisk(PosixLoop& loop, std::string directory, FileDescriptor root, FileDescriptor lock);
  std::string where(const std::string& name) const;
  std::uint64_t find_space_id();

  PosixLoop& loop_;
  std::string directory_;
  std::unique_ptr<FileDescriptor> root_;
  std::unique_ptr<FileDescriptor> lock_;
  std::unique_ptr<ThreadPool> threads_;
  std::unique_ptr<ReadRing> ring_;
  DevicePace pace_;
  SyncPace sync_pace_;
  ReadAround around_;
  std::uint64_t space_id_;
};

}  // namespace mendfs

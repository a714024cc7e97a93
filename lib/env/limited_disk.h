// A part of a disk: it looks like a disk of a given size, and is full when either it or the disk below is.
//
// The key-value store writes its directory without going through this disk. Its files count as used space, but nothing
// refuses them: whoever keeps a reserve of free space keeps it for them too. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "env/disk.h"
#include "env/loop.h"

namespace mendfs {

class LimitedDisk final : public Disk {
 public:
  struct Options {
    std::uint64_t size = 0;
    std::string name;          // tells it from other parts of the same disk
    std::string kv_directory;  // is not written through this disk
  };
  /// Counts what `below` has, which may be more than fits. `loop` and `below` outlive it, and it outlives its files.
  static Result<std::unique_ptr<LimitedDisk>> over(Loop& loop, Disk& below, Options options);

  // Returns the size of the files that are written through this disk. Both sizes count whole blocks, as du(1) does.
  std::uint64_t file_bytes() const { return file_bytes_; }
  /// Returns the size of the key-value store, as it was a moment ago.
  std::uint64_t kv_bytes();

  Result<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  Task<Result<void>> remove(const std::string& name) override { return remove_counted(name); }
  Result<void> remove_now(const std::string& name) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<std::vector<DirectoryEntry>> list(const std::string& directory) override { return below_.list(directory); }
  Result<void> make_directory(const std::string& name) override { return below_.make_directory(name); }
  Task<Result<void>> sync_directory(const std::string& directory) override { return below_.sync_directory(directory); }
  Result<DiskSpace> space() override;
  /// Space is held on the disk below, because only there can others take it.
  Result<std::unique_ptr<HeldSpace>> hold(std::uint64_t size) override { return below_.hold(size); }
  std::string boot_id() override { return below_.boot_id(); }

 private:
  class CountedFile;
  LimitedDisk(Loop& loop, Disk& below, Options options);
  Task<Result<void>> remove_counted(std::string name);
  Result<std::uint64_t> bytes_in(const std::string& directory);
  /// Returns 0 if there is no such file.
  Result<std::uint64_t> bytes_of_file(const std::string& name);
  void give_back(std::uint64_t bytes);

  Loop& loop_;
  Disk& below_;
  Options options_;
  std::uint64_t file_bytes_ = 0;
  std::uint64_t kv_bytes_ = 0;
  Time next_look_at_kv_ = Time::min();
};

}  // namespace mendfs

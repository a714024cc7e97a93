// The disk of a simulated process, on which the copies of its stores are directories, as on a real one.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "metaserver/group/restore.h"
#include "tests/sim/world/world.h"

namespace mendfs::metaserver {

class CheckpointDisk final : public Disk {
 public:
  explicit CheckpointDisk(sim::SimProcess& process) : disk_(process.disk()), kv_(process.kv()) {}

  Result<std::vector<DirectoryEntry>> list(const std::string& directory) override {
    if (directory != kCheckpointsName) return disk_.list(directory);
    std::vector<DirectoryEntry> found;
    const std::string prefix = checkpoint_path("");
    for (const std::string& name : kv_.names())
      if (name.starts_with(prefix)) found.push_back({name.substr(prefix.size()), true, 0});
    return found;
  }

  Result<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override { return disk_.open(name, mode); }
  Task<Result<void>> remove(const std::string& name) override { return disk_.remove(name); }
  Result<void> remove_now(const std::string& name) override { return disk_.remove_now(name); }
  Result<void> rename(const std::string& from, const std::string& to) override { return disk_.rename(from, to); }
  Result<void> make_directory(const std::string& name) override { return disk_.make_directory(name); }
  Task<Result<void>> sync_directory(const std::string& directory) override { return disk_.sync_directory(directory); }
  Result<DiskSpace> space() override { return disk_.space(); }
  Result<std::unique_ptr<HeldSpace>> hold(std::uint64_t size) override { return disk_.hold(size); }
  std::string boot_id() override { return disk_.boot_id(); }

 private:
  sim::SimDisk& disk_;
  sim::SimKvFactory& kv_;
};

}  // namespace mendfs::metaserver

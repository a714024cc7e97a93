// Files in a Redis on this machine. A directory is there as long as a file is in it. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "env/disk.h"
#include "redis/connection.h"
#include "redis/redis_file.h"

namespace mendfs::redis {

class RedisDisk final : public Disk {
 public:
  /// Reads which files there are, and deletes the bytes of all others. Requires: nobody else uses these keys.
  static Result<std::unique_ptr<RedisDisk>> load(std::shared_ptr<Connection> redis, Keys keys, std::string run_id);

  Result<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  Task<Result<void>> remove(const std::string& name) override { return remove_later(name); }
  Result<void> remove_now(const std::string& name) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<std::vector<DirectoryEntry>> list(const std::string& directory) override;
  Result<void> make_directory(const std::string& /*name*/) override { return {}; }
  Task<Result<void>> sync_directory(const std::string& /*directory*/) override { return confirm(); }
  Result<DiskSpace> space() override;
  Result<std::unique_ptr<HeldSpace>> hold(std::uint64_t size) override;
  std::string boot_id() override { return run_id_; }

 private:
  RedisDisk(std::shared_ptr<Connection> redis, Keys keys, std::string run_id);
  Result<void> read_entries();
  Result<void> delete_stray_chunks();
  Task<Result<void>> remove_later(std::string name);
  Task<Result<void>> confirm();
  Error not_found(const std::string& name) const;

  std::shared_ptr<Connection> redis_;
  Keys keys_;
  std::string run_id_;
  std::map<std::string, std::shared_ptr<StoredFile>> files_;
  std::uint64_t last_number_ = 0;
};

}  // namespace mendfs::redis

// Opens a dataserver's store in Redis: makes sure that Redis is fit for it, is the one that has the store, and that no
// other process uses it. The dataserver's directory keeps the index, and a note of where the store is. Loop thread
// only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/error.h"
#include "env/env.h"
#include "env/task.h"
#include "redis/redis_disk.h"
#include "redis/server_facts.h"

namespace mendfs::dataserver {

/// A smaller store would consist mostly of its reserve.
constexpr std::uint64_t kStoreSizeMin = 16u << 20;

struct RedisOptions {
  Address address;
  std::string password;  // empty: none
  bool is_volatile = false;
};

/// Fails with Refused if the store of this directory is in Redis.
Result<void> check_not_in_redis(Disk& local, const std::string& directory);

class RedisStore {
 public:
  /// `env.disk` is the dataserver's `directory`, and outlives this object. A new store is named after `self`.
  RedisStore(Env& env, RedisOptions options, std::string directory, const Address& self);

  /// `size` is what the store is to hold. A refusal has changed nothing.
  Task<Result<void>> open(std::uint64_t size);
  /// Requires: it is open.
  Disk& disk() { return *disk_; }
  /// Ends when Redis is gone, was emptied, or has got settings that would lose blocks. No write or sync succeeds after
  /// any of these. Requires: it is open.
  Task<Error> failed();

 private:
  /// A file in the dataserver's directory keeps this note of where the store is.
  struct Note {
    std::string address;
    std::string name;  // of the store
    bool is_volatile = false;
  };
  Result<std::optional<Note>> read_note();
  Task<Result<void>> wait_until_fit();
  Task<Result<void>> lock();
  Result<bool> has_store(const std::optional<Note>& note, const redis::ServerFacts& facts);
  Result<void> check_room(std::uint64_t size, bool is_new);
  Result<void> take_over(const redis::ServerFacts& facts, bool is_there);
  Result<void> check_still_there();

  Env& env_;
  RedisOptions options_;
  std::string directory_;
  std::string name_;
  redis::Keys keys_;
  redis::ServerFacts facts_;  // at the last look
  std::shared_ptr<redis::Connection> redis_;
  std::unique_ptr<redis::RedisDisk> disk_;
};

}  // namespace mendfs::dataserver

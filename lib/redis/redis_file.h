// A file in Redis: an entry in a hash, and its bytes in keys of one size each (docs/internals/disk-format.md,
// "Redis"). Each change is one transaction. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "env/disk.h"
#include "redis/connection.h"

namespace mendfs::redis {

/// The keys of one store.
struct Keys {
  std::string prefix;
  std::string about() const { return prefix + "about"; }
  std::string files() const { return prefix + "files"; }
  std::string chunks() const { return prefix + "chunk:"; }
  std::string chunk(std::uint64_t file, std::uint64_t index) const;
};

/// What all who have opened a file share. The bytes of a file that was removed go with the last of them.
struct StoredFile {
  StoredFile(std::shared_ptr<Connection> connection, Keys its_keys, std::string its_name, std::uint64_t its_number);
  StoredFile(const StoredFile&) = delete;
  StoredFile& operator=(const StoredFile&) = delete;
  ~StoredFile();

  /// Returns the command that sets the file's entry to "number size".
  Command entry(const std::string& under_name, std::uint64_t with_size) const;

  std::shared_ptr<Connection> redis;
  Keys keys;
  std::string name;  // empty: removed
  std::uint64_t number;
  std::uint64_t size = 0;
};

std::unique_ptr<File> open_stored(std::shared_ptr<StoredFile> file);

}  // namespace mendfs::redis

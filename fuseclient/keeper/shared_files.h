// Files in memory that the keeper holds for all its workers.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/error.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs::fuse {

/// For client::Ledger. Only what is used of it takes memory.
Result<FileDescriptor> make_ledger_file();
/// It stays mapped until the process ends.
Result<std::span<std::uint64_t>> map_ledger_file(int file);

/// A key that comes through a pipe can be read once. Returns a path from which each worker can read it.
Result<std::string> keep_key_readable(const std::string& key_file);

/// The last good content of the key's file, for a worker that starts while the file is away or spoilt.
class SpareKey {
 public:
  /// Follows the file, which is the default one for "". Returns whether that is good, or never was.
  bool renew(const std::string& key_file);
  /// A worker that reads its key from here sees later changes too.
  std::string path() const;

 private:
  FileDescriptor file_;  // workers inherit it
  std::string content_;
};

}  // namespace mendfs::fuse

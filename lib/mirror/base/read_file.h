// Reads one file of a snapshot. It is opened when that is first needed, and closed with the object. Several reads may
// be under way. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "client/filesystem.h"
#include "env/mutex.h"

namespace mendfs::mirror {

/// The bytes from `begin` up to `end`.
struct Stretch {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  bool empty() const { return begin >= end; }
};

class ReadFile {
 public:
  ReadFile(Loop& loop, client::Filesystem& files, protocol::Attributes attributes)
      : files_(files), attributes_(std::move(attributes)), opening_(loop) {}
  ReadFile(const ReadFile&) = delete;
  ReadFile& operator=(const ReadFile&) = delete;
  ~ReadFile();

  const protocol::Attributes& attributes() const { return attributes_; }
  Task<Result<client::HandleId>> handle();
  /// Returns the first stretch within `part` that is no hole. Without one, it is empty and lies at the end of `part`.
  Task<Result<Stretch>> find_data(Stretch part);
  /// Returns all of these bytes. Requires: they are at most kPieceSizeMax.
  Task<Result<Buffer>> read(Stretch piece);
  /// A read has failed with Io, so no good copy of a block is left.
  bool is_damaged() const { return is_damaged_; }

 private:
  client::Filesystem& files_;
  protocol::Attributes attributes_;
  Mutex opening_;
  std::optional<client::HandleId> handle_;
  bool is_damaged_ = false;
};

}  // namespace mendfs::mirror

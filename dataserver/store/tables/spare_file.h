// A file that only takes space, so that a store has some to give itself when its disk is full to the last byte. Nothing
// rests on it, so it reports no errors: it is then smaller. Loop thread only.
#pragma once

#include <cstdint>

#include "env/disk.h"

namespace mendfs::store {

class SpareFile {
 public:
  /// Finds the one that an earlier start has left. `disk` outlives it.
  explicit SpareFile(Disk& disk);

  std::uint64_t size() const { return size_; }
  /// It takes no more than is free.
  void resize(std::uint64_t size);

 private:
  Disk& disk_;
  std::uint64_t size_ = 0;
  bool is_possible_ = true;  // the disk can set space aside
};

}  // namespace mendfs::store

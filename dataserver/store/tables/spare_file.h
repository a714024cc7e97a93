// A file that only takes space, so that a store has some to give itself when its disk is full to the last byte. Nothing
// depends on it, so it reports no errors: after one, the file is just smaller. Loop thread only.
#pragma once

#include <cstdint>

#include "env/disk.h"

namespace mendfs::store {

class SpareFile {
 public:
  /// Finds the file that an earlier run has left. `disk` outlives this object.
  explicit SpareFile(Disk& disk);

  std::uint64_t size() const { return size_; }
  /// False once the disk has said that it cannot set space aside.
  bool is_possible() const { return is_possible_; }
  /// The file grows by no more than the disk has free.
  void resize(std::uint64_t size);

 private:
  Disk& disk_;
  std::uint64_t size_ = 0;
  bool is_possible_ = true;
};

}  // namespace mendfs::store

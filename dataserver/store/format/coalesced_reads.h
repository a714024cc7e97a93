// Makes one request of extents that lie close together in a file, and takes the answer apart again. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "env/disk.h"

namespace mendfs::store {

class CoalescedReads {
 public:
  /// The extents may overlap, and be in any order.
  explicit CoalescedReads(std::span<const Extent> wanted);

  /// Those of one file are in the order of their offsets, so that a hard disk need not seek back.
  const std::vector<Extent>& requests() const { return requests_; }
  /// `answers` has one buffer for each request. Returns one for each wanted extent, shorter where its file ends.
  std::vector<Buffer> split(std::span<const Buffer> answers) const;

 private:
  struct Place {
    std::size_t request = 0;
    std::size_t offset = 0;  // within that request
    std::size_t size = 0;
  };

  std::vector<Extent> requests_;
  std::vector<Place> places_;
};

}  // namespace mendfs::store

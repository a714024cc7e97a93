#include "metaserver/namespace/records/ring_record.h"

#include <algorithm>

#include "base/assert.h"

namespace mendfs::metaserver {

bool PoolRecord::has(RingNumber number) const {
  return std::any_of(rings.begin(), rings.end(), [&](const Ring& ring) { return ring.number == number; });
}

RingNumber PoolRecord::ring_for(InodeNumber inode) const {
  MENDFS_ASSERT(!rings.empty());
  // Multiples of the golden ratio lie more evenly than hashes do, so a few large files follow the weights, too.
  constexpr std::uint64_t kGoldenRatio = 0x9e37'79b9'7f4a'7c15;
  constexpr int kPointBits = 16;
  std::uint64_t sum = 0;
  for (const Ring& ring : rings) sum += ring.weight;
  std::uint64_t point = (inode * kGoldenRatio >> (64 - kPointBits)) * sum >> kPointBits;
  for (const Ring& ring : rings) {
    if (point < ring.weight) return ring.number;
    point -= ring.weight;
  }
  return rings.front().number;
}

}  // namespace mendfs::metaserver

// The file `inventory` says which segments a store should have, for the day on which its index is gone. It holds a sum
// and no list, so its size does not depend on the store's. It is replaced before any segment is removed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/error.h"
#include "dataserver/store/format/record_format.h"
#include "env/disk.h"
#include "env/task.h"

namespace mendfs::store {

/// The sizes of some segments, added up.
struct SegmentSum {
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;  // tells apart segments of equal size

  void add(SegmentNumber number, std::uint64_t size);
  void subtract(SegmentNumber number, std::uint64_t size);
  bool operator==(const SegmentSum&) const = default;
  template <class V>
  void fields(V& v) {
    v("bytes", bytes);
    v("checksum", checksum);
  }
};

struct Inventory {
  Generation generation;
  Position end = 0;                  // the log was durable up to here
  SegmentSum sum;                    // of all records before `end`, but those of `going`
  std::vector<SegmentNumber> going;  // these were emptied, and may be there or not

  /// Returns what `sum` would be for these segments. `sizes` says where the records of each one end.
  SegmentSum sum_of(const std::map<SegmentNumber, std::uint64_t>& sizes) const;
  template <class V>
  void fields(V& v) {
    v("generation", generation);
    v("end", end);
    v("sum", sum);
    v("going", going);
  }
};

/// Returns nothing if the file is missing, damaged or of another store.
std::optional<Inventory> load_inventory(Disk& disk, const Generation& generation);
/// After an error, the old or the new one is there.
Task<Result<void>> save_inventory(Disk& disk, Inventory inventory);
/// Needs no space. Returns whether there was one: then the caller syncs the directory.
Result<bool> remove_inventory(Disk& disk);

}  // namespace mendfs::store

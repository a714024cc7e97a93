// What a mount that is alone with a file may decide by itself, and how the metaserver takes that back
// (docs/decisions/0028-delegations.md).
#pragma once

#include <compare>
#include <cstdint>

#include "block/types.h"

namespace mendfs::protocol {

/// The parts of a delegation. Each is granted and recalled by itself, so a holder that dies delays only those who need
/// that part.
enum class Right : std::uint8_t {
  Size = 0,    // close(2) need not report size and times. Comes with a new file (kSizeIsOwed), and ends with a report
  Append = 1,  // the mount knows where the file ends. A lock of the kind Append
  Locks = 2,   // the mount grants the locks of its processes. A lock of the kind Delegation
  kMax = Locks,
};

/// Others wait until the session has given this right back. It may be told more than once, and too late.
struct Recall {
  InodeNumber inode = 0;
  Right right = Right::Size;
  auto operator<=>(const Recall&) const = default;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("right", right);
  }
};

}  // namespace mendfs::protocol

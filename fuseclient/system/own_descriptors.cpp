#include "fuseclient/system/own_descriptors.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <climits>

namespace mendfs::fuse {

std::vector<int> open_descriptors() {
  constexpr int kLookedAt = 1024;
  std::vector<int> open;
  for (int descriptor = STDOUT_FILENO; descriptor < kLookedAt; ++descriptor)
    if (::fcntl(descriptor, F_GETFD) >= 0) open.push_back(descriptor);
  return open;
}

void keep_only_descriptors(std::vector<int> kept) {
  std::ranges::sort(kept);
  if (kept.empty() || ::close_range(kept.back() + 1, UINT_MAX, CLOSE_RANGE_UNSHARE) != 0) return;
  int first = 0;
  for (const int descriptor : kept) {
    if (descriptor > first) ::close_range(first, descriptor - 1, 0);
    first = descriptor + 1;
  }
}

}  // namespace mendfs::fuse

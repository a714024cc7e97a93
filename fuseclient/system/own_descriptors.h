// A thread that waits in the kernel for a request cannot be killed before that is answered. If it shared the
// descriptors of its process, a dead worker would keep its requests and its link open, and nobody would ever answer.
#pragma once

#include <vector>

namespace mendfs::fuse {

/// Those that are open now, without standard input. Call it early: it looks only at low numbers.
std::vector<int> open_descriptors();
/// The calling thread gets a table of its own, with only these. Before Linux 5.9 nothing changes.
void keep_only_descriptors(std::vector<int> kept);

}  // namespace mendfs::fuse

// When a dataserver scrubs by itself, and how fast. It goes whole from the command line (dataserver/options.cpp) to the
// Scrubber.
#pragma once

#include <chrono>
#include <cstdint>

#include "env/loop.h"

namespace mendfs::dataserver {

struct ScrubOptions {
  Duration first = std::chrono::hours(1);  // after the first start, and at most after a pass that failed
  Duration every = std::chrono::days(7);   // from the end of one pass to the start of the next
  std::uint64_t bytes_per_second = 32u << 20;
};

}  // namespace mendfs::dataserver

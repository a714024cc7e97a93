// The answer to census.status and census.start.
#pragma once

#include <cstdint>
#include <string>

namespace mendfs::answers {

struct CensusStatus {
  bool running = false;
  std::string waits_for;
  std::string trouble;  // why the last one has not come to its end, or empty
  std::int64_t paused_until_ns = 0;
  std::uint64_t count = 0;  // how many have ended; the members below are about the last of them
  std::int64_t ended_ns = 0;
  std::uint64_t inodes = 0;
  std::uint64_t dead = 0;
  std::uint64_t deleted_since = 0;
  std::uint64_t orphan_files = 0;
  std::uint64_t orphan_bytes = 0;
  bool orphans_held = false;

  template <class V>
  void fields(V& v) {
    v("running", running);
    v("waits_for", waits_for);
    v("trouble", trouble);
    v("paused_until_ns", paused_until_ns);
    v("count", count);
    v("ended_ns", ended_ns);
    v("inodes", inodes);
    v("dead", dead);
    v("deleted_since", deleted_since);
    v("orphan_files", orphan_files);
    v("orphan_bytes", orphan_bytes);
    v("orphans_held", orphans_held);
  }
};

}  // namespace mendfs::answers

// What a dataserver keeps of its scrub over a restart: the pass that runs, or the last one. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "block/types.h"
#include "env/loop.h"

namespace mendfs::dataserver {

struct ScrubRecord {
  WallTime all_read = 0;  // when the last pass came to its end; before the first, when the store was first opened
  bool has_passed = false;
  bool is_running = false;
  std::uint64_t cursor = 0;  // of BlockStore::list_all()
  std::uint64_t blocks_total = 0;
  std::uint64_t blocks_checked = 0;
  std::uint64_t blocks_bad = 0;
  std::uint64_t blocks_mended = 0;
  std::uint64_t bytes_read = 0;
  std::optional<Slot> unheard = {};  // a replica that has not said whether it has its copies
  template <class V>
  void fields(V& v) {
    v("all_read", all_read);
    v("has_passed", has_passed);
    v("is_running", is_running);
    v("cursor", cursor);
    v("blocks_total", blocks_total);
    v("blocks_checked", blocks_checked);
    v("blocks_bad", blocks_bad);
    v("blocks_mended", blocks_mended);
    v("bytes_read", bytes_read);
    v.since(18, "unheard", unheard);
  }
};

}  // namespace mendfs::dataserver

// The census, as it is stored and logged (command.h, docs/decisions/0033-census.md).
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"
#include "env/loop.h"
#include "metaserver/namespace/records/command_traits.h"

namespace mendfs::metaserver {

/// Data that no file had.
struct OrphanCount {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  bool is_held = false;  // there was so much that it stays in the trash until a person empties that
  template <class V>
  void fields(V& v) {
    v("files", files);
    v("bytes", bytes);
    v("is_held", is_held);
  }
};

struct CensusResult {
  std::uint64_t epoch = 0;
  std::int64_t given_up = 0;  // as Namespace::numbers_given_up(), without those that were still being deleted
  std::uint64_t inodes = 0;
  std::uint64_t dead = 0;  // numbers that were news to a dataserver
  OrphanCount orphans;
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("given_up", given_up);
    v("inodes", inodes);
    v("dead", dead);
    v("orphans", orphans);
  }
};

struct CensusRecord {
  struct Event {
    WallTime time = 0;  // all of the next minute is added to it
    OrphanCount orphans;
    template <class V>
    void fields(V& v) {
      v("time", time);
      v("orphans", orphans);
    }
  };
  std::uint64_t numbers_before = 0;  // so many were given out in earlier epochs
  WallTime restored_at = 0;          // when old metadata was accepted last; 0: never
  InodeNumber folder = 0;            // of the orphans, if the trash still has it
  std::uint64_t count = 0;           // of those that have ended
  WallTime ended_at = 0;             // the last one
  CensusResult last;
  std::vector<Event> events;  // one for each minute with orphans, not for each census; the oldest first
  template <class V>
  void fields(V& v) {
    v("numbers_before", numbers_before);
    v("restored_at", restored_at);
    v("folder", folder);
    v("count", count);
    v("ended_at", ended_at);
    v("last", last);
    v("events", events);
  }
};

/// Each of these becomes a file in the trash, in its folder "lost+found". Dataservers hear nothing of that.
struct TrashOrphans {
  static constexpr CommandTraits kTraits{73, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  static constexpr std::int64_t kHeld = INT64_MAX;
  struct Data {
    DataPlace place;
    CutList cuts;  // all that dataservers know
    std::uint64_t size = 0;
    template <class V>
    void fields(V& v) {
      v("place", place);
      v("cuts", cuts);
      v("size", size);
    }
  };
  std::vector<Data> found;
  std::int64_t keep = 0;  // nanoseconds, or kHeld
  template <class V>
  void fields(V& v) {
    v("found", found);
    v("keep", keep);
  }
};

/// Ends a census, once all holders know which numbers it has found dead.
struct EndCensus {
  static constexpr CommandTraits kTraits{74, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::SavesState};
  CensusResult result;
  template <class V>
  void fields(V& v) {
    v("result", result);
  }
};

}  // namespace mendfs::metaserver

// Remembers where files may be fragmented, until it is time to look. It is in memory only: what a restart forgets,
// the next read notes again. Pure; one thread.
//
// A span is 4 MiB of what this server has of one file. With the setting of `mend init`, that is one stripe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <tuple>
#include <vector>

#include "dataserver/store/format/stored_run.h"
#include "env/loop.h"

namespace mendfs::store {

/// Returns how often a read of these runs in their order must go to another place in the log.
std::size_t count_jumps(std::span<const StoredRun> runs);

struct FileSpan {
  InodeNumber inode = 0;
  BlockRun blocks;
};

class FragmentQueue {
 public:
  /// A span is due when it was neither overwritten nor read for `quiet`.
  explicit FragmentQueue(Duration quiet) : quiet_(quiet) {}

  /// Notes the spans in which `run` begins and ends. Files without stripes are left as they were written.
  void note(const ClassKey& key, const StoredRun& run, Time now);
  void note(const FileSpan& span, Time now);
  /// Removes the spans that are due, and returns them in the order of their files. It is cheap to call.
  std::vector<FileSpan> take_due(Time now);
  /// The span was written anew. It has no turn before `until`, so that a few busy blocks do not wear the disk out.
  void rest(const FileSpan& span, Time until);

 private:
  using Key = std::tuple<InodeNumber, BlockIndex>;
  struct Entry {
    BlockRun blocks;
    Time due = Time::min();
    bool is_noted = false;
  };
  Entry* find_or_add(const FileSpan& span);

  Duration quiet_;
  std::map<Key, Entry> entries_;
  Time next_look_ = Time::min();
};

}  // namespace mendfs::store

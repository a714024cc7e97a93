// Writes a span of a file anew, in its order, when small overwrites have scattered it over the log. One seek then
// reaches all of it. The runs keep their versions, so no other server needs to know. Compaction frees the old records.
//
// Nothing depends on it. It goes slowly beside clients, takes nothing of the reserve, and leaves a span alone that
// has damage. Loop thread only.
#pragma once

#include <vector>

#include "base/error.h"
#include "dataserver/store/run_reader.h"
#include "dataserver/store/store_parts.h"
#include "dataserver/store/tables/dead_bytes.h"
#include "dataserver/store/tables/fragment_queue.h"
#include "env/task.h"

namespace mendfs::store {

class Defragmenter {
 public:
  /// The arguments outlive this object.
  Defragmenter(StoreParts& parts, RunReader& reader, FragmentQueue& queue, const DeadBytes& dead)
      : parts_(parts), reader_(reader), queue_(queue), dead_(dead) {}

  /// Works off the spans that are due now.
  Task<Result<void>> work();

 private:
  bool has_room();
  Task<void> make_way();
  Task<Result<void>> defragment(FileSpan span);
  Task<Result<std::vector<Run>>> load_verified(ClassKey key, std::vector<StoredRun> stored);
  Result<void> write(std::span<const Run> runs);

  StoreParts& parts_;
  RunReader& reader_;
  FragmentQueue& queue_;
  const DeadBytes& dead_;
};

}  // namespace mendfs::store

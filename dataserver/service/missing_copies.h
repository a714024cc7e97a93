// Finds blocks that are stored here and that another replica lacks, and has it fetch them. That replica's own scrub
// reads only what its index names, and without the audit no read may ever ask it. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/error.h"
#include "block/run.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"

namespace mendfs::dataserver {

class MissingCopies {
 public:
  struct Counts {
    std::uint64_t missing = 0;
    std::uint64_t repaired = 0;
    std::optional<Slot> unheard = {};  // a replica that has not said what it has
  };
  /// The others read only their indexes. One that does not answer is left out for a minute. An error is one of
  /// this server's own index.
  Task<Result<Counts>> repair(replication::Node* node, std::vector<RunHeader> runs);

 private:
  Task<Result<Counts>> repair_on(replication::Node* node, Slot holder, RunHeader run);

  std::map<Slot, Time> left_out_until_;
};

}  // namespace mendfs::dataserver

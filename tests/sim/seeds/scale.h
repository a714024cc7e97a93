// What a cluster of many dataservers costs, and what a failure does to it: counts, not times. Two dataservers stand on
// each host, and each file has 64 KiB in two copies.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/seeds/ballast.h"

namespace mendfs::sim {

/// Each call throws std::runtime_error if the cluster does not do its part.
class Scale {
 public:
  /// Starts the cluster, and a mount.
  explicit Scale(std::uint32_t server_count);

  /// To make a file, write it and sync it: all requests between all processes, without those of an idle cluster.
  double calls_for_each_file(std::size_t file_count);
  /// Requests and answers.
  double idle_messages_for_each_server_and_second();

  // Of the files that were made.

  /// The dataserver that has a part of most files is killed for a while, and each file is written.
  double share_stopped_by_one_server();
  struct Damage {
    double of_pairs = 0;  // that hold both copies of something
    double of_files = 0;  // on average over all pairs
    double of_files_max = 0;
  };
  /// By the lists of holders, for each pair of dataservers.
  Damage damage_by_pairs();
  struct Moved {
    std::uint64_t bytes = 0;
    std::uint64_t even_share = 0;  // what the new one has if all have the same
  };
  /// A host with one dataserver joins. Counts each copy that any dataserver is given, until none has been for a while.
  Moved moved_when_one_joins();

 private:
  void until_healthy();

  SimWorld world_;
  Cluster cluster_;
  Ballast ballast_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::vector<protocol::Attributes> files_;
};

}  // namespace mendfs::sim

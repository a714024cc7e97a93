// What would be lost without some dataservers. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "answers/loss.h"

namespace mendfs::mend {

/// Of the files with the same copies and write minimum: in ranges, and in files.
struct LossOfFiles {
  std::uint64_t copies = 0;
  std::uint64_t write_min = 0;
  std::uint64_t lost = 0;
  std::uint64_t read_only = 0;  // until others have made the missing copies
  std::uint64_t unaffected = 0;
  std::uint64_t files_lost = 0;  // one block is enough
  std::uint64_t files_read_only = 0;
  std::uint64_t files_unaffected = 0;
};
std::vector<LossOfFiles> simulate_loss(const answers::ClusterStatus& status, const std::set<std::uint64_t>& lost);
/// Adds a page of ns.loss().
void add_files(std::vector<LossOfFiles>& losses, const answers::LossPage& page);
/// A line for each setting that a file has.
std::string describe(const std::vector<LossOfFiles>& losses);

}  // namespace mendfs::mend

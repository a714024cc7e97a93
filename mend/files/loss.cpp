#include "mend/files/loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "mend/base/answer.h"

namespace mendfs::mend {
namespace {

std::size_t count_left(const std::vector<std::uint32_t>& slots, const std::set<std::uint64_t>& lost) {
  return std::ranges::count_if(slots, [&](std::uint32_t slot) { return !lost.contains(slot); });
}

}  // namespace

std::vector<LossOfFiles> simulate_loss(const answers::ClusterStatus& status, const std::set<std::uint64_t>& lost) {
  std::map<std::pair<std::uint64_t, std::uint64_t>, LossOfFiles> losses;
  for (const answers::PlacementGroup& range : status.placement_groups()) {
    const std::uint64_t copies = range.copies;
    const std::uint64_t write_min = range.write_min;
    LossOfFiles& loss = losses[{copies, write_min}];
    loss.copies = copies;
    loss.write_min = write_min;
    if (count_left(range.complete, lost) == 0)
      ++loss.lost;
    else if (count_left(range.holders, lost) < write_min)
      ++loss.read_only;
    else
      ++loss.unaffected;
  }
  std::vector<LossOfFiles> all;
  for (const auto& [kind, loss] : losses) all.push_back(loss);
  return all;
}

void add_files(std::vector<LossOfFiles>& losses, const answers::LossPage& page) {
  for (const answers::LossTally& kind : page.kinds) {
    const std::uint64_t copies = kind.copies;
    const std::uint64_t write_min = kind.write_min;
    auto loss = std::ranges::find_if(
        losses, [&](const LossOfFiles& known) { return known.copies == copies && known.write_min == write_min; });
    if (loss == losses.end()) loss = losses.insert(loss, {.copies = copies, .write_min = write_min});
    loss->files_lost += kind.lost;
    loss->files_read_only += kind.read_only;
    loss->files_unaffected += kind.unaffected;
  }
}

std::string describe(const std::vector<LossOfFiles>& losses) {
  std::string lines;
  for (const LossOfFiles& loss : losses) {
    const std::uint64_t count = loss.files_lost + loss.files_read_only + loss.files_unaffected;
    if (count == 0) continue;
    lines +=
        fmt::format("{} with copies {}, write-min {}: {} lost, {} read-only until others have copies, {} unaffected\n",
                    count_of(count, "file", "files"), loss.copies, loss.write_min, loss.files_lost,
                    loss.files_read_only, loss.files_unaffected);
  }
  return lines.empty() ? "there are no files\n" : lines;
}

}  // namespace mendfs::mend

#include "mend/files/file_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "mend/base/answer.h"
#include "mend/base/server_names.h"

namespace mendfs::mend {
namespace {

using nlohmann::ordered_json;

/// By slot, of all that hold something of the file's ring: how many copies are in each state.
std::map<Slot, std::map<CopyState, std::uint64_t>> count_by_slot(const CheckedFile& checked) {
  std::map<Slot, std::map<CopyState, std::uint64_t>> counts;
  for (const Slot slot : checked.file.slots()) counts[slot];
  for (const BlockCopies& run : checked.blocks)
    for (std::uint32_t copy = 0; copy < run.copies.size(); ++copy)
      counts[checked.file.holders_of(run.blocks.first)[copy]][run.copies[copy]] += run.blocks.count;
  return counts;
}

/// Each block with its run, in the order of the file.
std::vector<std::pair<BlockIndex, const BlockCopies*>> each_block(const CheckedFile& checked) {
  std::vector<std::pair<BlockIndex, const BlockCopies*>> blocks;
  for (const BlockCopies& run : checked.blocks)
    for (std::uint32_t i = 0; i < run.blocks.count; ++i) blocks.emplace_back(run.blocks.at(i), &run);
  std::ranges::sort(blocks, {}, [](const auto& block) { return block.first; });
  return blocks;
}

std::uint64_t count_shared(const CheckedFile& checked) {
  std::uint64_t count = 0;
  for (const BlockCopies& run : checked.blocks)
    if (run.layer >= checked.file.shared_from) count += run.blocks.count;
  return count;
}

std::uint64_t unplaced_of(const BlockCopies& run, const LocatedFile& file) {
  return file.layout.copy_count - std::min<std::uint64_t>(file.layout.copy_count, run.copies.size());
}

std::string describe_run(const BlockRun& blocks, const BlockCopies& run, const LocatedFile& file) {
  std::string line =
      blocks.count == 1
          ? fmt::format("block {}:", blocks.first)
          : fmt::format("{} blocks from {} to {}, one {}in {}:", blocks.count, blocks.first, blocks.last(),
                        blocks.step.stripe_blocks() > 1 ? "stripe " : "", blocks.step.columns());
  for (std::uint32_t copy = 0; copy < run.copies.size(); ++copy)
    line += fmt::format("{} {} on dataserver {}", copy == 0 ? "" : ",", to_text(run.copies[copy]),
                        file.holders_of(blocks.first)[copy]);
  if (const std::uint64_t unplaced = unplaced_of(run, file)) line += fmt::format(", {} on no dataserver", unplaced);
  return line + "\n";
}

}  // namespace

CopyCounts count_copies(const CheckedFile& checked) {
  CopyCounts counts;
  for (const BlockCopies& run : checked.blocks) {
    const std::uint64_t count = run.blocks.count;
    counts.blocks += count;
    counts.unplaced += count * unplaced_of(run, checked.file);
    for (const CopyState state : run.copies) {
      if (state == CopyState::Good)
        counts.good += count;
      else
        (is_wrong(state) ? counts.wrong : counts.unknown) += count;
    }
    if (std::ranges::all_of(run.copies, [](CopyState state) { return state == CopyState::Unknown; }))
      counts.blocks_unknown += count;
    if (run.is_wrong() && std::ranges::count(run.copies, CopyState::Good) == 0) counts.blocks_bad += count;
  }
  return counts;
}

std::string describe(const CheckedFile& checked, bool with_blocks) {
  const LocatedFile& file = checked.file;
  const auto blocks = count_copies(checked).blocks;
  const std::uint32_t copies = file.layout.copy_count;
  std::string lines =
      fmt::format("{}: {} bytes, inode {}, {} block{} of {} bytes, {} {} of each\n", file.path, file.size, file.inode,
                  blocks, blocks == 1 ? "" : "s", file.layout.block_size, copies, copies == 1 ? "copy" : "copies");
  if (file.layout.stripe_blocks > 1) lines += fmt::format("in stripes of {} blocks\n", file.layout.stripe_blocks);
  if (!file.below.empty())
    lines += fmt::format("{} blocks are shared with clones, versions or snapshots; {} below its own\n",
                         count_shared(checked), count_of(file.below.size(), "layer lies", "layers lie"));
  for (const auto& [slot, by_state] : count_by_slot(checked)) {
    std::vector<std::string> counts;
    for (const auto& [state, count] : by_state) counts.push_back(fmt::format("{} {}", count, to_text(state)));
    if (counts.empty()) counts.emplace_back(checked.silent.contains(slot) ? "does not answer" : "has none of it");
    lines += fmt::format("dataserver {} {:<21} {}{}\n", slot, file.addresses[slot], fmt::join(counts, ", "),
                         host_suffix(file.host_of(slot), file.host_count));
  }
  if (with_blocks)
    for (const auto& [block, run] : each_block(checked)) lines += describe_run({block, 1, 1}, *run, file);
  return lines;
}

std::string describe_wrong(const CheckedFile& checked) {
  std::string lines;
  for (const BlockCopies& run : checked.blocks) {
    const bool is_good = std::ranges::all_of(run.copies, [](CopyState state) { return state == CopyState::Good; });
    if (!is_good || unplaced_of(run, checked.file) > 0) lines += describe_run(run.blocks, run, checked.file);
  }
  return lines;
}

ordered_json to_json(const CheckedFile& checked, bool with_blocks) {
  const LocatedFile& file = checked.file;
  const CopyCounts counts = count_copies(checked);
  ordered_json json{{"path", file.path},
                    {"inode", std::to_string(file.inode)},
                    {"data_number", std::to_string(file.data_number)},
                    {"size", std::to_string(file.size)},
                    {"block_size", file.layout.block_size},
                    {"stripe_size", file.layout.stripe_size()},
                    {"blocks", counts.blocks},
                    {"blocks_shared", count_shared(checked)},
                    {"layers", file.below.size()},
                    {"copies_good", counts.good},
                    {"copies_wrong", counts.wrong},
                    {"copies_unknown", counts.unknown},
                    {"copies_unplaced", counts.unplaced}};
  ordered_json servers = ordered_json::array();
  for (const auto& [slot, by_state] : count_by_slot(checked)) {
    ordered_json server{{"slot", slot}, {"address", file.addresses[slot]}, {"host", file.host_of(slot)}};
    for (const auto& [state, count] : by_state) server[to_text(state)] = count;
    if (checked.silent.contains(slot)) server["error"] = checked.silent.at(slot);
    if (checked.refusing.contains(slot)) server["error"] = "it knows a later state of the file, and refuses reads";
    servers.push_back(std::move(server));
  }
  json["servers"] = std::move(servers);
  if (!with_blocks) return json;
  json["copies"] = ordered_json::array();
  for (const auto& [block, run] : each_block(checked)) {
    ordered_json copies = ordered_json::array();
    for (std::uint32_t copy = 0; copy < run->copies.size(); ++copy)
      copies.push_back({{"slot", file.holders_of(block)[copy]}, {"state", to_text(run->copies[copy])}});
    json["copies"].push_back({{"block", block}, {"copies", std::move(copies)}});
  }
  return json;
}

}  // namespace mendfs::mend

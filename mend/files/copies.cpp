#include "mend/files/copies.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "answers/files.h"
#include "rpc/answer.h"

namespace mendfs::mend {
namespace {

using protocol::BlockState;
using protocol::CheckedRun;

/// Zero for what is none: dataservers refuse that.
ClusterId cluster_in(const std::string& hex) {
  constexpr std::size_t kHalf = 16;
  ClusterId id;
  if (hex.size() != 2 * kHalf) return id;
  (void)std::from_chars(hex.data(), hex.data() + kHalf, id.high, 16);
  (void)std::from_chars(hex.data() + kHalf, hex.data() + hex.size(), id.low, 16);
  return id;
}

bool is_stored(const CheckedRun& run) { return run.state != BlockState::Absent && run.state != BlockState::Unknown; }

std::uint32_t highest_layer(const std::vector<CheckedRun>& row) {
  std::uint32_t highest = UINT32_MAX;
  for (const CheckedRun& run : row)
    if (is_stored(run)) highest = std::min(highest, run.layer);
  return highest == UINT32_MAX ? 0 : highest;
}

/// Nothing: they are holes.
std::vector<CopyState> judge_row(const std::vector<CheckedRun>& row,
                                 const std::vector<std::optional<protocol::CheckedPart>>& answers) {
  const bool is_anywhere = std::ranges::any_of(row, is_stored);
  if (!is_anywhere && std::ranges::count(row, BlockState::Absent, &CheckedRun::state) > 0) return {};
  const std::uint32_t layer = highest_layer(row);
  Version newest;
  for (const CheckedRun& run : row)
    if (run.layer == layer) newest = std::max(newest, run.version);
  std::vector<CopyState> copies;
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (!answers[i] || !is_anywhere)
      copies.push_back(CopyState::Unknown);
    else if (row[i].state == BlockState::Bad && row[i].layer == layer)
      copies.push_back(CopyState::Damaged);
    else if (!is_stored(row[i]) || row[i].state == BlockState::Lost || row[i].layer != layer)
      copies.push_back(CopyState::Missing);
    else
      copies.push_back(row[i].version < newest ? CopyState::Outdated : CopyState::Good);
  }
  return copies;
}

}  // namespace

Result<LocatedFile> read_located(const std::string& path, const rpc::Value& answer) {
  const auto location = rpc::printable_answer<answers::FileLocation>(answer);
  if (!location.ok() || !location->is_valid())
    return Error{ErrorCode::Refused, "the metaserver does not say where the file is: another version?"};
  LocatedFile file;
  file.path = path;
  file.inode = location->stat.inode;
  file.size = location->stat.size;
  file.data_number = location->data_number;
  file.layout = location->layout;
  file.cluster = cluster_in(location->cluster);
  file.cuts[file.data_number] = location->cuts.empty() ? 0 : location->cuts.back().number;
  for (const answers::FileLayer& layer : location->layers) {
    file.below.push_back({layer.data_number, {}, layer.limit});
    if (layer.cut) file.cuts[layer.data_number] = *layer.cut;
    if (layer.references > 1)
      file.shared_from = std::min(file.shared_from, static_cast<std::uint32_t>(file.below.size()));
  }
  file.addresses = location->addresses;
  file.hosts = location->hosts;
  file.host_count = location->host_count;
  file.holders = location->holders;
  return file;
}

std::set<Slot> LocatedFile::slots() const {
  std::set<Slot> all;
  for (const std::vector<Slot>& column : holders) all.insert(column.begin(), column.end());
  return all;
}

bool forbids_reads(const protocol::CutRecord& record, const LocatedFile& file) {
  const auto cut = file.cuts.find(record.inode);
  return record.deleted || (cut != file.cuts.end() && record.cuts.number() > cut->second);
}

const char* to_text(CopyState state) {
  switch (state) {
    case CopyState::Good:
      return "good";
    case CopyState::Damaged:
      return "damaged";
    case CopyState::Missing:
      return "missing";
    case CopyState::Outdated:
      return "old";
    case CopyState::Unknown:
      return "unknown";
  }
  return "unknown";
}

bool BlockCopies::is_wrong() const { return std::ranges::any_of(copies, mend::is_wrong); }

std::uint32_t judge(const BlockRun& blocks, const std::vector<std::optional<protocol::CheckedPart>>& answers,
                    std::vector<BlockCopies>& found) {
  const protocol::CheckedPart silence{{{blocks.count, BlockState::Unknown, {}}}};
  std::vector<protocol::CheckedPart> parts;
  for (const std::optional<protocol::CheckedPart>& answer : answers) parts.push_back(answer.value_or(silence));
  std::uint32_t done = 0;
  for (const std::vector<CheckedRun>& row : protocol::side_by_side(std::move(parts))) {
    BlockCopies run{protocol::blocks_from(blocks, done, row.front().count), judge_row(row, answers),
                    highest_layer(row)};
    done += run.blocks.count;
    if (run.copies.empty() || run.blocks.count == 0) continue;
    const bool is_alike = !found.empty() && found.back().copies == run.copies && found.back().layer == run.layer;
    BlockRun* const last = is_alike ? &found.back().blocks : nullptr;
    if (last != nullptr && last->at(last->count) == run.blocks.first && run.blocks.count <= UINT32_MAX - last->count)
      last->count += run.blocks.count;
    else
      found.push_back(std::move(run));
  }
  return done;
}

}  // namespace mendfs::mend

#include "mend/files/copies.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "mend/base/answer.h"
#include "protocol/meta/layout_value.h"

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
  const Error nonsense{ErrorCode::Refused, "the metaserver does not say where the file is: another version?"};
  const auto* members = answer.get<rpc::Struct>();
  if (members == nullptr) return nonsense;
  LocatedFile file;
  file.path = path;
  file.inode = number(*members, "inode");
  file.size = number(*members, "size");
  file.data_number = number(*members, "data_number");
  const Result<Layout> layout = protocol::read_layout(*members);
  if (!layout.ok() || file.data_number == 0) return nonsense;
  file.layout = *layout;
  file.cluster = cluster_in(text(*members, "cluster"));
  const std::vector<rpc::Struct> cuts = structs(*members, "cuts");
  file.cuts[file.data_number] = cuts.empty() ? 0 : number(cuts.back(), "number");
  for (const rpc::Struct& layer : structs(*members, "layers")) {
    file.below.push_back({number(layer, "data_number"), {}, number(layer, "limit")});
    if (layer.contains("cut")) file.cuts[file.below.back().number] = number(layer, "cut");
    if (number(layer, "references") > 1)
      file.shared_from = std::min(file.shared_from, static_cast<std::uint32_t>(file.below.size()));
  }
  for (const rpc::Value& address : list(*members, "addresses"))
    file.addresses.push_back(text({{"address", address}}, "address"));
  for (const rpc::Value& host : list(*members, "hosts")) file.hosts.push_back(text({{"host", host}}, "host"));
  file.host_count = number(*members, "host_count");
  for (const rpc::Value& column : list(*members, "holders")) {
    const auto* holders = column.get<rpc::Array>();
    if (holders == nullptr) return nonsense;
    std::vector<Slot>& slots = file.holders.emplace_back();
    for (const rpc::Value& slot : *holders) slots.push_back(static_cast<Slot>(number({{"slot", slot}}, "slot")));
    const bool are_known =
        std::all_of(slots.begin(), slots.end(), [&](Slot slot) { return slot < file.addresses.size(); });
    if (slots.empty() || !are_known) return nonsense;
  }
  if (file.holders.size() != file.layout.slot_count) return nonsense;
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

#include "dataserver/replication/base/merge_plan.h"

#include <algorithm>
#include <utility>

#include "base/page_size.h"

namespace mendfs::replication {
namespace {

/// A piece is stored twice for a moment, in each range, so it is kept small.
constexpr std::uint32_t kMergePieceSize = 512u << 10;
/// The records of one piece must fit into the space that a full store keeps for drops.
constexpr std::size_t kMergeRunsMax = 128;

/// A row is a stretch of blocks that are alike on each holder. It has two runs for each holder: the source's, then the
/// cover's.
class MergeRow {
 public:
  explicit MergeRow(std::vector<protocol::CheckedRun> runs) : runs_(std::move(runs)) {}

  const protocol::CheckedRun& source() const { return runs_[0]; }
  const protocol::CheckedRun& cover() const { return runs_[1]; }
  bool is_source_agreed() const { return is_agreed(0); }
  bool is_cover_agreed() const { return is_agreed(1); }

 private:
  bool is_agreed(std::size_t which) const {
    const protocol::CheckedRun& own = runs_[which];
    for (std::size_t i = which + 2; i < runs_.size(); i += 2)
      if (runs_[i].state != own.state || runs_[i].version != own.version || runs_[i].layer != own.layer) return false;
    return true;
  }

  std::vector<protocol::CheckedRun> runs_;
};

std::vector<MergeRow> merge_rows(const std::vector<MergeView>& views) {
  std::vector<protocol::CheckedPart> parts;
  for (const MergeView& view : views) {
    parts.push_back(view.source);
    parts.push_back(view.cover);
  }
  std::vector<MergeRow> rows;
  for (std::vector<protocol::CheckedRun>& row : protocol::side_by_side(std::move(parts)))
    rows.emplace_back(std::move(row));
  return rows;
}

void append_joined(std::vector<BlockRun>& runs, const BlockRun& more) {
  if (!runs.empty() && runs.back().at(runs.back().count) == more.first)
    runs.back().count += more.count;
  else
    runs.push_back(more);
}

/// A write that some holder lacks may still be undone, and then the old block shows again.
bool is_hidden_for_good(const MergeRow& row, const Versions& versions) {
  const protocol::CheckedRun& cover = row.cover();
  const bool is_written = cover.state == protocol::BlockState::Data || cover.state == protocol::BlockState::Hole;
  return is_written && row.is_cover_agreed() && !versions.is_outstanding(cover.version);
}

MergePlan plan_drops(const MergeWindow& window, const std::vector<MergeRow>& rows, const Versions& versions) {
  MergePlan plan;
  plan.next = window.blocks.first;
  for (const MergeRow& row : rows) {
    if (plan.dropped.size() == page_size(kMergeRunsMax)) break;
    const BlockRun blocks{plan.next, window.blocks.step, row.source().count};
    plan.next = blocks.at(blocks.count);
    if (row.source().state == protocol::BlockState::Absent) continue;
    if (window.is_beyond_limit || is_hidden_for_good(row, versions)) append_joined(plan.dropped, blocks);
  }
  return plan;
}

Result<MergePlan> plan_moves(const MergeWindow& window, const std::vector<MergeRow>& rows) {
  const bool is_upwards = window.way == protocol::MergeWay::Upwards;
  const BlockIndex first = window.blocks.first;
  std::uint32_t room = page_size(std::max(kMergePieceSize / window.block_size, 1u));
  MergePlan plan;
  plan.next = first;
  BlockIndex emptied_until = first;
  for (const MergeRow& row : rows) {
    if (room == 0 || plan.copied.size() == page_size(kMergeRunsMax)) break;
    BlockRun blocks{plan.next, window.blocks.step, row.source().count};
    const protocol::BlockState state = row.source().state;
    const bool is_absent = state == protocol::BlockState::Absent;
    if (!row.is_source_agreed() || (!is_absent && !row.is_cover_agreed())) {
      if (plan.next == first) plan.disputed = protocol::blocks_from(blocks, 0, room);
      break;
    }
    const bool is_hidden = is_upwards && (window.is_beyond_limit || row.cover().state != protocol::BlockState::Absent);
    if (!is_absent && !is_hidden) {
      if (state == protocol::BlockState::Lost) return Error{ErrorCode::Io, "no good copy is left of a block"};
      if (state == protocol::BlockState::Data) {
        blocks.count = std::min(blocks.count, room);
        room -= blocks.count;
      }
      append_joined(plan.copied, blocks);
    }
    plan.next = blocks.at(blocks.count);
    if (!is_absent) emptied_until = plan.next;
  }
  // One record drops all these blocks. A record for each run could take more space than a fragmented layer gives back.
  const auto count = static_cast<std::uint32_t>(window.blocks.step.count_between(first, emptied_until));
  if (count > 0 && (is_upwards || !window.is_beyond_limit)) plan.dropped.push_back({first, window.blocks.step, count});
  return plan;
}

}  // namespace

Result<MergePlan> plan_merge(const MergeWindow& window, const std::vector<MergeView>& views, const Versions& versions) {
  const std::vector<MergeRow> rows = merge_rows(views);
  if (rows.empty()) return Error{ErrorCode::Malformed, "a replica has not said which blocks it has"};
  if (window.way == protocol::MergeWay::DropHidden) return plan_drops(window, rows, versions);
  return plan_moves(window, rows);
}

}  // namespace mendfs::replication

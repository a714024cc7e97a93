// With these requests, `mend` and the metaserver ask dataservers for the state of their copies, without the bytes. They
// change nothing. The rules of control.h apply.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/assert.h"
#include "block/types.h"
#include "protocol/block/data.h"

namespace mendfs::protocol {

/// Blocks that follow each other in a column, and are in one state.
struct CheckedRun {
  std::uint32_t count = 0;
  BlockState state = BlockState::Unknown;  // Absent: never written, says a server that is complete
  Version version;
  std::uint32_t layer = 0;  // as in ReadRun
  template <class V>
  void fields(V& v) {
    v("count", count);
    v("state", state);
    v("version", version);
    v("layer", layer);
  }
};

struct CheckedPart {
  std::vector<CheckedRun> runs;  // from the first block that was asked for, without gaps
  template <class V>
  void fields(V& v) {
    v("runs", runs);
  }
};

struct CheckPart {
  InodeNumber inode = 0;  // the data number
  Layout layout;
  BlockRun blocks;                // of one column
  bool verifies = true;           // the bytes are read and compared with their digests; else only the index is asked
  std::vector<Layer> below = {};  // as in FileRef; their cuts are not needed
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("layout", layout);
    v("blocks", blocks);
    v("verifies", verifies);
    v("below", below);
  }
};

struct CheckReply {
  std::vector<CheckedPart> parts;  // one for each that was asked for
  template <class V>
  void fields(V& v) {
    v("parts", parts);
  }
};
/// A server does a moment's work: it tells of one block of the first part at least, and may stop anywhere after that.
/// The caller asks again for the rest. Holes cost nothing, however large.
struct CheckRequest {
  static constexpr const char* kMethod = "node.check";
  using Reply = CheckReply;
  static constexpr std::size_t kPartsMax = 1024;
  std::vector<CheckPart> parts;
  template <class V>
  void fields(V& v) {
    v("parts", parts);
  }
};

/// Returns whether a reply tells of at least one block. A caller that asked again after one that does not would ask for
/// ever.
inline bool goes_on(const CheckReply& reply, std::size_t part_count) {
  return reply.parts.size() == part_count && !reply.parts.front().runs.empty() &&
         reply.parts.front().runs.front().count > 0;
}

/// Damage that could not be mended begins at this block, and lies within kUnmendedSpan blocks of its column.
struct Unmended {
  InodeNumber inode = 0;  // the data number
  BlockIndex first = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("first", first);
  }
};
constexpr std::uint32_t kUnmendedSpan = 2048;

struct UnmendedReply {
  std::vector<Unmended> places;
  std::uint64_t last = 0;  // the next `after`
  template <class V>
  void fields(V& v) {
    v("places", places);
    v("last", last);
  }
};
struct UnmendedRequest {
  static constexpr const char* kMethod = "node.unmended";
  using Reply = UnmendedReply;
  std::uint64_t after = 0;  // the number of an event
  template <class V>
  void fields(V& v) {
    v("after", after);
  }
};

/// Returns the blocks of `run` from number `index` of it on, `count` at most.
inline BlockRun blocks_from(const BlockRun& run, std::uint32_t index, std::uint32_t count = UINT32_MAX) {
  MENDFS_ASSERT(index <= run.count);
  return {run.at(index), run.step, std::min(count, run.count - index)};
}

/// Returns the blocks of a column from `first` on, in a file of `block_count` blocks; as many as a run can have.
inline BlockRun column_from(BlockIndex first, Striping step, std::uint64_t block_count) {
  const std::uint64_t count = step.count_between(first, block_count);
  return {first, step, static_cast<std::uint32_t>(std::min<std::uint64_t>(count, UINT32_MAX))};
}

/// Cuts the answers of several servers to one part at the same places, as far as all of them tell. Each row has a run
/// for each answer, all of the same count.
inline std::vector<std::vector<CheckedRun>> side_by_side(std::vector<CheckedPart> answers) {
  std::vector<std::vector<CheckedRun>> rows;
  std::vector<std::size_t> next(answers.size(), 0);
  while (!answers.empty()) {
    std::uint32_t count = UINT32_MAX;
    for (std::size_t i = 0; i < answers.size(); ++i)
      count = std::min(count, next[i] < answers[i].runs.size() ? answers[i].runs[next[i]].count : 0);
    if (count == 0) break;
    std::vector<CheckedRun>& row = rows.emplace_back();
    for (std::size_t i = 0; i < answers.size(); ++i) {
      CheckedRun& run = answers[i].runs[next[i]];
      row.push_back({count, run.state, run.version, run.layer});
      run.count -= count;
      if (run.count == 0) ++next[i];
    }
  }
  return rows;
}

}  // namespace mendfs::protocol

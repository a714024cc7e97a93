#include "dataserver/replication/base/write_plan.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "block/checksum.h"
#include "dataserver/replication/base/order_queue.h"

namespace mendfs::replication {
namespace {

using protocol::WritePart;

/// To read one block, a hard disk passes over its record from the head on. A longer record would cost a second seek.
constexpr std::uint32_t kRecordDataSizeMax = 512U << 10;

Error malformed(const char* why) { return Error{ErrorCode::Malformed, std::string("impossible write: ") + why}; }

Result<void> check_part(const WritePart& part, std::uint32_t block_size) {
  if (part.blocks.count == 0) return malformed("no blocks");
  if (part.last_end == 0 || part.last_end > block_size) return malformed("end within the last block");
  if (part.first_begin >= block_size) return malformed("begin within the first block");
  if (part.blocks.count == 1 && part.first_begin >= part.last_end) return malformed("no bytes");
  if (part.kind != RunKind::Data && part.kind != RunKind::Hole) return malformed("neither data nor a hole");
  const std::size_t digest_count = part.kind == RunKind::Data ? part.blocks.count : 0;
  if (part.digests.size() != digest_count) return malformed("digest count");
  return {};
}

Result<void> check_disjoint(std::vector<BlockRun> runs) {
  std::sort(runs.begin(), runs.end(), [](const BlockRun& a, const BlockRun& b) { return a.first < b.first; });
  for (std::size_t i = 1; i < runs.size(); ++i)
    if (share_blocks(runs[i - 1], runs[i])) return malformed("a block twice");
  return {};
}

/// The blocks of a part from its `begin`-th to before its `end`-th.
BlockRun sub_run(const BlockRun& blocks, std::uint32_t begin, std::uint32_t end) {
  return {blocks.at(begin), blocks.step, end - begin};
}

/// Splits off the first and the last block when they are partial, and cuts what lies between into records.
void split_part(const WritePart& part, std::uint32_t block_size, std::size_t offset, std::vector<PlannedRun>& runs) {
  const std::uint32_t count = part.blocks.count;
  const bool is_data = part.kind == RunKind::Data;
  auto add = [&](std::uint32_t begin_block, std::uint32_t end_block, std::uint32_t begin, std::uint32_t end) {
    const BlockRun blocks = sub_run(part.blocks, begin_block, end_block);
    const bool is_partial = begin > 0 || end < block_size;
    const bool goes_on = is_partial && !runs.empty() && runs.back().partial && runs.back().blocks == blocks &&
                         runs.back().patches.back().end <= begin;
    if (!goes_on) runs.push_back({part.kind, blocks, is_partial, {}, {}, offset, 0});
    PlannedRun& run = runs.back();
    if (is_partial)
      run.patches.push_back({part.kind, begin, end});
    else if (is_data)
      run.digests.assign(part.digests.begin() + begin_block, part.digests.begin() + end_block);
    const std::size_t size = is_data ? std::size_t{blocks.count} * (end - begin) : 0;
    run.size += size;
    offset += size;
  };
  if (count == 1) {
    add(0, 1, part.first_begin, part.last_end);
    return;
  }
  const std::uint32_t whole_begin = part.first_begin > 0 ? 1 : 0;
  const std::uint32_t whole_end = part.last_end < block_size ? count - 1 : count;
  if (whole_begin > 0) add(0, 1, part.first_begin, block_size);
  const std::uint32_t step = is_data ? std::max(kRecordDataSizeMax / block_size, 1U) : count;
  for (std::uint32_t begin = whole_begin, end = 0; begin < whole_end; begin = end) {
    end = begin + std::min(step, whole_end - begin);
    add(begin, end, 0, block_size);
  }
  if (whole_end < count) add(whole_end, count, 0, part.last_end);
}

/// The bytes that count of a block afterwards. Zeros at its end are not stored.
Buffer patched(const Buffer& old_bytes, const std::vector<Patch>& patches, const Buffer& written) {
  std::size_t size = old_bytes.size();
  for (const Patch& patch : patches) {
    if (size > patch.end) continue;
    size = patch.kind == RunKind::Data ? patch.end : std::min<std::size_t>(size, patch.begin);
  }
  if (size == written.size()) return written;
  Buffer bytes = Buffer::allocate(size);
  std::byte* target = bytes.writable().data();
  std::memset(target, 0, size);
  if (!old_bytes.empty()) std::memcpy(target, old_bytes.data(), std::min(old_bytes.size(), size));
  const std::byte* source = written.data();
  for (const Patch& patch : patches) {
    if (patch.begin >= size) break;
    const std::size_t count = std::min<std::size_t>(patch.end, size) - patch.begin;
    if (patch.kind == RunKind::Data)
      std::memcpy(target + patch.begin, std::exchange(source, source + count), count);
    else
      std::memset(target + patch.begin, 0, count);
  }
  return bytes;
}

Run merged_block(const PlannedRun& planned, const Buffer& written, const RunHeader& header, const Buffer& old_bytes) {
  Run run;
  run.data = patched(old_bytes, planned.patches, written);
  run.header = header;
  run.header.blocks = planned.blocks;
  run.header.kind = run.data.empty() ? RunKind::Hole : RunKind::Data;
  run.header.last_size = static_cast<std::uint32_t>(run.data.size());
  if (!run.data.empty()) run.digests = digests_of(run.data, header.layout.block_size);
  return run;
}

}  // namespace

std::vector<BlockRun> WritePlan::blocks() const {
  std::vector<BlockRun> all;
  for (const PlannedRun& run : runs) all.push_back(run.blocks);
  return all;
}

bool WritePlan::has_whole_blocks_only() const {
  return std::none_of(runs.begin(), runs.end(), [](const PlannedRun& run) { return run.partial; });
}

Result<WritePlan> plan_write(const protocol::WriteRequest& request, Buffer data) {
  const std::uint32_t block_size = request.file.layout.block_size;
  if (request.parts.empty()) return malformed("no parts");
  WritePlan plan;
  std::size_t offset = 0;
  for (const WritePart& part : request.parts) {
    MENDFS_TRY_VOID(check_part(part, block_size));
    const std::uint64_t size = part.kind == RunKind::Data ? part.byte_count(block_size) : 0;
    if (size > data.size() - offset) return malformed("fewer bytes than it names");
    split_part(part, block_size, offset, plan.runs);
    offset += size;
  }
  if (offset != data.size()) return malformed("more bytes than it names");
  MENDFS_TRY_VOID(check_disjoint(plan.blocks()));
  plan.data = std::move(data);
  return plan;
}

std::vector<Run> make_runs(const WritePlan& plan, const RunHeader& header, const std::vector<Buffer>& old_bytes) {
  std::vector<Run> runs;
  const PlannedRun* before = nullptr;  // the planned run that runs.back() ends with
  std::size_t merged = 0;
  for (const PlannedRun& planned : plan.runs) {
    const Buffer written = plan.data.slice(planned.offset, planned.size);
    Run run;
    if (planned.partial) {
      run = merged_block(planned, written, header, old_bytes.at(merged++));
    } else {
      run.header = header;
      run.header.kind = planned.kind;
      run.header.blocks = planned.blocks;
      if (planned.kind == RunKind::Data) {
        run.header.last_size = header.layout.block_size;
        run.digests = planned.digests;
        run.data = written;
      }
    }
    // A short last block that needed no merge goes into the run before it: one record instead of two.
    const bool continues = before != nullptr && !before->partial && planned.partial && before->kind == RunKind::Data &&
                           run.header.kind == RunKind::Data && run.data.data() == written.data() &&
                           planned.offset == before->offset + before->size &&
                           before->blocks.at(before->blocks.count) == planned.blocks.first;
    if (continues) {
      Run& longer = runs.back();
      longer.header.blocks.count += 1;
      longer.header.last_size = run.header.last_size;
      longer.digests.push_back(run.digests.front());
      longer.data = plan.data.slice(before->offset, before->size + planned.size);
    } else {
      runs.push_back(std::move(run));
    }
    before = &planned;
  }
  return runs;
}

}  // namespace mendfs::replication

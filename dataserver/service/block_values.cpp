#include "dataserver/service/block_values.h"

#include <fmt/core.h>

#include <algorithm>

#include "block/placement.h"
#include "protocol/meta/layout_value.h"
#include "rpc/arguments.h"

namespace mendfs::dataserver {
namespace {

using protocol::BlockState;

const char* name_of(BlockState state) {
  switch (state) {
    case BlockState::Data:
      return "data";
    case BlockState::Absent:
      return "absent";
    case BlockState::Hole:
      return "hole";
    case BlockState::Unknown:
      return "unknown";
    case BlockState::Lost:
      return "lost";
    case BlockState::Bad:
      return "bad";
  }
  return "bad";
}

BlockState state_of(RunKind kind) {
  if (kind == RunKind::Hole) return BlockState::Hole;
  if (kind == RunKind::Unwritten) return BlockState::Absent;
  return kind == RunKind::Lost ? BlockState::Lost : BlockState::Data;
}

}  // namespace

Result<std::uint64_t> integer_or(const std::vector<rpc::Value>& parameters, std::size_t index, const char* name,
                                 std::uint64_t fallback) {
  if (index >= parameters.size()) return fallback;
  return rpc::as_integer(parameters, index, name);
}

Result<BlockSpan> span_of(const std::vector<rpc::Value>& parameters) {
  BlockSpan span;
  MENDFS_TRY(span.inode, rpc::as_integer(parameters, 0, "inode"));
  MENDFS_TRY(span.first, integer_or(parameters, 1, "first block", 0));
  MENDFS_TRY(const std::uint64_t count, integer_or(parameters, 2, "count of blocks", kBlockCountMax));
  span.count = static_cast<std::uint32_t>(std::min(count, kBlockCountMax));
  if (span.first > kFileSizeMax / kBlockSizeDefault)
    return Error{ErrorCode::InvalidArgument, "no file has such a block"};
  return span;
}

Result<BlockSpan> block_of(const std::vector<rpc::Value>& parameters) {
  if (parameters.size() < 2) return Error{ErrorCode::InvalidArgument, "the parameters are an inode and a block number"};
  MENDFS_TRY(BlockSpan span, span_of({parameters[0], parameters[1]}));
  span.count = 1;
  return span;
}

Result<ToldFile> told_file(const std::vector<rpc::Value>& parameters, std::size_t index) {
  ToldFile told;
  if (parameters.size() <= index) return told;
  if (const auto* located = parameters[index].get<rpc::Struct>()) {
    MENDFS_TRY(told.layout, protocol::read_layout(*located));
    return told;
  }
  MENDFS_TRY(const std::uint64_t start, rpc::as_integer(parameters, index, "start column"));
  told.start = static_cast<std::uint32_t>(std::min<std::uint64_t>(start, kSlotCountMax));
  return told;
}

Result<store::DamageMode> damage_mode(const std::string& name) {
  if (name == "flip") return store::DamageMode::Flip;
  if (name == "zero") return store::DamageMode::Zero;
  if (name == "truncate") return store::DamageMode::Truncate;
  if (name == "delete") return store::DamageMode::Delete;
  if (name == "stale") return store::DamageMode::Stale;
  return Error{ErrorCode::InvalidArgument, "the mode is one of flip, zero, truncate, delete, stale"};
}

std::string describe(const Version& version) { return fmt::format("{}.{}", version.term, version.count); }

std::string hex(const Digest& digest) {
  std::string text;
  for (const std::byte byte : digest) text += fmt::format("{:02x}", std::to_integer<unsigned>(byte));
  return text;
}

answers::Block describe_block(BlockIndex block, BlockState state, const Version& version, std::uint64_t cut) {
  answers::Block members;
  members.block = block;
  members.state = name_of(state);
  members.version = describe(version);
  members.cut = cut;
  return members;
}

void append_blocks(DescribedBlocks& blocks, const Run& run, const HolderTable& lists, Slot slot) {
  if (run.header.blocks.count == 0) return;
  // The list may have changed since the run was stored.
  const HolderList* const list = lists.find(range_of(run.header.blocks.first, run.header.layout));
  const std::vector<Slot> holders = list == nullptr ? std::vector<Slot>() : list->slots();
  const auto self = std::find(holders.begin(), holders.end(), slot);
  for (std::uint32_t i = 0; i < run.header.blocks.count; ++i) {
    const BlockIndex block = run.header.blocks.at(i);
    answers::Block members = describe_block(block, state_of(run.header.kind), run.header.version, run.header.cut);
    if (self != holders.end()) {
      members.copy = static_cast<std::uint32_t>(self - holders.begin());
      members.primary = holders.front();
    }
    if (i < run.digests.size()) members.digest = hex(run.digests[i]);
    blocks.push_back(std::move(members));
  }
}

void append_blocks(DescribedBlocks& blocks, const store::FetchMiss& miss) {
  if (miss.state == BlockState::Absent) return;
  for (std::uint32_t i = 0; i < miss.blocks.count; ++i)
    blocks.push_back(describe_block(miss.blocks.at(i), miss.state, miss.version, miss.cut));
}

}  // namespace mendfs::dataserver

// The parameters and the values of file.list and block.*. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "answers/blocks.h"
#include "base/error.h"
#include "block/holders.h"
#include "block/run.h"
#include "block/types.h"
#include "dataserver/store/block_store.h"
#include "rpc/value.h"

namespace mendfs::dataserver {

/// Blocks looked at by one call: their bytes are read and verified.
constexpr std::uint64_t kBlockCountMax = 16'384;

struct BlockSpan {
  InodeNumber inode = 0;
  BlockIndex first = 0;
  std::uint32_t count = 0;
};

/// Returns `fallback` if the caller has left the parameter out.
Result<std::uint64_t> integer_or(const std::vector<rpc::Value>& parameters, std::size_t index, const char* name,
                                 std::uint64_t fallback);
/// inode [, first [, count]]
Result<BlockSpan> span_of(const std::vector<rpc::Value>& parameters);
/// inode, block
Result<BlockSpan> block_of(const std::vector<rpc::Value>& parameters);
/// What the caller says of the file, for a server that has nothing of it: a start slot if it is of the first ring, or
/// what ns.locate answers. Neither: the parameter is not there.
struct ToldFile {
  std::optional<std::uint32_t> start;
  std::optional<Layout> layout;
};
Result<ToldFile> told_file(const std::vector<rpc::Value>& parameters, std::size_t index);
Result<store::DamageMode> damage_mode(const std::string& name);

/// "term.count"
std::string describe(const Version& version);
std::string hex(const Digest& digest);
answers::Block describe_block(BlockIndex block, protocol::BlockState state, const Version& version, std::uint64_t cut);

using DescribedBlocks = std::vector<answers::Block>;
/// `slot`: of this server, whose copy it is.
void append_blocks(DescribedBlocks& blocks, const Run& run, const HolderTable& lists, Slot slot);
void append_blocks(DescribedBlocks& blocks, const store::FetchMiss& miss);

}  // namespace mendfs::dataserver

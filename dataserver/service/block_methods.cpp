#include "dataserver/service/block_methods.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "block/checksum.h"
#include "block/placement.h"
#include "protocol/control/method_adder.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::dataserver {
namespace {

using protocol::BlockState;

constexpr std::uint64_t kFileCountMax = 10'000;

Error not_here(InodeNumber inode) {
  return {ErrorCode::NotFound, fmt::format("no block of inode {} is on this dataserver", inode)};
}

/// A write under way: its number is given back when its coroutine ends or is destroyed.
struct Unanswered {
  Unanswered(std::set<std::uint64_t>& numbers, std::uint64_t number) : numbers_(numbers), number_(number) {
    numbers_.insert(number_);
  }
  Unanswered(const Unanswered&) = delete;
  ~Unanswered() { numbers_.erase(number_); }

 private:
  std::set<std::uint64_t>& numbers_;
  std::uint64_t number_;
};

}  // namespace

BlockMethods::BlockMethods(Env& env, store::BlockStore& store, replication::Replica& replica)
    : env_(env), store_(store), replica_(replica) {
  session_.high = env_.random.next();
  session_.low = env_.random.next();
}

void BlockMethods::add_methods(rpc::MethodTable& table) {
  const auto add = protocol::method_adder(table, this);
  add("file.list", "A:,A:s,A:si",
      "file.list([after inode [, count]]): the files of which blocks are here, each with inode and blocks, in the "
      "order of their inodes. Here and in all calls of a dataserver, the inode of a file that was migrated is its "
      "data_number, as ns.locate of the metaserver tells it.",
      &BlockMethods::list_files);
  add("block.list", "A:s,A:ss,A:ssi",
      "block.list(inode [, first block [, count]]): the blocks of a file that are here: block, state (data, hole, "
      "lost, bad), copy, primary, version (term.count), `cut` (the number of the last truncation before the write), "
      "digest (SHA-256). Each is read and verified.",
      &BlockMethods::list_blocks);
  add("block.get", "S:ss",
      "block.get(inode, block): this server's copy of a block, verified: data (base64), digest, version, state.",
      &BlockMethods::get);
  add("block.put", "S:ss6,S:ss6i,S:ss6S",
      "block.put(inode, block, data [, file]): writes a whole block, to all copies, and waits for them; to the block's "
      "primary only. The file's size is not changed. For a file of which nothing is here, give what ns.locate of the "
      "metaserver says of it; its start column will do where no folder has settings of its own.",
      &BlockMethods::put);
  add("block.remove", "S:ss,S:ssi,S:ssS",
      "block.remove(inode, block [, file]): writes a hole, on all copies; to the block's primary only. It reads as "
      "zeros. file: as in block.put.",
      &BlockMethods::remove);
  add("block.verify", "S:s,S:ss,S:ssi",
      "block.verify(inode [, first block [, count]]): reads this server's copies and compares them with their digests: "
      "good (how many), bad (which).",
      &BlockMethods::verify);
  add("block.repair", "S:ss,S:ssi,S:ssS,S:ssSi",
      "block.repair(inode, block [, file [, count]]): looks at this server's copy and, if it is bad, missing or old, "
      "fetches it from another replica: repaired (how many blocks). file: as in block.put. count: of blocks in its "
      "column.",
      &BlockMethods::repair);
  add("block.corrupt", "S:sss,S:ssss",
      "block.corrupt(inode, block, mode [, seed]): really damages this server's copy, to see it repaired. mode: flip "
      "(a random byte), zero, truncate, delete, stale (an older content in its place). The same seed does the same. "
      "Says byte, old, new and what was done.",
      &BlockMethods::corrupt);
}

BlockMethods::Reply BlockMethods::list_files(Parameters parameters) {
  MENDFS_CO_TRY(const std::uint64_t after, integer_or(parameters, 0, "after inode", 0));
  MENDFS_CO_TRY(const std::uint64_t count, integer_or(parameters, 1, "count", kFileCountMax));
  MENDFS_CO_TRY(const std::vector<store::FileCount> files,
                store_.list_files(after, static_cast<std::size_t>(std::min(count, kFileCountMax))));
  std::vector<answers::StoredFile> listed;
  for (const store::FileCount& file : files) listed.push_back({file.inode, file.block_count});
  co_return rpc::to_value(listed);
}

Result<std::vector<BlockRun>> BlockMethods::columns_of(const BlockSpan& span) {
  MENDFS_TRY(const std::optional<Layout> layout, store_.find_layout(span.inode));
  std::vector<BlockRun> columns;
  if (!layout) return columns;
  for (const BlockIndex first : column_starts(span.first, span.first + span.count, *layout))
    columns.push_back(share_of(span.first, span.count, range_of(first, *layout), *layout));
  return columns;
}

BlockMethods::Reply BlockMethods::list_blocks(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, span_of(parameters));
  DescribedBlocks blocks;
  MENDFS_CO_TRY(const std::vector<BlockRun> columns, columns_of(span));
  const store::Superblock& superblock = store_.superblock();
  for (std::size_t i = 0; i < columns.size(); ++i) {
    MENDFS_CO_TRY(const store::Fetched fetched, co_await store_.fetch(span.inode, columns[i]));
    for (const Run& run : fetched.runs) append_blocks(blocks, run, superblock.lists, superblock.slot);
    for (const store::FetchMiss& miss : fetched.misses) append_blocks(blocks, miss);
  }
  std::sort(blocks.begin(), blocks.end(), [](const auto& a, const auto& b) { return a.block < b.block; });
  co_return rpc::to_value(blocks);
}

BlockMethods::Reply BlockMethods::get(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, block_of(parameters));
  MENDFS_CO_TRY(const std::vector<BlockRun> columns, columns_of(span));
  if (columns.empty()) co_return not_here(span.inode);
  MENDFS_CO_TRY(const std::vector<store::ReadPiece> pieces,
                co_await store_.read(span.inode, columns[0], store::ReadWhat::VerifiedData));
  if (pieces.empty() || pieces[0].state == BlockState::Absent) co_return not_here(span.inode);
  const store::ReadPiece& piece = pieces[0];
  answers::Block members = describe_block(span.first, piece.state, piece.version, piece.cut);
  if (piece.state == BlockState::Data) {
    std::string content;
    for (const Buffer& part : piece.data) content += text_of(part);
    members.digest = hex(piece.digests.at(0));
    members.data = rpc::Bytes{std::move(content)};
  }
  co_return rpc::to_value(members);
}

Result<protocol::FileRef> BlockMethods::file_of(InodeNumber inode, const ToldFile& told) {
  const store::Superblock& superblock = store_.superblock();
  if (!superblock.adopted) return Error{ErrorCode::Unavailable, "this dataserver belongs to no cluster yet"};
  MENDFS_TRY(std::optional<Layout> layout, store_.find_layout(inode));
  if (!layout) layout = told.layout;
  const Range first_column = range_at(0, superblock.ring);
  if (const HolderList* const list = superblock.lists.find(first_column); !layout && told.start && list != nullptr) {
    layout.emplace();
    layout->ring = superblock.ring;
    layout->slot_count = superblock.lists.column_count(first_column);
    layout->copy_count = list->copy_count;
  }
  if (!layout)
    return Error{ErrorCode::NotFound, fmt::format("no block of inode {} is on this dataserver: say where the file is, "
                                                  "too, as ns.locate of the metaserver tells it",
                                                  inode)};
  protocol::FileRef file;
  file.inode = inode;
  file.layout = *layout;
  if (told.start) file.layout.start = *told.start;
  MENDFS_TRY_VOID(check_layout(file.layout));
  MENDFS_TRY(const store::FileCuts cuts, store_.cuts(inode));
  file.cuts = cuts.cuts;
  file.lists = superblock.lists.newest();
  return file;
}

BlockMethods::Reply BlockMethods::put(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, block_of(parameters));
  MENDFS_CO_TRY(std::string content, rpc::as_text(parameters, 2, "data"));
  MENDFS_CO_TRY(const ToldFile told, told_file(parameters, 3));
  MENDFS_CO_TRY(protocol::FileRef file, file_of(span.inode, told));
  if (content.size() > file.layout.block_size)
    co_return Error{ErrorCode::InvalidArgument,
                    fmt::format("a block of this file has {} bytes", file.layout.block_size)};
  content.resize(file.layout.block_size, '\0');
  co_return co_await write(std::move(file), span.first, std::move(content));
}

BlockMethods::Reply BlockMethods::remove(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, block_of(parameters));
  MENDFS_CO_TRY(const ToldFile told, told_file(parameters, 2));
  MENDFS_CO_TRY(protocol::FileRef file, file_of(span.inode, told));
  co_return co_await write(std::move(file), span.first, std::nullopt);
}

BlockMethods::Reply BlockMethods::write(protocol::FileRef file, BlockIndex block, std::optional<std::string> content) {
  const store::Superblock& superblock = store_.superblock();
  const HolderList* const list = superblock.lists.find(range_of(block, file.layout));
  if (list == nullptr) co_return Error{ErrorCode::Unavailable, "it is not known yet who holds this block"};
  const Slot primary = list->primary();
  if (primary != superblock.slot)
    co_return Error{ErrorCode::Refused, fmt::format("dataserver {} orders the writes of this block: call {}", primary,
                                                    superblock.addresses.at(primary))};
  protocol::WritePart part;
  part.blocks = {.first = block, .step = file.layout.striping(), .count = 1};
  part.last_end = file.layout.block_size;
  part.kind = content ? RunKind::Data : RunKind::Hole;
  Buffer data;
  if (content) {
    data = Buffer::copy_of(bytes_of(*content));
    part.digests.push_back(sha256(data));
  }
  protocol::WriteRequest request;
  request.id = {session_, ++last_sequence_};
  const Unanswered unanswered(unanswered_, last_sequence_);
  request.answered_below = *unanswered_.begin();
  request.file = std::move(file);
  request.parts.push_back(std::move(part));
  protocol::Caller caller;
  caller.role = protocol::Role::Tool;
  caller.session = session_;
  MENDFS_CO_TRY(const auto served, co_await replica_.serve(std::move(request), std::move(data), std::move(caller)));

  answers::WrittenBlock members;
  members.version = describe(served.reply.version);
  for (const protocol::HolderPosition& holder : served.reply.holders) members.holders.push_back(holder.slot);
  co_return rpc::to_value(members);
}

BlockMethods::Reply BlockMethods::verify(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, span_of(parameters));
  answers::VerifiedBlocks members;
  MENDFS_CO_TRY(const std::vector<BlockRun> columns, columns_of(span));
  for (std::size_t i = 0; i < columns.size(); ++i) {
    MENDFS_CO_TRY(const std::vector<store::ReadPiece> pieces,
                  co_await store_.read(span.inode, columns[i], store::ReadWhat::VerifiedDigests));
    for (const store::ReadPiece& piece : pieces) {
      if (piece.state == BlockState::Absent) continue;
      const bool is_good = piece.state == BlockState::Data || piece.state == BlockState::Hole;
      if (is_good) members.good += piece.blocks.count;
      for (std::uint32_t k = 0; !is_good && k < piece.blocks.count; ++k) members.bad.push_back(piece.blocks.at(k));
    }
  }
  co_return rpc::to_value(members);
}

BlockMethods::Reply BlockMethods::repair(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, block_of(parameters));
  MENDFS_CO_TRY(const ToldFile told, told_file(parameters, 2));
  protocol::RepairRequest request;
  MENDFS_CO_TRY(request.file, file_of(span.inode, told));
  MENDFS_CO_TRY(const std::uint64_t count, integer_or(parameters, 3, "count", 1));
  request.blocks.push_back({.first = span.first,
                            .step = request.file.layout.striping(),
                            .count = static_cast<std::uint32_t>(std::min<std::uint64_t>(count, UINT32_MAX))});
  protocol::Caller caller;
  caller.role = protocol::Role::Tool;
  caller.session = session_;
  Buffer nothing;
  MENDFS_CO_TRY(const auto served, co_await replica_.serve(std::move(request), std::move(nothing), std::move(caller)));
  answers::RepairedBlocks members;
  members.repaired = served.reply.repaired;
  co_return rpc::to_value(members);
}

BlockMethods::Reply BlockMethods::corrupt(Parameters parameters) {
  MENDFS_CO_TRY(const BlockSpan span, block_of(parameters));
  MENDFS_CO_TRY(const std::string mode_name, rpc::as_text(parameters, 2, "mode"));
  MENDFS_CO_TRY(const store::DamageMode mode, damage_mode(mode_name));
  MENDFS_CO_TRY(const std::uint64_t seed, integer_or(parameters, 3, "seed", env_.random.next()));
  MENDFS_CO_TRY(const std::vector<BlockRun> columns, columns_of(span));
  if (columns.empty()) co_return not_here(span.inode);
  MENDFS_CO_TRY(const store::Damage damage, co_await store_.damage(span.inode, columns[0], mode, seed));
  env_.log.warn("a block was damaged on request inode={} block={} mode={} place=\"{}\"", span.inode, span.first,
                mode_name, damage.what);
  answers::CorruptedBlock members;
  members.block = span.first;
  members.byte = damage.byte;
  members.old_value = std::uint32_t{damage.old_value};
  members.new_value = std::uint32_t{damage.new_value};
  members.what = damage.what;
  co_return rpc::to_value(members);
}

}  // namespace mendfs::dataserver

#include "mend/files/file_check.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "answers/blocks.h"
#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/base/command.h"
#include "rpc/arguments.h"

namespace mendfs::mend {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSecondLook = 500ms;
/// Of a file that changes its size or its place while it is checked.
constexpr int kChecksMax = 3;
constexpr std::uint32_t kBytesMendedAtOnce = 4u << 20;

using Answer = std::optional<protocol::CheckedPart>;

/// Who has not answered once is not waited for again.
Task<Answer> ask_for_blocks(Servers* servers, CheckedFile* checked, Slot slot, BlockRun blocks) {
  if (checked->silent.contains(slot)) co_return std::nullopt;
  protocol::CheckRequest request;
  request.parts.push_back({checked->file.data_number, checked->file.layout, blocks, true, checked->file.below});
  Result<protocol::CheckReply> reply = co_await servers->check(checked->file.addresses[slot], std::move(request));
  if (reply.ok()) co_return std::move(reply->parts.front());
  checked->silent.emplace(slot, reply.error().message);
  co_return std::nullopt;
}

/// Of the blocks of a column from `first` on, below `end`.
Task<std::vector<BlockCopies>> look(Servers* servers, CheckedFile* checked, BlockIndex first, BlockIndex end) {
  const LocatedFile& file = checked->file;
  std::vector<BlockCopies> found;
  while (first < end) {
    const BlockRun blocks = protocol::column_from(first, file.layout.striping(), end);
    std::vector<Task<Answer>> questions;
    for (const Slot slot : file.holders_of(first)) questions.push_back(ask_for_blocks(servers, checked, slot, blocks));
    const std::vector<Answer> answers = co_await all_of(servers->loop(), std::move(questions));
    first = blocks.at(judge(blocks, answers, found));
  }
  co_return found;
}

Task<std::vector<BlockCopies>> check_column(Servers* servers, CheckedFile* checked, BlockIndex first) {
  std::vector<BlockCopies> seen = co_await look(servers, checked, first, checked->file.block_count());
  if (std::ranges::none_of(seen, &BlockCopies::is_wrong)) co_return seen;
  co_await sleep_for(servers->loop(), kSecondLook);
  std::vector<BlockCopies> found;
  for (std::size_t i = 0; i < seen.size(); ++i) {
    std::vector<BlockCopies> now{seen[i]};
    if (seen[i].is_wrong()) now = co_await look(servers, checked, seen[i].blocks.first, seen[i].blocks.last() + 1);
    found.insert(found.end(), now.begin(), now.end());
  }
  co_return found;
}

/// A check tells of whatever is stored. A read is refused first if the metadata is behind that.
Task<Unit> ask_whether_it_reads(Servers* servers, CheckedFile* checked, Slot slot) {
  const LocatedFile& file = checked->file;
  if (file.size == 0 || checked->silent.contains(slot)) co_return Unit{};
  protocol::KnownCutsRequest request;
  request.cluster = file.cluster;
  for (std::uint32_t layer = 0; layer <= file.below.size(); ++layer) {
    request.inodes.push_back(file.number_of(layer));
    if (layer < file.below.size() && request.inodes.size() < protocol::KnownCutsRequest::kCountMax) continue;
    const Result<protocol::KnownCutsReply> known = co_await servers->known_cuts(file.addresses[slot], request);
    if (!known.ok()) {
      checked->silent.emplace(slot, known.error().message);
      break;
    }
    for (const protocol::CutRecord& record : known->records)
      if (forbids_reads(record, file)) checked->refusing.insert(slot);
    request.inodes.clear();
  }
  co_return Unit{};
}

Task<Result<LocatedFile>> locate(Servers* servers, std::string path) {
  std::vector<rpc::Value> parameters{rpc::text_or_bytes(path)};
  const auto answer = co_await servers->ask("ns.locate", std::move(parameters));
  if (!answer.ok()) co_return about(path, answer.error());
  co_return read_located(path, *answer);
}

Task<Result<std::uint64_t>> mend_run(Servers* servers, const LocatedFile* file, Slot slot, InodeNumber data_number,
                                     BlockRun blocks) {
  MENDFS_CO_TRY(const Address server, parse_address(file->addresses[slot]));
  // A server that has lost all of the file does not know how it is laid out.
  const rpc::Value layout = rpc::to_value(file->layout);
  std::uint64_t mended = 0;
  while (blocks.count > 0) {
    const std::uint32_t count = std::min(blocks.count, kBytesMendedAtOnce / file->layout.block_size);
    std::vector<rpc::Value> parameters{std::to_string(data_number), std::to_string(blocks.first), layout, count};
    const Result<rpc::Value> answer = co_await servers->ask_server(server, "block.repair", std::move(parameters));
    MENDFS_CO_TRY(const auto members, rpc::from_answer<answers::RepairedBlocks>(answer));
    mended += members.repaired;
    blocks = protocol::blocks_from(blocks, count);
  }
  co_return mended;
}

}  // namespace

Task<Result<CheckedFile>> check_copies(Servers* servers, std::string path) {
  MENDFS_CO_TRY(LocatedFile file, co_await locate(servers, path));
  for (int attempt = 0; attempt < kChecksMax; ++attempt) {
    CheckedFile checked;
    checked.file = file;
    std::vector<Task<std::vector<BlockCopies>>> checks;
    const std::vector<BlockIndex> starts = column_starts(0, file.block_count(), file.layout);
    checks.reserve(starts.size());
    for (const BlockIndex first : starts) checks.push_back(check_column(servers, &checked, first));
    const std::vector<std::vector<BlockCopies>> columns = co_await all_of(servers->loop(), std::move(checks));
    for (const std::vector<BlockCopies>& column : columns)
      checked.blocks.insert(checked.blocks.end(), column.begin(), column.end());
    std::ranges::sort(checked.blocks, {}, [](const BlockCopies& copies) { return copies.blocks.first; });
    std::vector<Task<Unit>> questions;
    std::set<Slot> holders;
    for (const BlockIndex first : starts) holders.insert(file.holders_of(first).begin(), file.holders_of(first).end());
    questions.reserve(holders.size());
    for (const Slot slot : holders) questions.push_back(ask_whether_it_reads(servers, &checked, slot));
    co_await all_of(servers->loop(), std::move(questions));
    // Bytes that were moved or cut off meanwhile look like holes.
    MENDFS_CO_TRY(file, co_await locate(servers, path));
    if (!checked.refusing.empty() && file.cuts != checked.file.cuts) continue;
    if (file.data_number == checked.file.data_number && file.below == checked.file.below &&
        file.size >= checked.file.size && (checked.silent.empty() || file.holders == checked.file.holders))
      co_return checked;
  }
  co_return Error{ErrorCode::Refused, path + " is replaced, truncated or migrated again and again: try later"};
}

Task<Mended> mend_copies(Servers* servers, CheckedFile checked) {
  Mended mended;
  std::set<Slot> failed;
  for (const BlockCopies& wrong : checked.blocks) {
    for (std::size_t copy = 0; copy < wrong.copies.size(); ++copy) {
      const Slot slot = checked.file.holders_of(wrong.blocks.first)[copy];
      if (!is_wrong(wrong.copies[copy]) || failed.contains(slot)) continue;
      const Result<std::uint64_t> count =
          co_await mend_run(servers, &checked.file, slot, checked.file.number_of(wrong.layer), wrong.blocks);
      if (count.ok()) {
        mended.count += *count;
        continue;
      }
      failed.insert(slot);
      mended.failure = fmt::format("dataserver {}: {}", slot, count.error().message);
    }
  }
  co_return mended;
}

}  // namespace mendfs::mend

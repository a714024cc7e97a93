#include "dataserver/rebuild/doubtful_runs.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/page_size.h"
#include "env/future.h"
#include "protocol/block/ring_data.h"
#include "protocol/common/timing.h"

namespace mendfs::rebuild {
namespace {

using protocol::WriteAnewRequest;
using replication::Node;

constexpr std::uint32_t kRunsPerPage = 1024;
constexpr std::size_t kRequestsInFlight = 16;

/// Runs of one file become as many requests as their blocks need.
void add_requests(std::vector<WriteAnewRequest>& requests, const WriteAnewRequest& empty,
                  const std::vector<RunHeader>& runs) {
  std::uint32_t room = 0;
  for (const RunHeader& run : runs) {
    for (std::uint32_t begin = 0; begin < run.blocks.count;) {
      if (room == 0) {
        requests.push_back(empty);
        room = page_size(WriteAnewRequest::kBlocksMax);
      }
      RunHeader part = run;
      part.blocks.first = run.blocks.at(begin);
      part.blocks.count = std::min(run.blocks.count - begin, room);
      if (begin + part.blocks.count < run.blocks.count && part.last_size != 0) part.last_size = part.layout.block_size;
      begin += part.blocks.count;
      room -= part.blocks.count;
      requests.back().runs.push_back({std::move(part), {}});
    }
  }
}

Task<Result<void>> send(Node* node, Slot primary, WriteAnewRequest request) {
  const Time deadline = node->env.loop.now() + timing::kForwardTimeout;
  auto answer = co_await node->channel(primary).call(std::move(request), std::vector<Buffer>(), deadline);
  // A file that has been cut or deleted meanwhile is looked at again, or no more.
  if (!answer && answer.code() != ErrorCode::StaleHandle) co_return answer.error();
  co_return Result<void>();
}

Task<Result<void>> send_all(Node* node, Slot primary, std::vector<WriteAnewRequest> requests) {
  for (std::size_t begin = 0; begin < requests.size(); begin += kRequestsInFlight) {
    std::vector<Task<Result<void>>> sent;
    for (std::size_t i = begin; i < std::min(begin + kRequestsInFlight, requests.size()); ++i)
      sent.push_back(send(node, primary, std::move(requests[i])));
    const std::vector<Result<void>> answers = co_await all_of(node->env.loop, std::move(sent));
    for (const Result<void>& answer : answers) MENDFS_CO_TRY_VOID(answer);
  }
  co_return Result<void>();
}

}  // namespace

Task<Result<void>> replace_doubtful_runs(Node& node, Range range) {
  const Version watermark = node.store.watermark(range);
  for (std::uint64_t cursor = 0;;) {
    const HolderList* const list = node.list(range);
    if (list == nullptr || list->primary() == node.slot())
      co_return Error{ErrorCode::Unavailable, "no other server is the placement group's primary"};
    WriteAnewRequest empty;
    empty.lists = list->number;
    empty.range = range;
    const Slot primary = list->primary();
    MENDFS_CO_TRY(const store::Listed page,
                  co_await node.store.list_heads(range, watermark, cursor, page_size(kRunsPerPage), UINT64_MAX));
    const store::RangeState* const state = node.store.superblock().range_state(range);
    std::map<InodeNumber, std::vector<RunHeader>> files;
    for (const RunSummary& run : page.runs)
      if (state != nullptr && !state->counts(run.header.version, watermark))
        files[run.header.inode].push_back(run.header);
    std::vector<WriteAnewRequest> requests;
    for (const auto& [inode, runs] : files) {
      MENDFS_CO_TRY(const store::FileCuts cuts, node.store.cuts(inode));
      if (cuts.deleted) continue;
      empty.cuts = cuts.cuts;
      add_requests(requests, empty, runs);
    }
    MENDFS_CO_TRY_VOID(co_await send_all(&node, primary, std::move(requests)));
    if (page.end) co_return Result<void>();
    cursor = page.cursor;
  }
}

}  // namespace mendfs::rebuild

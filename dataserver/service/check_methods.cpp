#include "dataserver/service/check_methods.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/page_size.h"
#include "block/placement.h"
#include "dataserver/replication/base/layer_view.h"
#include "env/future.h"
#include "protocol/control/control_call.h"

namespace mendfs::dataserver {
namespace {

/// One call reads about this many bytes at most. A block that is only looked up counts as one of the smallest size.
constexpr std::uint64_t kCheckWorkMax = 4u << 20;

}  // namespace

void CheckMethods::add_methods(rpc::MethodTable& table) {
  table.add_packed(protocol::CheckRequest::kMethod, "For mend and metaservers: how the copies of blocks are here.",
                   [this](std::string packed) { return answer_check(std::move(packed)); });
  table.add_packed(protocol::UnmendedRequest::kMethod, "For metaservers: where damage could not be repaired.",
                   [this](std::string packed) { return answer_unmended(std::move(packed)); });
}

Task<std::string> CheckMethods::answer_check(std::string packed) {
  const Result<protocol::CheckReply> reply = co_await check(std::move(packed));
  co_return protocol::pack_control_reply(reply);
}

Task<std::string> CheckMethods::answer_unmended(std::string packed) {
  const Result<protocol::UnmendedRequest> request = unpack<protocol::UnmendedRequest>(packed);
  if (!request.ok()) co_return protocol::pack_control_reply<protocol::UnmendedReply>(request.error());
  protocol::UnmendedReply reply;
  reply.last = replica_.events().last_number();
  for (const replication::DamageEvent& event : replica_.events().unmended_after(request->after))
    reply.places.push_back({event.inode, event.first});
  co_return protocol::pack_control_reply<protocol::UnmendedReply>(std::move(reply));
}

Task<Result<protocol::CheckReply>> CheckMethods::check(std::string packed) {
  MENDFS_CO_TRY(const protocol::CheckRequest request, unpack<protocol::CheckRequest>(packed));
  if (request.parts.size() > protocol::CheckRequest::kPartsMax)
    co_return Error{ErrorCode::Malformed, "a check of too many files at once"};
  protocol::CheckReply reply;
  reply.parts.resize(request.parts.size());
  std::uint64_t work_left = page_size(kCheckWorkMax / kBlockSizeMin) * kBlockSizeMin;
  for (std::size_t i = 0; i < request.parts.size() && work_left > 0; ++i) {
    co_await turn_for_long(loop_);
    MENDFS_CO_TRY(reply.parts[i], co_await check_part(request.parts[i], &work_left));
  }
  co_return reply;
}

Task<Result<protocol::CheckedPart>> CheckMethods::check_part(protocol::CheckPart part, std::uint64_t* work_left) {
  replication::Node& node = replica_.node();
  protocol::FileRef file;
  file.inode = part.inode;
  file.layout = part.layout;
  file.below = std::move(part.below);
  MENDFS_CO_TRY_VOID(node.check_file(file));
  MENDFS_CO_TRY(const Range range, node.check_blocks(file, part.blocks));
  // A replica that becomes complete during the read may have lacked blocks when they were looked up.
  const bool was_complete = node.is_complete(range);

  MENDFS_CO_TRY(const store::DataBlocks data, co_await replication::list_layers(node, &file, part.blocks.first, false));
  const BlockIndex first_data = data.runs.empty() ? data.known_until : data.runs.front().first;
  const std::uint64_t empty = part.blocks.count_before(first_data);
  const std::uint64_t cost = part.verifies ? part.layout.block_size : kBlockSizeMin;
  const std::uint64_t count = std::min<std::uint64_t>(part.blocks.count, empty + (*work_left + cost - 1) / cost);
  *work_left -= std::min(*work_left, (count - std::min(count, empty) + 1) * cost);
  const BlockRun blocks = protocol::blocks_from(part.blocks, 0, static_cast<std::uint32_t>(count));

  protocol::CheckedPart checked;
  std::vector<store::ReadWish> wishes{
      {blocks, part.verifies ? store::ReadWhat::VerifiedDigests : store::ReadWhat::States}};
  auto reading = file.below.empty() ? store_.read_all(part.inode, std::move(wishes))
                                    : replication::read_layers(node, &file, std::move(wishes));
  MENDFS_CO_TRY(const std::vector<std::vector<store::ReadPiece>> pieces, co_await std::move(reading));
  for (const store::ReadPiece& piece : pieces.front())
    checked.runs.push_back({piece.blocks.count, piece.state, piece.version, piece.layer});
  // Without any complete holder nothing of the range is read, whatever is stored here: it may be out of date.
  const bool has_no_source = node.has_no_source(range);
  for (protocol::CheckedRun& run : checked.runs) {
    if (has_no_source) run.state = protocol::BlockState::Unknown;
    if (run.state != protocol::BlockState::Absent) continue;
    if (!was_complete || !node.is_complete(range))
      run.state = protocol::BlockState::Unknown;
    else if (file.below.empty() && node.is_declared_lost(range, part.inode))
      run.state = protocol::BlockState::Lost;
  }
  co_return checked;
}

}  // namespace mendfs::dataserver

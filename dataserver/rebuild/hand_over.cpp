#include "dataserver/rebuild/hand_over.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/page_size.h"
#include "base/rare.h"
#include "dataserver/replication/base/incoming.h"
#include "protocol/block/ring_data.h"
#include "protocol/common/timing.h"

namespace mendfs::rebuild {
namespace {

using protocol::OfferRequest;
using replication::Node;

/// One offer has at most this many bytes, unless a single block is larger.
constexpr std::uint32_t kOfferSizeMax = 1U << 20;
constexpr std::uint32_t kRunsOfferedAtOnce = 1024;

/// Every holder gets the offer, because the one from which the others were filled does not know yet that its copy is
/// damaged.
Task<Result<void>> offer_to_all(Node& node, Range range, Run run) {
  for (const Slot holder : node.other_holders(range)) {
    OfferRequest request;
    request.range = range;
    request.runs.push_back({run.header, run.digests});
    std::vector<Buffer> data;
    if (!run.data.empty()) data.push_back(run.data);
    const Time deadline = node.env.loop.now() + timing::kForwardTimeout;
    MENDFS_CO_TRY_VOID(co_await node.channel(holder).call(std::move(request), std::move(data), deadline));
  }
  co_return Result<void>();
}

/// Offers what is intact here of a run that a holder has lost.
Task<Result<void>> offer_copies(Node& node, Range range, RunHeader lost) {
  const std::uint32_t at_once =
      std::clamp(kOfferSizeMax / lost.layout.block_size, 1U, page_size(OfferRequest::kBlocksMax));
  for (std::uint64_t begin = 0; begin < lost.blocks.count; begin += at_once) {
    const auto done = static_cast<std::uint32_t>(begin);
    const BlockRun blocks{lost.blocks.at(done), lost.blocks.step, std::min(at_once, lost.blocks.count - done)};
    MENDFS_CO_TRY(store::Fetched own, co_await node.store.fetch(lost.inode, blocks));
    for (Run& run : own.runs) {
      if (run.header.kind == RunKind::Lost || run.header.cut != lost.cut || run.header.version != lost.version)
        continue;
      rare_branch<"rebuild: a former holder offers a block that the others lost">();
      MENDFS_CO_TRY_VOID(co_await offer_to_all(node, range, std::move(run)));
    }
  }
  co_return Result<void>();
}

/// A loss is named by LostRange::inode_high and later_cuts. A later loss compares greater, and zeros mean no loss.
using Loss = std::pair<InodeNumber, std::uint64_t>;

/// Only holders hear of a loss. If this server has heard of it, the others were already filled with what it had.
bool has_missed_loss(Node& node, Range range, Loss loss) {
  const auto is_that_loss = [&](const protocol::LostRange& lost) {
    return lost.range == range && Loss(lost.inode_high, lost.later_cuts) >= loss;
  };
  return loss.first != 0 && node.store.run_bytes(range) > 0 &&
         std::ranges::none_of(node.store.superblock().lost, is_that_loss);
}

/// Offers all files up to `last`, because the holders of a range that was declared lost do not know what they lack.
Task<Result<void>> offer_files(Node& node, Range range, InodeNumber last) {
  for (std::uint64_t cursor = 0;;) {
    MENDFS_CO_TRY(const store::Listed page,
                  co_await node.store.list(range, Version(), cursor, page_size(kRunsOfferedAtOnce)));
    for (const RunSummary& run : page.runs)
      if (run.header.inode <= last) MENDFS_CO_TRY_VOID(co_await offer_copies(node, range, run.header));
    if (page.end) co_return Result<void>();
    cursor = page.cursor;
    co_await node.store.clients().make_way(store::BackgroundWork::Rebuild);
  }
}

Task<Result<Loss>> look_at_holder(Node& node, Range range, Slot holder) {
  for (std::uint64_t cursor = 0;;) {
    protocol::ListRequest request;
    request.lists = node.list_number(range);
    request.range = range;
    request.cursor = cursor;
    const Time deadline = node.env.loop.now() + timing::kPeerCallTimeout;
    MENDFS_CO_TRY(auto page, co_await node.channel(holder).call(request, std::vector<Buffer>(), deadline));
    if (!page.reply.complete) co_return Error{ErrorCode::Unavailable, "a replica is not complete"};
    for (const RunSummary& run : page.reply.runs) {
      if (run.header.kind != RunKind::Lost) continue;
      MENDFS_CO_TRY_VOID(replication::check_listed(node, range, run.header));
      MENDFS_CO_TRY_VOID(co_await offer_copies(node, range, run.header));
    }
    if (page.reply.end) co_return Loss(page.reply.lost_up_to, page.reply.lost_later_cuts);
    cursor = page.reply.cursor;
    co_await node.store.clients().make_way(store::BackgroundWork::Rebuild);
  }
}

}  // namespace

bool has_consent(Node& node) {
  // The file may belong to root, so it is not opened.
  const Result<std::vector<DirectoryEntry>> entries = node.env.disk.list("");
  return entries.ok() && std::ranges::contains(*entries, kGiveBackName, &DirectoryEntry::name);
}

Task<Result<HandOver>> hand_over(Node& node, Range range) {
  const HolderList* const known = node.list(range);
  if (known == nullptr || known->has(node.slot()) || known->holders.size() < known->copy_count)
    co_return Error{ErrorCode::Unavailable, "the placement group has too few other replicas"};
  const std::uint64_t list = known->number;
  const std::vector<Slot> holders = known->slots();
  Loss loss;
  for (const Slot holder : holders) {
    MENDFS_CO_TRY(const Loss told, co_await look_at_holder(node, range, holder));
    loss = std::max(loss, told);
  }
  if (has_missed_loss(node, range, loss)) {
    if (!has_consent(node)) co_return HandOver::NeedsConsent;
    MENDFS_CO_TRY_VOID(co_await offer_files(node, range, loss.first));
    node.env.log.warn("the replicas of a lost placement group have got what was left of it here range={}",
                      static_cast<std::uint32_t>(range));
  }
  if (node.list_number(range) != list)
    co_return Error{ErrorCode::Unavailable, "the placement group has other replicas now"};
  co_return HandOver::Done;
}

}  // namespace mendfs::rebuild

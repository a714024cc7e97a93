#include "metaserver/migrate/layer_settler.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "protocol/common/timing.h"
#include "protocol/control/settle.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kCopiesSettledAtOnce = 256;

Error not_settled() { return {ErrorCode::Unavailable, "the file is moving to other dataservers"}; }

}  // namespace

LayerSettler::LayerSettler(Leading& leading, SlotCalls& calls)
    : leading_(leading),
      calls_(calls),
      settled_(leading.loop),
      job_(leading.jobs, {.name = "clones", .every = timing::kHeartbeatEvery, .runs_while_read_only = true},
           [this] { return step(); }) {}

Task<Result<Progress>> LayerSettler::step() {
  const auto read_page = [&] { return leading_.names.unsettled_copies(after_, page_size(kCopiesSettledAtOnce)); };
  MENDFS_CO_TRY(std::vector<InodeRecord> page, co_await leading_.names.without_blocking(read_page));
  const bool is_last = page.size() < page_size(kCopiesSettledAtOnce);
  const bool is_first = std::exchange(after_, is_last ? 0 : page.back().inode()) == 0;
  // Each ring goes on by itself, so a dataserver that is away delays only its own files.
  std::map<RingNumber, std::vector<InodeRecord>> by_ring;
  for (InodeRecord& copy : page) by_ring[copy.attributes.layout.ring].push_back(std::move(copy));
  if (is_first && is_last) std::erase_if(reasons_, [&](const auto& failed) { return !by_ring.contains(failed.first); });
  for (auto& [ring, copies] : by_ring)
    if (settling_.insert(ring).second) scope_.spawn(settle_copies(ring, std::move(copies)));
  Progress progress;
  if (!reasons_.empty()) progress.waits_for = reasons_.begin()->second;
  co_return progress;
}

Task<void> LayerSettler::settle_copies(RingNumber ring, std::vector<InodeRecord> copies) {
  MENDFS_ASSERT(!copies.empty() && settling_.contains(ring));
  std::vector<protocol::FileRef> files;
  std::vector<DeadWritersFile> sizes;
  for (const InodeRecord& copy : copies) {
    const protocol::Attributes& attributes = copy.attributes;
    files.push_back(protocol::ref_of(attributes));
    sizes.push_back({.reported = attributes.size,
                     .block_size = attributes.layout.block_size,
                     .is_owed = (attributes.mode & protocol::kSizeIsOwed) != 0,
                     .was_appended = copy.layering.was_appended,
                     .had_strays = (attributes.mode & protocol::kHasStrays) != 0});
  }
  Result<void> asked = co_await settle_all(std::move(files), &sizes);
  if (asked.ok()) {
    std::vector<Task<Result<Outcome>>> commands;
    commands.reserve(copies.size());
    for (std::size_t i = 0; i < copies.size(); ++i)
      commands.push_back(leading_.submitter.submit(SettleCopy{copies[i].inode(), recovered_size(sizes[i])}));
    const std::vector<Result<Outcome>> outcomes = co_await all_of(leading_.loop, std::move(commands));
    settled_.notify_all();
    if (!outcomes.front().ok()) asked = outcomes.front().error();
  }
  if (asked.ok()) {
    reasons_.erase(ring);
    job_.wake();
  } else {
    reasons_[ring] = asked.error().message;
  }
  settling_.erase(ring);
}

Task<Result<std::uint64_t>> LayerSettler::settle(protocol::Attributes layer) {
  std::vector<protocol::FileRef> files{protocol::ref_of(layer)};
  std::vector<DeadWritersFile> sizes(1);
  sizes.front().reported = layer.size;
  MENDFS_CO_TRY_VOID(co_await settle_all(std::move(files), &sizes));
  co_return sizes.front().stored_end;
}

Task<Result<void>> LayerSettler::tell(protocol::FileRef file) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  protocol::CutsRequest news{
      .cluster = ring->cluster.cluster, .start = leading_.incarnation.start, .records = protocol::records_of(file)};
  MENDFS_CO_TRY_VOID(co_await ask_holders(ring, file.layout, std::move(news), timing::kControlTimeout));
  co_return Result<void>();
}

Task<Result<void>> LayerSettler::settle_all(std::vector<protocol::FileRef> files, std::vector<DeadWritersFile>* sizes) {
  MENDFS_ASSERT(!files.empty() && files.size() == sizes->size());
  if (leading_.map.watch() == nullptr) co_return not_settled();
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const Layout layout = files.front().layout;
  protocol::CutsRequest seals{.cluster = ring->cluster.cluster, .start = leading_.incarnation.start, .records = {}};
  for (protocol::FileRef& file : files) {
    file.owner = 0;
    file.lists = ring->lists->newest();
    for (protocol::CutRecord& record : protocol::records_of(file)) seals.records.push_back(std::move(record));
  }
  MENDFS_CO_TRY_VOID(co_await ask_holders(ring, layout, std::move(seals), timing::kControlTimeout));

  protocol::SettleRingRequest settling{ring->cluster.cluster, layout, ring->lists->newest()};
  MENDFS_CO_TRY(const std::vector<protocol::SettleRingReply> settled,
                co_await ask_holders(ring, layout, settling, timing::kControlTimeout));
  std::set<Range> ranges;
  for (const protocol::SettleRingReply& reply : settled) ranges.insert(reply.ranges.begin(), reply.ranges.end());
  if (ranges.size() != layout.slot_count) co_return not_settled();

  protocol::ExtentsRequest question{.cluster = ring->cluster.cluster, .files = std::move(files)};
  for (const DeadWritersFile& size : *sizes) question.known_sizes.push_back(size.reported);
  MENDFS_CO_TRY(const std::vector<protocol::ExtentsReply> extents,
                co_await ask_holders(ring, layout, std::move(question), timing::kControlTimeout));
  for (const protocol::ExtentsReply& reply : extents) {
    if (reply.sizes.size() != sizes->size() || reply.gaps.size() != sizes->size()) co_return not_settled();
    for (std::size_t i = 0; i < sizes->size(); ++i) {
      (*sizes)[i].stored_end = std::max((*sizes)[i].stored_end, reply.sizes[i]);
      (*sizes)[i].first_gap = std::min((*sizes)[i].first_gap, reply.gaps[i]);
    }
  }
  // A holder that has come in meanwhile was not told.
  MENDFS_CO_TRY(const SharedRing now, leading_.map.state());
  for (const Range range : all_ranges(layout)) {
    const HolderList* const list = now->lists->find(range);
    if (list == nullptr || list->number > ring->lists->newest()) {
      rare_branch<"layers: the holders change while a layer is settled">();
      co_return not_settled();
    }
  }
  co_return Result<void>();
}

Task<Result<void>> LayerSettler::sync_holders(Layout layout, Duration patience, Absent absent) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  protocol::CutsRequest nothing{.cluster = ring->cluster.cluster, .start = leading_.incarnation.start, .records = {}};
  MENDFS_CO_TRY_VOID(co_await ask_holders(ring, layout, std::move(nothing), patience, absent));
  co_return Result<void>();
}

Task<Result<void>> LayerSettler::sync_all() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const auto is_there = [this](Slot slot) { return leading_.map.watch()->view(slot).reachable; };
  for (const auto& entry : ring->lists->lists())
    if (!entry.second.holders.empty() && std::ranges::none_of(entry.second.slots(), is_there))
      co_return Error{ErrorCode::Unavailable, "all dataservers that have some blocks are offline"};
  const protocol::CutsRequest nothing{
      .cluster = ring->cluster.cluster, .start = leading_.incarnation.start, .records = {}};
  std::vector<Task<Result<protocol::CutsReply>>> questions;
  for (const Slot slot : ring->holders())
    if (is_there(slot)) questions.push_back(calls_.call<protocol::CutsRequest>(slot, nothing, timing::kControlTimeout));
  const std::vector<Result<protocol::CutsReply>> answers = co_await all_of(leading_.loop, std::move(questions));
  for (const Result<protocol::CutsReply>& answer : answers)
    if (!answer.ok()) co_return Error{ErrorCode::Unavailable, answer.error().message};
  co_return Result<void>();
}

template <class Request>
Task<Result<std::vector<typename Request::Reply>>> LayerSettler::ask_holders(SharedRing ring, Layout layout,
                                                                             Request request, Duration patience,
                                                                             Absent absent) {
  using Reply = typename Request::Reply;
  std::set<Slot> holders;
  for (const Range range : all_ranges(layout)) {
    const HolderList* const list = ring->lists->find(range);
    if (list == nullptr) co_return not_settled();
    for (const Holder& holder : list->holders)
      if (absent == Absent::Fail || leading_.map.watch()->view(holder.slot).reachable) holders.insert(holder.slot);
  }
  std::vector<Task<Result<Reply>>> questions;
  questions.reserve(holders.size());
  for (const Slot slot : holders) questions.push_back(calls_.call<Request>(slot, request, patience));
  std::vector<Result<Reply>> answers = co_await all_of(leading_.loop, std::move(questions));
  std::vector<Reply> replies;
  for (Result<Reply>& answer : answers) {
    if (!answer.ok()) co_return Error{ErrorCode::Unavailable, answer.error().message};
    replies.push_back(std::move(*answer));
  }
  co_return replies;
}

}  // namespace mendfs::metaserver

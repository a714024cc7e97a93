#include "client/read/read_gather.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <set>
#include <utility>

#include "base/page_size.h"
#include "block/checksum.h"
#include "block/placement.h"

namespace mendfs::client {
namespace {

/// Of larger blocks a part has one.
constexpr std::uint32_t kPartSize = 256u << 10;

/// For each column the slot that should give the data, so that few servers are asked: neighbouring ranges share one.
std::vector<Slot> choose_slots(const Layout& layout, const HolderTable& lists,
                               const std::function<bool(Slot)>& is_usable, std::uint64_t rotation) {
  std::vector<Slot> chosen(layout.slot_count);
  std::vector<Slot> asked;
  const auto is_asked = [&](Slot slot) { return std::binary_search(asked.begin(), asked.end(), slot); };
  for (std::uint32_t i = 0; i < layout.slot_count; ++i) {
    const auto column = static_cast<std::uint32_t>((rotation + i) % layout.slot_count);
    const HolderList* list = lists.find(range_at(column, layout.ring));
    if (list == nullptr) continue;
    // As a ring begins, the last copy's server is also a holder of the ranges that come next.
    Slot best = list->holders.back().slot;
    for (const auto& [slot, since] : list->holders)
      if (is_usable(slot) && (is_asked(slot) || !is_usable(best))) best = slot;
    chosen[column] = best;
    if (!is_asked(best)) asked.insert(std::lower_bound(asked.begin(), asked.end(), best), best);
  }
  return chosen;
}

bool is_suspect(const CopyView& view) { return view.state == CopyState::Bad || view.state == CopyState::Lost; }

/// Another copy is there, so this one may be lost. Or a write was on its way to it.
bool is_missing(const CopyView& view, const CopyView& served) {
  if (view.state == CopyState::Absent) return served.state != CopyState::Absent;
  return view.exists() && view.layer > served.layer;
}

}  // namespace

ReadGather::ReadGather(protocol::FileRef file, BlockIndex first, std::uint32_t count, const CopySum& sum, Lists lists)
    : file_(std::move(file)), first_(first), count_(count), sum_(sum), lists_(std::move(lists)) {
  MENDFS_ASSERT(count > 0);
  for (const Range range : all_ranges(file_.layout)) {
    const BlockRun blocks = share_of(first, count, range, file_.layout);
    if (blocks.count == 0) continue;
    const HolderList* list = lists_->find(range);
    std::vector<Slot> holders = list == nullptr ? std::vector<Slot>() : list->slots();
    Stretch all;
    all.count = blocks.count;
    all.copies.resize(holders.size());
    shares_.push_back({range, blocks, std::move(holders), {std::move(all)}});
  }
}

std::size_t ReadGather::Share::split_at(std::uint32_t index) {
  const auto after = std::upper_bound(stretches.begin(), stretches.end(), index,
                                      [](std::uint32_t wanted, const Stretch& known) { return wanted < known.begin; });
  const auto place = std::prev(after);
  const auto at = static_cast<std::size_t>(place - stretches.begin());
  const std::uint32_t before = index - place->begin;
  if (before == 0) return at;
  if (before == place->count) return at + 1;
  Stretch rest = *place;
  place->count = before;
  rest.begin = index;
  rest.count -= before;
  if (!rest.sums.empty()) {
    rest.sums.erase(rest.sums.begin(), rest.sums.begin() + before);
    place->sums.resize(before);
  }
  stretches.insert(after, std::move(rest));
  return at + 1;
}

ReadGather::Share& ReadGather::share_with(BlockIndex block) {
  const Range range = range_of(block, file_.layout);
  const auto found =
      std::find_if(shares_.begin(), shares_.end(), [range](const Share& share) { return share.range == range; });
  MENDFS_ASSERT(found != shares_.end());
  return *found;
}

std::uint32_t ReadGather::copy_on(const Share& share, Slot slot) {
  const auto found = std::find(share.holders.begin(), share.holders.end(), slot);
  MENDFS_ASSERT(found != share.holders.end());
  return static_cast<std::uint32_t>(found - share.holders.begin());
}

std::vector<SlotBlocks> ReadGather::next_round(const std::function<bool(Slot)>& is_usable, std::uint64_t rotation) {
  if (is_served()) return {};
  const std::vector<Slot> chosen = choose_slots(file_.layout, *lists_, is_usable, rotation);
  BlockCollector wanted;
  BlockCollector listed;
  for (Share& share : shares_) {
    for (Stretch& stretch : share.stretches) {
      if (stretch.served) continue;
      for (std::uint32_t copy = 0; copy < share.holders.size(); ++copy)
        if (stretch.copies[copy].state == CopyState::Unasked && !is_usable(share.holders[copy]))
          stretch.copies[copy].state = CopyState::NoAnswer;
      const ReadDecision decision = decide_read(stretch.copies);
      // Absent on one server, and the others have nothing to say. Or the file has layers, and all have answered.
      if (decision.step == ReadStep::Serve) serve(share, stretch, decision.copy);
      if (decision.step != ReadStep::Ask) continue;
      const std::optional<Slot> target = choose_copy(share, stretch, chosen[column_of(share.range)], listed);
      if (target) wanted.add(*target, share.blocks_of(stretch));
    }
  }
  std::vector<SlotBlocks> requests = wanted.take();
  for (const SlotBlocks& more : listed.take()) {
    auto request = std::ranges::find(requests, more.slot, &SlotBlocks::slot);
    if (request == requests.end()) request = requests.insert(request, {more.slot, {}});
    request->blocks.insert(request->blocks.end(), more.blocks.begin(), more.blocks.end());
    request->listed_count = more.blocks.size();
  }
  return requests;
}

std::optional<Slot> ReadGather::choose_copy(const Share& share, const Stretch& stretch, Slot preferred,
                                            BlockCollector& listed) const {
  std::uint32_t highest = UINT32_MAX;
  for (const CopyView& view : stretch.copies)
    if (view.exists()) highest = std::min(highest, view.layer);
  std::optional<Slot> target;
  for (std::uint32_t copy = 0; copy < share.holders.size(); ++copy) {
    const CopyView& view = stretch.copies[copy];
    if (view.state != CopyState::Unasked || (view.is_listed && view.layer != highest)) continue;
    if (!target || share.holders[copy] == preferred) target = share.holders[copy];
  }
  for (std::uint32_t copy = 0; !file_.below.empty() && copy < share.holders.size(); ++copy) {
    const CopyView& view = stretch.copies[copy];
    if (view.state == CopyState::Unasked && !view.is_listed && share.holders[copy] != target)
      listed.add(share.holders[copy], share.blocks_of(stretch));
  }
  return target;
}

Result<std::vector<ReadGather::Part>> ReadGather::accept(const SlotBlocks& asked, const protocol::ReadReply& reply,
                                                         const Buffer& bytes) {
  ByteView data = bytes;
  Result<void> fits = check_answer(asked.blocks, reply.runs, asked.listed_count);
  std::uint64_t data_size = 0;
  for (const protocol::ReadRun& run : reply.runs) data_size += run.digests.size() * file_.layout.block_size;
  if (fits && data_size != data.size())
    fits = Error{ErrorCode::Malformed, "the server sent other bytes than it speaks of"};
  if (!fits) {
    refuse(asked);
    return fits.error();
  }
  const std::uint32_t data_count_max = page_size(std::max(kPartSize / file_.layout.block_size, 1u));
  std::vector<Part> parts;
  for (const protocol::ReadRun& run : reply.runs) {
    std::span<const Digest> digests = run.digests;
    const std::uint32_t count_max = digests.empty() ? run.blocks.count : data_count_max;
    for (std::uint32_t begin = 0; begin < run.blocks.count; begin += count_max) {
      const std::uint32_t count = std::min(count_max, run.blocks.count - begin);
      const std::size_t data_count = digests.empty() ? 0 : count;
      const std::size_t size = data_count * file_.layout.block_size;
      parts.push_back({asked.slot,
                       {run.blocks.at(begin), run.blocks.step, count},
                       run.state,
                       run.version,
                       digests.first(data_count),
                       data.first(size),
                       run.layer});
      digests = digests.subspan(data_count);
      data = data.subspan(size);
    }
  }
  if (have_all_in_order(parts)) {
    bytes_ = bytes;
    is_one_answer_ = true;
  } else if (!bytes.empty()) {
    own_bytes();
  }
  return parts;
}

bool ReadGather::have_all_in_order(const std::vector<Part>& parts) const {
  BlockIndex next = first_;
  for (const Part& part : parts) {
    if (part.digests.empty() || part.blocks.first != next) return false;
    next += part.blocks.count;
    if (part.blocks.last() != next - 1) return false;
  }
  return next == first_ + count_;
}

void ReadGather::own_bytes() {
  if (bytes_.empty()) bytes_ = Buffer::allocate(std::size_t{count_} * file_.layout.block_size);
  if (!is_one_answer_) return;
  bytes_ = Buffer::copy_of(bytes_);
  is_one_answer_ = false;
}

ReadGather::Verdict ReadGather::verify(const Part& part) {
  // So many blocks stay in the processor's cache for all three steps. The sums come first: they read straight on, which
  // brings the bytes near for the hash, which reads in many places.
  constexpr std::size_t kPiece = 64;
  const std::uint32_t block_size = file_.layout.block_size;
  const std::size_t count = part.digests.size();
  const auto block = [&](std::size_t i) { return part.data.subspan(i * block_size, block_size); };
  Verdict verdict;
  verdict.sums.reserve(count);
  for (std::size_t first = 0; first < count; first += kPiece) {
    const std::size_t end = std::min(first + kPiece, count);
    for (std::size_t i = first; i < end; ++i) verdict.sums.push_back(sum_.of(block(i), part.digests[i]));
    const ByteView piece = part.data.subspan(first * block_size, (end - first) * block_size);
    if (!digests_match(piece, block_size, part.digests.subspan(first, end - first))) {
      verdict.is_good.resize(count, true);
      for (std::size_t i = first; i < end; ++i) verdict.is_good[i] = sha256(block(i)) == part.digests[i];
    }
    if (is_one_answer_) continue;
    // Bad ones too: they are not given out, and what is given out for them is written over them.
    for (std::size_t i = first; i < end; ++i)
      std::memcpy(place_of(part.blocks.at(static_cast<std::uint32_t>(i))), block(i).data(), block_size);
  }
  return verdict;
}

void ReadGather::take(const Part& part, const Verdict& verdict) {
  Share& share = share_with(part.blocks.first);
  const std::uint32_t copy = copy_on(share, part.slot);
  const std::uint32_t begin = share.blocks.count_before(part.blocks.first);
  if (verdict.is_good.empty()) {
    const bool is_listed = part.state == protocol::BlockState::Data && part.digests.empty();
    const CopyState state = is_listed ? CopyState::Unasked : copy_state_of(part.state);
    return note(share, begin, begin + part.blocks.count, copy,
                {{state, part.version, part.layer, is_listed}, verdict.sums});
  }
  for (std::uint32_t i = 0; i < part.blocks.count; ++i) {
    const CopyView seen{verdict.is_good[i] ? CopyState::Data : CopyState::Bad, part.version, part.layer};
    note(share, begin + i, begin + i + 1, copy, {seen, std::span(verdict.sums).subspan(i, 1)});
  }
}

void ReadGather::note(Share& share, std::uint32_t begin, std::uint32_t end, std::uint32_t copy, const Said& said) {
  std::size_t at = share.split_at(begin);
  const std::size_t after = share.split_at(end);
  for (; at < after; ++at) {
    Stretch& stretch = share.stretches[at];
    MENDFS_ASSERT(!stretch.served);  // or verify() would have written over good bytes
    if (!said.sums.empty()) {
      // These bytes have taken the place of those that were here.
      for (CopyView& view : stretch.copies)
        if (view.state == CopyState::Data) view = {CopyState::Unasked, view.version, view.layer, true};
      const std::span<const std::uint64_t> sums = said.sums.subspan(stretch.begin - begin, stretch.count);
      stretch.sums.assign(sums.begin(), sums.end());
    }
    stretch.copies[copy] = said.view;
    // With layers, other answers of this round are about the same blocks: the next round decides.
    if (!file_.below.empty()) continue;
    const ReadDecision decision = decide_read(stretch.copies);
    if (decision.step == ReadStep::Serve) serve(share, stretch, decision.copy);
  }
}

void ReadGather::serve(const Share& share, Stretch& stretch, std::uint32_t copy) {
  if (stretch.copies[copy].state != CopyState::Data) {
    own_bytes();
    stretch.sums.clear();
    for (std::uint32_t i = 0; i < stretch.count; ++i)
      std::memset(place_of(share.blocks.at(stretch.begin + i)), 0, file_.layout.block_size);
  }
  stretch.served = copy;
  served_count_ += stretch.count;
}

void ReadGather::refuse(const SlotBlocks& asked) {
  for (const BlockRun& run : asked.blocks) {
    Share& share = share_with(run.first);
    const std::uint32_t begin = share.blocks.count_before(run.first);
    std::size_t at = share.split_at(begin);
    for (const std::size_t after = share.split_at(begin + run.count); at < after; ++at)
      share.stretches[at].copies[copy_on(share, asked.slot)].state = CopyState::NoAnswer;
  }
}

bool ReadGather::is_failed() const {
  for (const Share& share : shares_)
    for (const Stretch& stretch : share.stretches)
      if (!stretch.served && decide_read(stretch.copies).step == ReadStep::Fail) return true;
  return false;
}

void ReadGather::forget_silent() {
  // A copy seen to be bad is asked again too: it may have been mended meanwhile.
  for (Share& share : shares_)
    for (Stretch& stretch : share.stretches)
      if (!stretch.served) stretch.copies.assign(stretch.copies.size(), CopyView{});
}

std::vector<Slot> ReadGather::silent() const {
  std::set<Slot> slots;
  for (const Share& share : shares_) {
    for (const Stretch& stretch : share.stretches) {
      if (stretch.served) continue;
      for (std::uint32_t copy = 0; copy < stretch.copies.size(); ++copy)
        if (stretch.copies[copy].state == CopyState::NoAnswer || stretch.copies[copy].state == CopyState::Unknown)
          slots.insert(share.holders[copy]);
    }
  }
  return {slots.begin(), slots.end()};
}

std::vector<SlotBlocks> ReadGather::suspects() const {
  BlockCollector wanted;
  for (const Share& share : shares_) {
    for (const Stretch& stretch : share.stretches) {
      for (std::uint32_t copy = 0; copy < stretch.copies.size(); ++copy)
        if (is_suspect(stretch.copies[copy])) wanted.add(share.holders[copy], share.blocks_of(stretch));
    }
  }
  return wanted.take();
}

std::vector<AuditQuestion> ReadGather::audit_questions(Audited audited) const {
  MENDFS_ASSERT(is_served());
  std::vector<AuditQuestion> questions;
  for (const Share& share : shares_) {
    for (std::uint32_t copy = 0; copy < share.holders.size(); ++copy) {
      const auto is_asked = [copy, audited](const Stretch& stretch) {
        const CopyView& view = stretch.copies[copy];
        return is_missing(view, stretch.copies[*stretch.served]) ||
               (audited == Audited::All && view.state == CopyState::Unasked);
      };
      if (std::none_of(share.stretches.begin(), share.stretches.end(), is_asked)) continue;
      const Slot slot = share.holders[copy];
      auto question = std::ranges::find(questions, slot, &AuditQuestion::slot);
      if (question == questions.end()) question = questions.insert(question, {slot, {}});
      for (const Stretch& stretch : share.stretches)
        if (is_asked(stretch)) add_given(share, stretch, question->given);
    }
  }
  return questions;
}

/// As part of the last run if it continues that.
void ReadGather::add_given(const Share& share, const Stretch& stretch, std::vector<GivenRun>& runs) {
  const CopyView& view = stretch.copies[*stretch.served];
  const Slot slot = share.holders[*stretch.served];
  const BlockRun blocks = share.blocks_of(stretch);
  const bool continues = !runs.empty() && runs.back().blocks.at(runs.back().blocks.count) == blocks.first &&
                         runs.back().slot == slot && runs.back().state == view.state &&
                         runs.back().version == view.version && runs.back().layer == view.layer;
  if (!continues) {
    runs.push_back({blocks, slot, view.state, view.version, stretch.sums, view.layer});
    return;
  }
  runs.back().blocks.count += blocks.count;
  runs.back().sums.insert(runs.back().sums.end(), stretch.sums.begin(), stretch.sums.end());
}

}  // namespace mendfs::client

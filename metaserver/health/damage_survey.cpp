#include "metaserver/health/damage_survey.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "base/page_size.h"
#include "metaserver/group/holds.h"
#include "metaserver/health/file_loss.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// A batch is kept small, because other requests wait while it is handled.
constexpr std::size_t kFilesSurveyedAtOnce = 256;
/// Each verdict checks for this many unreadable files in the trash whether they have been restored.
constexpr std::size_t kTrashedWatchedMax = 256;
/// A count is followed by this rest for each file, so that an open dashboard does not cause endless walks.
constexpr auto kRestForEachFile = std::chrono::microseconds(100);
/// A dataserver gets this long to name its damage, however little time the caller has.
constexpr Duration kLookPatienceMin = std::chrono::seconds(1);
/// Losses that have harmed no file are checked again after this time: an old file can grow a hole into a lost range,
/// and no dataserver reports that.
constexpr auto kHarmlessLossesRest = std::chrono::hours(1);

Error does_not_say(Slot slot, const Error& why) {
  return {ErrorCode::Unavailable, fmt::format("dataserver {} does not say how its blocks are ({})", slot, why.message)};
}

}  // namespace

struct DamageSurvey::Doubt {
  std::size_t file = 0;
  protocol::CheckPart part;
  BlockIndex begin = 0;
  BlockIndex end = 0;
  BlockIndex file_end = 0;  // as far as the metaserver knows: a writer may be further
  std::uint64_t news = 0;   // when its holders were not yet asked
  InodeNumber damaged = 0;  // the data number in which damage was reported
  std::vector<Slot> holders;
  bool is_unreadable = false;
  bool has_bad_copy = false;

  bool is_settled() const { return is_unreadable || part.blocks.count == 0; }

  void hear(std::vector<protocol::CheckedPart> answers) {
    BlockIndex next = part.blocks.first;
    for (const std::vector<protocol::CheckedRun>& copies : protocol::side_by_side(std::move(answers))) {
      const bool is_bad = std::ranges::contains(copies, protocol::BlockState::Bad, &protocol::CheckedRun::state);
      has_bad_copy |= is_bad;
      // Beyond the end only a damaged copy shows that a block was written.
      if (next < file_end || is_bad) is_unreadable = is_unreadable || !is_readable(copies);
      next = part.blocks.step.advance(next, copies.front().count);
    }
    part.blocks = protocol::column_from(next, part.blocks.step, end);
  }
};

std::vector<Slot> readable_holders(const HolderList& list, const RingWatch& watch) {
  std::vector<Slot> slots = list.slots();
  // The number of the list does not matter: a new one takes a heartbeat to arrive, and no file is unreadable for that.
  std::erase_if(slots, [&](Slot slot) {
    const SlotView& view = watch.view(slot);
    return !view.reachable || std::ranges::none_of(view.last->ranges, [&](const protocol::RangeProgress& progress) {
      return progress.range == list.range && progress.complete;
    });
  });
  return slots;
}

Task<DamageSurvey::Count> DamageSurvey::count(Time deadline) {
  // A count that runs or rests hears of no new damage.
  const Duration patience =
      std::clamp<Duration>(deadline - leading_.loop.now(), kLookPatienceMin, timing::kControlTimeout);
  const Result<bool> looked = co_await look(patience);
  // A count that runs may have missed what has just happened, so a new one is needed.
  const std::uint64_t wanted = wanted_ = begun_ + 1;
  if (!std::exchange(is_counting_, true)) scope_.spawn(run_counts());
  while (ended_ < wanted && leading_.loop.now() < deadline) {
    auto counted = counted_.next();
    (void)co_await counted.until(deadline);
  }
  Count known = last_;
  known.files = std::max(known.files, found_so_far_);
  known.in_trash = trashed_.count;
  if (ended_ >= wanted) co_return known;
  known.files = std::max(known.files, last_.files + count_restored());
  if (!looked.ok())
    known.unchecked = looked.error().message;
  else if (news_counted_ != news_)
    known.unchecked = "blocks were found damaged or given up, and their files are being looked for";
  co_return known;
}

/// Counts the unreadable files that were restored from the trash since the last count. The next count may be long in
/// coming.
std::uint64_t DamageSurvey::count_restored() {
  return static_cast<std::uint64_t>(std::ranges::count_if(trashed_.some, [this](InodeNumber inode) {
    const Result<protocol::Attributes> file = leading_.names.attributes(inode);
    return file.ok() && file->link_count > 0;
  }));
}

Task<void> DamageSurvey::run_counts() {
  while (ended_ < wanted_) {
    ++begun_;
    const Result<void> done = co_await count_all();
    const std::uint64_t in_snapshots = in_snapshots_so_far_.size();
    const Result<std::uint64_t> held = co_await count_held(std::exchange(in_snapshots_so_far_, {}));
    last_.in_held_snapshots = held.ok() ? *held : 0;
    found_so_far_ += in_snapshots - last_.in_held_snapshots;
    last_.files = done.ok() ? found_so_far_ : std::max(last_.files, found_so_far_);
    last_.unchecked = done.ok() ? "" : done.error().message;
    if (done.ok()) trashed_ = trashed_so_far_;
    found_so_far_ = 0;
    trashed_so_far_ = Trashed();
    ++ended_;
    counted_.notify_all();
    co_await sleep_for(leading_.loop, kRestForEachFile * static_cast<std::int64_t>(files_walked_));
  }
  is_counting_ = false;
}

Task<Result<void>> DamageSurvey::count_all() {
  files_walked_ = 0;
  MENDFS_CO_TRY(const bool has_suspects, co_await look(timing::kControlTimeout));
  const std::uint64_t news = news_;
  if (!has_suspects && (losses_.empty() || leading_.loop.now() < losses_rest_until_)) {
    news_counted_ = news;
    co_return Result<void>();
  }
  std::set<InodeNumber> gone;
  for (const auto& [number, places] : unmended_) gone.insert(number);
  for (InodeNumber after = 0;;) {
    co_await turn_for_long(leading_.loop);
    const auto read_page = [&] { return leading_.names.inodes(after, page_size(kFilesSurveyedAtOnce)); };
    const auto read_more = [&](const protocol::Attributes& file) { return leading_.names.has_a_path(file); };
    MENDFS_CO_TRY(InodePage files, co_await leading_.names.without_blocking(read_page, read_more));
    if (files.last == 0) break;
    after = files.last;
    files_walked_ += files.inodes.size();
    for (const protocol::Attributes& file : files) gone.erase(file.data());
    MENDFS_CO_TRY_VOID(co_await count_page(std::move(files.inodes)));
  }
  for (const InodeNumber number : gone) unmended_.erase(number);
  news_counted_ = news;
  if (found_so_far_ == 0 && in_snapshots_so_far_.empty() && trashed_so_far_.count == 0 && news == news_)
    losses_rest_until_ = leading_.loop.now() + kHarmlessLossesRest;
  co_return Result<void>();
}

Task<Result<void>> DamageSurvey::count_page(std::vector<protocol::Attributes> files) {
  std::vector<protocol::Attributes> kept;
  std::set<InodeNumber> in_trash;
  for (protocol::Attributes& file : files) {
    MENDFS_CO_TRY(const bool has_a_path, leading_.names.has_a_path(file));
    // A layer is no file to count, but only it shows all its blocks, and whether their damage is mended.
    if (!has_a_path && !protocol::is_layer(file.mode)) {
      MENDFS_CO_TRY(const InodeRecord record, leading_.names.record(file.inode));
      if (record.trash_count == 0) continue;
      in_trash.insert(file.inode);
    }
    kept.push_back(std::move(file));
  }
  MENDFS_CO_TRY(const std::vector<Harm> harms, co_await examine(kept));
  for (std::size_t i = 0; i < kept.size(); ++i) {
    if (harms[i] == Harm::None || protocol::is_layer(kept[i].mode)) continue;
    if (kept[i].link_count > 0)
      ++found_so_far_;
    else if (!in_trash.contains(kept[i].inode))
      in_snapshots_so_far_.insert(kept[i].inode);
    else if (++trashed_so_far_.count <= kTrashedWatchedMax)
      trashed_so_far_.some.push_back(kept[i].inode);
  }
  co_return Result<void>();
}

/// Counts those of these files that a held snapshot has. Nobody can delete them to be rid of the damage.
Task<Result<std::uint64_t>> DamageSurvey::count_held(std::set<InodeNumber> files) {
  if (files.empty()) co_return std::uint64_t{0};
  MENDFS_CO_TRY(const Holds holds, co_await find_holds(leading_.names, leading_.loop.wall_now()));
  if (holds.empty()) co_return std::uint64_t{0};
  const auto is_held = [&](SnapshotId id) { return holds.contains(id); };
  std::set<InodeNumber> held;
  for (const InodeNumber file : files) {
    co_await turn_for_long(leading_.loop);
    const Result<std::vector<SnapshotId>> sharing = leading_.names.snapshots_sharing(file);
    if (sharing.ok() && std::ranges::any_of(*sharing, is_held)) held.insert(file);
  }
  for (std::string after; held.size() < files.size();) {
    co_await turn_for_long(leading_.loop);
    const auto read_page = [&] { return leading_.names.saved_files(after, page_size(kFilesSurveyedAtOnce)); };
    MENDFS_CO_TRY(const std::vector<SavedFile> page, co_await leading_.names.without_blocking(read_page));
    if (page.empty()) break;
    after = page.back().key;
    for (const SavedFile& saved : page)
      if (files.contains(saved.holder) && std::ranges::any_of(saved.snapshots, is_held)) held.insert(saved.holder);
  }
  co_return std::uint64_t{held.size()};
}

Task<Result<bool>> DamageSurvey::look_for_suspects() {
  MENDFS_CO_TRY(const bool has_suspects, co_await look(timing::kControlTimeout));
  co_return has_suspects || !losses_.empty();
}

Task<Result<bool>> DamageSurvey::look(Duration patience) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) co_return false;
  Losses losses;
  for (const LostRange& lost : ring->cluster.lost) losses.emplace_back(lost.range, lost.inode_high, lost.later_cuts);
  if (losses != losses_) {
    losses_ = std::move(losses);
    losses_rest_until_ = Time::min();
    ++news_;
  }
  bool has_suspects = false;
  for (const auto& [range, list] : ring->lists->lists())
    has_suspects |= readable_holders(list, *leading_.map.watch()).empty();
  std::vector<Task<Result<void>>> questions;
  for (const Slot slot : ring->holders())
    if (leading_.map.watch()->view(slot).reachable)
      questions.push_back(ask_for_unmended(slot, ring->cluster.addresses[slot], leading_.loop.now() + patience));
  const std::vector<Result<void>> answers = co_await all_of(leading_.loop, std::move(questions));
  for (const Result<void>& answer : answers)
    if (!answer.ok()) co_return answer.error();
  co_return has_suspects || !unmended_.empty();
}

Task<Result<void>> DamageSurvey::ask_for_unmended(Slot slot, std::string address, Time deadline) {
  MENDFS_CO_TRY(Address server, parse_address(address));
  // After an absence the dataserver is asked from the beginning, since its damage may have been forgotten here
  // meanwhile.
  const Time since = leading_.map.watch()->view(slot).since;
  protocol::UnmendedRequest request;
  request.after = heard_[slot].since == since ? heard_[slot].last : 0;
  const Result<protocol::UnmendedReply> reply = co_await protocol::call_control<protocol::UnmendedRequest>(
      leading_.env.network, std::move(server), request, deadline);
  if (!reply.ok()) co_return does_not_say(slot, reply.error());
  for (const protocol::Unmended& place : reply->places) unmended_[place.inode][place.first] = ++news_;
  heard_[slot] = Heard{since, reply->last};
  co_return Result<void>();
}

/// Returns the harm that is certain without asking the holders, and adds what must be asked to `doubts`.
Harm DamageSurvey::suspect(const protocol::Attributes& file, std::size_t index, const RingState& ring,
                           std::vector<Doubt>& doubts) {
  const Layout& layout = file.layout;
  const std::uint64_t block_count = (file.size + layout.block_size - 1) / layout.block_size;
  const auto holders_of = [&](Range range) {
    const HolderList* list = ring.lists->find(range);
    return list == nullptr ? std::vector<Slot>() : readable_holders(*list, *leading_.map.watch());
  };
  const auto doubt = [&](BlockIndex begin, BlockIndex end, InodeNumber damaged) {
    Doubt& added = doubts.emplace_back();
    added.file = index;
    added.part = {file.data(), layout, protocol::column_from(begin, layout.striping(), end), damaged != 0, file.below};
    added.damaged = damaged;
    added.begin = begin;
    added.end = end;
    added.file_end = block_count;
    added.news = news_;
    added.holders = holders_of(range_of(begin, layout));
  };
  const std::vector<FileColumn> columns = columns_of(layout, file.size);
  if (std::ranges::any_of(columns, [&](const FileColumn& column) { return holders_of(column.range).empty(); }))
    return Harm::Away;
  for (const FileColumn& column : columns) {
    const auto is_lost = [&](const LostRange& lost) {
      const auto is_old = [&](const Layer& layer) { return layer.number <= lost.inode_high; };
      return lost.range == column.range && (file.data() <= lost.inode_high || std::ranges::any_of(file.below, is_old));
    };
    if (!protocol::is_layer(file.mode) && std::ranges::any_of(ring.cluster.lost, is_lost))
      doubt(column.first, block_count, 0);
  }
  const protocol::FileRef layers = protocol::ref_of(file);
  for (std::uint32_t layer = 0; layer < (protocol::is_layer(file.mode) ? 1 : layers.layer_count()); ++layer) {
    const auto places = unmended_.find(layers.number_of(layer));
    if (places == unmended_.end()) continue;
    const std::uint64_t block_count_max = (kFileSizeMax + layout.block_size - 1) / layout.block_size;
    for (const auto& [first, news] : places->second)
      if (!holders_of(range_of(first, layout)).empty())
        doubt(first, std::min(block_count_max, layout.striping().advance(first, protocol::kUnmendedSpan)),
              places->first);
  }
  return Harm::None;
}

Task<Result<std::vector<Harm>>> DamageSurvey::examine(std::vector<protocol::Attributes> files) {
  std::vector<Harm> harms(files.size(), Harm::None);
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  std::vector<Doubt> doubts;
  for (std::size_t i = 0; ring && i < files.size(); ++i)
    if (S_ISREG(files[i].mode)) harms[i] = suspect(files[i], i, *ring, doubts);
  for (;;) {
    for (const Doubt& doubt : doubts) {
      if (doubt.is_unreadable) harms[doubt.file] = doubt.has_bad_copy ? Harm::Damaged : Harm::Lost;
      if (harms[doubt.file] == Harm::Lost) losses_rest_until_ = Time::min();
      if (doubt.damaged == doubt.part.inode && doubt.is_settled() && !doubt.is_unreadable && !doubt.has_bad_copy)
        forget(doubt);
    }
    std::erase_if(doubts, [&](const Doubt& doubt) { return doubt.is_settled() || harms[doubt.file] != Harm::None; });
    if (doubts.empty()) co_return harms;
    MENDFS_CO_TRY_VOID(co_await ask_holders(&doubts, &*ring));
  }
}

/// Forgets the damaged place, unless it was reported again while its holders were asked.
void DamageSurvey::forget(const Doubt& mended) {
  const auto places = unmended_.find(mended.part.inode);
  if (places == unmended_.end()) return;
  const auto place = places->second.find(mended.begin);
  if (place != places->second.end() && place->second <= mended.news) places->second.erase(place);
  if (places->second.empty()) unmended_.erase(places);
}

/// Asks one round. The first doubt comes first at all its holders, so each round makes progress.
Task<Result<void>> DamageSurvey::ask_holders(std::vector<Doubt>* doubts, const RingState* ring) {
  const std::size_t count = std::min(doubts->size(), page_size(protocol::CheckRequest::kPartsMax));
  std::map<Slot, protocol::CheckRequest> requests;
  for (std::size_t i = 0; i < count; ++i)
    for (const Slot slot : (*doubts)[i].holders) requests[slot].parts.push_back((*doubts)[i].part);
  std::vector<Task<Result<protocol::CheckReply>>> questions;
  questions.reserve(requests.size());
  for (const auto& [slot, request] : requests)
    questions.push_back(ask_holder(slot, ring->cluster.addresses[slot], request));
  std::vector<Result<protocol::CheckReply>> replies = co_await all_of(leading_.loop, std::move(questions));
  std::map<Slot, std::vector<protocol::CheckedPart>::iterator> next;
  auto reply = replies.begin();
  for (const auto& [slot, request] : requests) {
    if (!reply->ok()) co_return reply->error();
    next[slot] = (*reply++)->parts.begin();
  }
  for (std::size_t i = 0; i < count; ++i) {
    std::vector<protocol::CheckedPart> answers;
    for (const Slot slot : (*doubts)[i].holders) answers.push_back(std::move(*next[slot]++));
    (*doubts)[i].hear(std::move(answers));
  }
  co_return Result<void>();
}

Task<Result<protocol::CheckReply>> DamageSurvey::ask_holder(Slot slot, std::string address,
                                                            protocol::CheckRequest request) {
  MENDFS_CO_TRY(Address server, parse_address(address));
  const std::size_t count = request.parts.size();
  Result<protocol::CheckReply> reply = co_await protocol::call_control<protocol::CheckRequest>(
      leading_.env.network, std::move(server), std::move(request), leading_.loop.now() + timing::kControlTimeout);
  if (reply.ok() && !protocol::goes_on(*reply, count)) reply = Error{ErrorCode::Malformed, "its answer makes no sense"};
  if (!reply.ok()) co_return does_not_say(slot, reply.error());
  co_return reply;
}

}  // namespace mendfs::metaserver

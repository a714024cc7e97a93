#include "metaserver/census/census.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "protocol/control/known_cuts.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kCensusPatience = std::chrono::seconds(30);
constexpr auto kCensusAgainAfter = std::chrono::milliseconds(500);
/// A batch is kept small, because other requests wait while it is handled.
constexpr std::size_t kOrphansAtOnce = 128;

/// Blocks that a former holder has of a ring that has ended are about to be freed.
bool has_holders(const Layout& layout, const HolderTable& lists) {
  if (!check_layout(layout).ok()) return false;
  for (const Range range : all_ranges(layout))
    if (lists.find(range) == nullptr) return false;
  return true;
}

}  // namespace

Result<void> Census::check_ready() const {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  for (const auto& [range, list] : ring->lists->lists()) {
    for (const Holder& holder : list.holders) {
      if (!leading_.map.watch()->view(holder.slot).reachable)
        return Error{ErrorCode::Unavailable, fmt::format("dataserver {} does not answer", holder.slot)};
      if (!leading_.map.watch()->is_source(holder.slot, list, *ring))
        return Error{ErrorCode::Unavailable, fmt::format("dataserver {} is being rebuilt", holder.slot)};
    }
  }
  // Until all mounts have called, one of them may be writing a file whose creation a restore has undone.
  MENDFS_TRY(const bool are_back, leading_.names.are_marks_back());
  if (!are_back) return Error{ErrorCode::Unavailable, "not all mounts have called since the metadata was restored"};
  return {};
}

Task<Result<void>> Census::take(Job& job) {
  job_ = &job;
  MENDFS_CO_TRY(const CensusRecord before, leading_.names.census());
  restored_at_ = before.restored_at;
  MENDFS_CO_TRY_VOID(co_await patiently(&Census::read_numbers));
  while (page_ < numbers_.end) MENDFS_CO_TRY_VOID(co_await patiently(&Census::settle_page));
  while (!unmeasured_.empty()) MENDFS_CO_TRY_VOID(co_await patiently(&Census::measure_orphans));
  MENDFS_CO_TRY_VOID(co_await trash_orphans());
  Command::Body body = EndCensus{result_};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  leading_.env.log.info("garbage collection has finished inodes={} dead={} orphans={}", result_.inodes, result_.dead,
                        result_.orphans.files);
  co_return Result<void>();
}

Task<Result<void>> Census::patiently(Step step) {
  const Time deadline = leading_.loop.now() + kCensusPatience;
  for (;;) {
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    MENDFS_CO_TRY(const CensusRecord record, leading_.names.census());
    if (record.restored_at != restored_at_) co_return Error{ErrorCode::Busy, "old metadata was accepted meanwhile"};
    Result<void> done = check_ready();
    if (done.ok()) done = co_await (this->*step)();
    const std::string reason = done.ok() ? std::string() : done.error().message;
    if (std::exchange(waits_for_, reason) != reason) job_->set_waiting(reason);
    if (done.ok() || leading_.submitter.failure() || leading_.loop.now() >= deadline) co_return done;
    co_await sleep_for(leading_.loop, kCensusAgainAfter);
  }
}

Task<Result<void>> Census::read_numbers() {
  MENDFS_CO_TRY(std::unique_ptr<ColdView> view, leading_.member.view_state());
  MENDFS_CO_TRY(NumberWalk walk, NumberWalk::begin(leading_.names, std::move(view)));
  result_.epoch = leading_.incarnation.epoch;
  while (!walk.is_done()) {
    MENDFS_CO_TRY_VOID(co_await walk.step());
    co_await turn_for_long(leading_.loop);
  }
  numbers_ = walk.take();
  result_.given_up = numbers_.given_up;
  result_.inodes = numbers_.inode_count;
  co_return Result<void>();
}

template <class Request>
Task<Result<std::vector<typename Request::Reply>>> Census::ask_holders(SharedRing ring, Request request) {
  using Reply = typename Request::Reply;
  const std::set<Slot> holders = ring->holders();
  request.cluster = ring->cluster.cluster;
  std::vector<Task<Result<Reply>>> questions;
  questions.reserve(holders.size());
  for (const Slot slot : holders) questions.push_back(calls_.call<Request>(slot, request, timing::kControlTimeout));
  std::vector<Result<Reply>> answers = co_await all_of(leading_.loop, std::move(questions));
  std::vector<Reply> replies;
  replies.reserve(answers.size());
  for (const Slot slot : holders) {
    Result<Reply>& answer = answers[replies.size()];
    if (!answer.ok())
      co_return Error{ErrorCode::Unavailable, fmt::format("dataserver {}: {}", slot, answer.error().message)};
    replies.push_back(std::move(*answer));
  }
  // Blocks may have moved from a holder that answered late to one that answered early.
  MENDFS_CO_TRY(const SharedRing now, leading_.map.state());
  if (now->lists->newest() != ring->lists->newest()) {
    rare_branch<"census: the holders change while they are asked">();
    co_return Error{ErrorCode::Unavailable, "blocks are being moved between the dataservers"};
  }
  co_return replies;
}

Task<Result<void>> Census::settle_page() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  protocol::SurveyRequest survey;
  survey.start = leading_.incarnation.start;
  survey.lists = ring->lists->newest();
  survey.in_use = numbers_.data.page_of(page_);
  survey.from = page_;
  // The metadata has given out no number in the pages before that one, but dataservers may have some there.
  survey.until = numbers_.next_given_page(survey.in_use.end());
  PageFindings findings(page_);
  while (survey.from < std::min(survey.in_use.end(), survey.until)) {
    MENDFS_CO_TRY(const std::vector<protocol::SurveyReply> replies, co_await ask_holders(ring, survey));
    InodeNumber next = survey.until;
    for (const protocol::SurveyReply& reply : replies) {
      MENDFS_CO_TRY_VOID(findings.add(reply));
      next = std::min(next, reply.next);
    }
    if (next <= survey.from) co_return Error{ErrorCode::Malformed, "a dataserver makes no progress"};
    survey.from = next;
  }

  protocol::DeadRequest verdict;
  verdict.start = leading_.incarnation.start;
  verdict.dead = findings.dead(numbers_);
  // The metadata from before a restore finds its files by the records of these numbers. A page has only one epoch.
  if (!verdict.dead.empty() && !gate_.holds(page_ + 1)) {
    MENDFS_CO_TRY(const std::vector<protocol::DeadReply> replies, co_await ask_holders(ring, std::move(verdict)));
    std::uint64_t news = 0;
    for (const protocol::DeadReply& reply : replies) news = std::max(news, reply.news);
    result_.dead += news;
  }
  for (const DataPlace& place : findings.orphans()) unmeasured_.push_back(place);
  page_ = survey.from < numbers_.end ? NumberPage::first_of(survey.from) : numbers_.end;
  co_return Result<void>();
}

/// The cuts are fetched first: a holder without a block of an orphan may know a cut, and would answer Stale for ever.
Task<Result<void>> Census::measure_orphans() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const std::size_t first = unmeasured_.size() - std::min(unmeasured_.size(), page_size(kOrphansAtOnce));
  protocol::KnownCutsRequest question;
  for (std::size_t i = first; i < unmeasured_.size(); ++i) question.inodes.push_back(unmeasured_[i].number);
  MENDFS_CO_TRY(const std::vector<protocol::KnownCutsReply> known, co_await ask_holders(ring, std::move(question)));
  std::map<InodeNumber, CutList> cuts;
  for (const protocol::KnownCutsReply& reply : known)
    for (const protocol::CutRecord& record : reply.records) cuts[record.inode].merge(record.cuts);

  protocol::ExtentsRequest extents;
  std::vector<TrashOrphans::Data> found;
  for (std::size_t i = first; i < unmeasured_.size(); ++i) {
    const DataPlace& place = unmeasured_[i];
    if (!has_holders(place.layout, *ring->lists)) continue;
    found.push_back({place, cuts[place.number], 0});
    extents.files.push_back({place.number, place.layout, cuts[place.number]});
  }
  MENDFS_CO_TRY(const std::vector<protocol::ExtentsReply> ends, co_await ask_holders(ring, std::move(extents)));
  for (const protocol::ExtentsReply& reply : ends) {
    if (reply.sizes.size() != found.size()) co_return Error{ErrorCode::Malformed, "a dataserver tells too few sizes"};
    for (std::size_t i = 0; i < found.size(); ++i) found[i].size = std::max(found[i].size, reply.sizes[i]);
  }
  unmeasured_.resize(first);
  for (TrashOrphans::Data& data : found) {
    ++result_.orphans.files;
    result_.orphans.bytes += std::min(data.size, UINT64_MAX - result_.orphans.bytes);
    orphans_.push_back(std::move(data));
  }
  co_return Result<void>();
}

/// This step is never retried, because only a new walk tells which orphans have become files.
Task<Result<void>> Census::trash_orphans() {
  if (orphans_.empty()) co_return Result<void>();
  rare_branch<"census: data without a file goes to the trash">();
  OrphanCount& count = result_.orphans;
  MENDFS_CO_TRY(const FolderRecord root, leading_.names.folder(kRootInode));
  count.is_held = is_unusual(count, numbers_.inode_count, root.sums.bytes(), options_);
  leading_.env.log.warn("data that no file has goes to /lost+found in the trash files={} bytes={} held={}", count.files,
                        count.bytes, count.is_held);
  while (!orphans_.empty()) {
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    TrashOrphans command;
    command.keep = count.is_held ? TrashOrphans::kHeld : options_.keep.count();
    for (; !orphans_.empty() && command.found.size() < page_size(kOrphansAtOnce); orphans_.pop_back())
      command.found.push_back(std::move(orphans_.back()));
    Command::Body body = std::move(command);
    MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
    co_await turn_for_long(leading_.loop);
  }
  co_return Result<void>();
}

}  // namespace mendfs::metaserver

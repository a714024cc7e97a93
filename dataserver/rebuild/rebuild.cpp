#include "dataserver/rebuild/rebuild.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/rare.h"
#include "dataserver/rebuild/doubtful_runs.h"
#include "dataserver/rebuild/forgetter.h"
#include "dataserver/rebuild/rebuild_plan.h"
#include "dataserver/rebuild/taken_lists.h"
#include "dataserver/replication/repair/range_pull.h"
#include "env/future.h"
#include "env/mutex.h"
#include "protocol/common/timing.h"

namespace mendfs::rebuild {

using replication::Node;
using replication::RangePull;

namespace {

/// Later, another list of cuts costs less than to read the segments that the source has written since.
constexpr auto kCutsServeFor = std::chrono::minutes(1);

/// For people.
std::uint32_t number_of(Range range) { return static_cast<std::uint32_t>(range); }

}  // namespace

class Rebuild::Impl {
 public:
  Impl(Env& env, JobRunner& jobs, store::BlockStore& store, replication::Replica& replica)
      : forgetter(replica.node()),
        env_(env),
        store_(store),
        node_(replica.node()),
        events_(replica.events()),
        job_(jobs,
             {.name = "rebuild",
              .every = timing::kHeartbeatEvery,
              .is_started_by_owner = true,
              .woken_by = &node_.changed},
             [this] { return step(); }) {
    job_.start();
  }

  Task<Result<void>> handle_heartbeat(protocol::HeartbeatRequest request);
  void set_start_known() {
    if (!std::exchange(is_start_known_, true)) node_.changed.notify_all();
  }
  std::vector<protocol::RangeProgress> progress() const;

  Forgetter forgetter;

 private:
  /// One other holder of a range that is being made complete. A server that has returned has missed acknowledged
  /// writes, so its older blocks must not stand in for those that the source cannot read.
  struct Source {
    static constexpr auto kKeepOlder = RangePull::Unverifiable::KeepOlder;
    static constexpr auto kMarkLost = RangePull::Unverifiable::MarkLost;
    Source(Node& node, Range range, Slot source, Version above, const Lack& lack)
        : slot(source),
          is_primary(node.list(range)->primary() == source),
          list(node.list_number(range)),
          pull(node, range, source, above, lack.is_behind && !lack.is_returned ? kKeepOlder : kMarkLost) {
      pull.want_all_cuts();
    }
    SourceReport report() const {
      return {reached_end, pull.source_was_complete(), pull.source_is_rebuilding(), pull.source_is_damaged(),
              is_primary,  pull.source_has_hidden()};
    }
    bool waits_for_space() const { return lacks_room && pull.source_is_complete(); }
    Slot slot;
    bool is_primary;
    std::uint64_t list;  // under which it was begun
    RangePull pull;
    bool reached_end = false;
    bool lacks_room = false;  // here, at the last step
    std::string failure;      // of the last step
  };
  using Sources = std::map<Slot, std::unique_ptr<Source>>;
  /// Of one other dataserver. All ranges need the same, so one of them fetches while the others wait.
  struct Cuts {
    explicit Cuts(Loop& loop) : fetching(loop) {}
    Mutex fetching;
    RangePull::CutsHeard heard;
    Time serve_until{};
  };
  struct Transfer {
    Time since{};
    std::uint64_t listed = 0;
    std::uint64_t total = 0;
    std::uint64_t pulled = 0;
  };

  static std::string why_incomplete(Verdict verdict, const Sources& sources);
  Task<Result<Progress>> step();
  Task<void> keep_complete(Range range);
  Task<void> make_complete(Range range, Lack lack);
  Task<void> stream(Range range, Source* source);
  Task<Result<bool>> fetch_cuts(Source* source);
  Task<Verdict> stream_all(Range range, Lack lack, Version above, Sources* sources);
  Task<bool> settle(Range range, Lack lack);
  bool is_loss_accepted(Range range) const {
    return std::find(lost_now_.begin(), lost_now_.end(), range) != lost_now_.end();
  }
  Task<bool> finish(Range range, Lack lack, std::optional<std::uint64_t> lost_below, std::uint64_t highest_lost_below);
  void report_losses(const RangePull& pull);
  void report_emptied();

  Env& env_;
  store::BlockStore& store_;
  Node& node_;
  replication::DamageLog& events_;
  bool was_called_ = false;
  bool is_start_known_ = false;
  std::vector<Range> lost_now_;         // that nobody is complete for them is known and accepted
  std::set<Range> kept_;                // a coroutine sees to each
  std::map<Range, Transfer> progress_;  // of ranges being made complete
  std::map<Range, bool> unsaved_;       // complete, but not after a restart yet; and whether it was only behind
  std::map<Slot, Cuts> cuts_;
  std::map<Range, std::string> waits_;  // why a range makes no progress
  Scope scope_;
  Job job_;
};

Rebuild::Rebuild(Env& env, JobRunner& jobs, store::BlockStore& store, replication::Replica& replica)
    : impl_(std::make_unique<Impl>(env, jobs, store, replica)) {}
Rebuild::~Rebuild() = default;

Task<Result<void>> Rebuild::handle_heartbeat(protocol::HeartbeatRequest request) {
  return impl_->handle_heartbeat(std::move(request));
}
void Rebuild::set_start_known() { impl_->set_start_known(); }
void Rebuild::forget(const std::vector<Range>& ranges) { impl_->forgetter.forget(ranges); }
std::vector<protocol::RangeProgress> Rebuild::progress() const { return impl_->progress(); }

Task<Result<void>> Rebuild::Impl::handle_heartbeat(protocol::HeartbeatRequest request) {
  lost_now_ = request.lost_now;
  store::Superblock& superblock = store_.superblock();
  if (!superblock.adopted && request.confirmed_term > 0) report_emptied();
  const HeartbeatNews news = news_of(superblock, request);
  const bool is_behind =
      !std::exchange(was_called_, true) && is_rolled_back(superblock, request, store_.recovery().end);
  // An old copy gives out positions in its log a second time. A mount must not take them for those that were synced.
  if (is_behind || superblock.term_granted < request.confirmed_term)
    superblock.boot = {env_.random.next(), env_.random.next()};
  if (!news.any() && !is_behind) co_return Result<void>();
  if (is_behind) {
    env_.log.warn("this store has less than it had synced: the rest is fetched from the other replicas");
    for (store::RangeState& range : superblock.ranges) {
      range.behind = range.complete;
      range.lost_below = std::max(range.lost_below, superblock.above_terms_of(range));
    }
  }
  if (news.is_outdated) {
    rare_branch<"rebuild: a store is out of date">();
    env_.log.warn("this store is out of date: all of it is compared with the other replicas term={} confirmed_term={}",
                  superblock.term_granted, request.confirmed_term);
    for (store::RangeState& range : superblock.ranges) {
      range.complete = false;
      // A power cut may have taken this store's last writes from all other stores, so those writes must not appear now.
      // The leader chooses another primary, which replaces them.
      range.returned = true;
      range.since = std::max(range.since, superblock.above_terms_of(range));
    }
    // It takes no forwards until it has a new term. Only that tells the right store that it has missed some.
    superblock.term_confirmed = 0;
  }
  // Of a range that is lost, whatever is left is better than nothing.
  for (const Range range : news.accepted) {
    store::RangeState& state = *superblock.range_state(range);
    state.returned = false;
    state.complete = false;
  }
  if (news.complete_at_birth) {
    superblock.complete_at_birth = true;
    for (store::RangeState& range : superblock.ranges) {
      const HolderList* const list = superblock.lists.find(range.range);
      if (list != nullptr && nobody_came_later(*list)) range.complete = true;
    }
  }
  for (const protocol::LostRange& lost : news.lost) {
    env_.log.error("declared lost: unknown blocks of inodes up to {} read as lost range={}", lost.inode_high,
                   number_of(lost.range));
    std::erase_if(superblock.lost, [&](const protocol::LostRange& known) { return known.range == lost.range; });
    superblock.lost.push_back(lost);
  }
  Result<void> saved = co_await store_.save_superblock();
  if (!saved) node_.stop_if_store_failed(saved.error());
  node_.changed.notify_all();
  co_return saved;
}

void Rebuild::Impl::report_emptied() {
  env_.log.warn("this dataserver had a store before, and begins empty: its blocks are fetched from the other copies");
  replication::DamageEvent event;
  event.found = env_.loop.wall_now();
  event.finder.how = "rebuild";
  event.what = "emptied";
  events_.add(std::move(event));
}

std::vector<protocol::RangeProgress> Rebuild::Impl::progress() const {
  std::vector<protocol::RangeProgress> all;
  if (!store_.superblock().adopted) return all;
  for (Range range : node_.ranges()) {
    protocol::RangeProgress told;
    told.range = range;
    told.list = node_.list(range)->number;
    const Completeness completeness = node_.completeness(range);
    told.complete = completeness == Completeness::Complete;
    told.returned = node_.has_returned(range);
    told.behind = completeness == Completeness::Behind && !told.returned;
    told.no_source = node_.has_no_source(range);
    // On this word the metaserver takes the range from another holder.
    if (const auto unsaved = unsaved_.find(range); unsaved != unsaved_.end() && told.complete) {
      told.complete = false;
      told.behind = unsaved->second;
    }
    auto found = progress_.find(range);
    if (found != progress_.end() && !told.complete) {
      const Transfer& now = found->second;
      told.blocks_left = now.total > now.listed ? now.total - now.listed : 0;
      const auto elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(env_.loop.now() - now.since);
      told.blocks_per_second = blocks_per_second(now.listed, elapsed.count());
    }
    all.push_back(told);
  }
  return all;
}

/// Ranges come and go with the lists of holders.
Task<Result<Progress>> Rebuild::Impl::step() {
  Progress progress;
  if (!node_.joined()) {
    progress.pause = timing::kSourceLookEvery;
    co_return progress;
  }
  for (const Range range : node_.ranges())
    if (kept_.insert(range).second) scope_.spawn(keep_complete(range));
  for (const auto& wait : waits_) progress.wait_for(wait.second);
  co_return progress;
}

std::string Rebuild::Impl::why_incomplete(Verdict verdict, const Sources& sources) {
  if (verdict == Verdict::NoSource) return "no dataserver has a complete copy of some blocks";
  for (const auto& [slot, source] : sources) {
    if (source->lacks_room) return "the disk is full";
    if (!source->failure.empty()) return fmt::format("cannot fetch from dataserver {}: {}", slot, source->failure);
  }
  return "the other replicas are not ready";
}

Task<void> Rebuild::Impl::keep_complete(Range range) {
  while (node_.holds(range)) {
    const std::optional<Lack> lack = lack_of(store_.superblock(), range);
    const bool needs_cuts = lack && (!lack->is_behind || lack->is_returned);
    if (lack && (is_start_known_ || !needs_cuts)) {
      co_await make_complete(range, *lack);
      node_.set_waits_for_space(range, false);
    } else {
      progress_.erase(range);
      if (lack) waits_[range] = "the metaserver has not heard of this start yet";
      Future<Unit> change = node_.changed.next();
      (void)co_await change;
    }
    waits_.erase(range);
  }
  progress_.erase(range);
  kept_.erase(range);
}

/// Until the range is complete, or lacks something else than before.
Task<void> Rebuild::Impl::make_complete(Range range, Lack lack) {
  const Version above = lack.is_behind ? store_.watermark(range) : Version{};
  env_.log.info("making a replica complete range={} behind={} returned={} above={}.{}", number_of(range),
                lack.is_behind, lack.is_returned, above.term, above.count);
  progress_[range] = Transfer{env_.loop.now()};
  Sources sources;
  Verdict verdict = Verdict::GoOn;
  for (;;) {
    // What has been streamed stays whole: whatever is written later comes here, too.
    if (verdict != Verdict::Complete) verdict = co_await stream_all(range, lack, above, &sources);
    // Lists of holders may have changed meanwhile, or a heartbeat have said that this store is out of date.
    if (lack_of(store_.superblock(), range) != lack) co_return;
    bool is_settled = false;
    if (verdict == Verdict::Complete) is_settled = co_await settle(range, lack);
    if (is_settled) {
      std::optional<std::uint64_t> lost_below;
      std::uint64_t highest_lost_below = 0;
      for (const auto& [slot, source] : sources) {
        report_losses(source->pull);
        highest_lost_below = std::max(highest_lost_below, source->pull.lost_below());
        if (!source->reached_end || !source->pull.source_was_complete()) continue;
        // What one of them has is here now.
        lost_below = std::min(lost_below.value_or(UINT64_MAX), source->pull.lost_below());
        // Or the primary, when it starts the next time, sends all that has come.
        store_.set_committed(range, source->pull.watermark());
      }
      const bool finished = co_await finish(range, lack, lost_below, highest_lost_below);
      if (finished) co_return;
    }
    waits_[range] = why_incomplete(verdict, sources);
    node_.set_no_source(range, verdict == Verdict::NoSource);
    node_.set_waits_for_space(
        range, std::ranges::any_of(sources, [](const auto& one) { return one.second->waits_for_space(); }));
    co_await sleep_for(env_.loop, timing::kSourceLookEvery);
  }
}

/// What no source had a good copy of. The leader's verdict goes by these events, and nobody may read the file for
/// years.
void Rebuild::Impl::report_losses(const RangePull& pull) {
  for (const protocol::FetchPart& part : pull.without_copy()) {
    const Result<std::vector<store::Piece>> pieces = store_.find(part.inode, part.blocks);
    if (!pieces) return node_.stop_if_store_failed(pieces.error());
    for (const store::Piece& piece : *pieces) {
      if (piece.state != store::BlockState::Lost) continue;
      replication::DamageEvent event;
      event.found = env_.loop.wall_now();
      event.finder.how = "rebuild";
      event.inode = part.inode;
      event.first = piece.blocks.first;
      event.count = piece.blocks.count;
      event.what = "missing";
      events_.add(std::move(event));
    }
  }
}

/// From each of the other holders, as far as it can be reached now.
Task<Verdict> Rebuild::Impl::stream_all(Range range, Lack lack, Version above, Sources* sources) {
  const std::vector<Slot> holders = node_.other_holders(range);
  // Before another primary began, a source may have got what it had not when it was asked.
  std::erase_if(*sources, [&](const auto& source) { return source.second->list != node_.list_number(range); });
  Verdict verdict = judge(lack, {}, is_loss_accepted(range));  // if there are no others
  for (const Slot slot : holders) {
    // The lists may have changed while another one was streamed.
    if (!node_.holds(range)) co_return Verdict::GoOn;
    std::unique_ptr<Source>& source = (*sources)[slot];
    // One that was not complete at its end is streamed again: it may have become so.
    if (!source || (source->reached_end && !source->pull.source_was_complete()))
      source = std::make_unique<Source>(node_, range, slot, above, lack);
    co_await stream(range, source.get());
    std::vector<SourceReport> reports;
    for (const Slot other : holders) {
      const auto asked = sources->find(other);
      reports.push_back(asked == sources->end() ? SourceReport{} : asked->second->report());
    }
    verdict = judge(lack, reports, is_loss_accepted(range));
    if (verdict == Verdict::Complete && lack.is_behind) break;
  }
  co_return verdict;
}

/// Until the source's end, or until it cannot be gone on with now.
Task<void> Rebuild::Impl::stream(Range range, Source* source) {
  while (!source->reached_end) {
    Task<Result<bool>> next = source->pull.is_at_cuts() ? fetch_cuts(source) : source->pull.step();
    Result<bool> at_end = co_await std::move(next);
    source->lacks_room = at_end.code() == ErrorCode::NoSpace;
    source->failure = at_end ? "" : at_end.error().message;
    if (!at_end) co_return;
    // An incomplete source is streamed again and again, which is no progress.
    if (source->pull.source_is_complete()) waits_.erase(range);
    source->reached_end = *at_end;
    Transfer& progress = progress_[range];
    progress.listed = source->pull.blocks_listed();
    progress.total = source->pull.blocks_total();
    progress.pulled = source->pull.blocks_pulled();
    co_await store_.clients().make_way(store::BackgroundWork::Rebuild);
  }
}

/// As a step of the pull, and never its last.
Task<Result<bool>> Rebuild::Impl::fetch_cuts(Source* source) {
  Cuts& cuts = cuts_.try_emplace(source->slot, env_.loop).first->second;
  const Mutex::Lock lock = co_await cuts.fetching.lock();
  if (env_.loop.now() < cuts.serve_until && cuts.heard.generation == node_.channel(source->slot).peer().generation) {
    source->pull.skip_cuts(cuts.heard);
    co_return false;
  }
  while (source->pull.is_at_cuts()) MENDFS_CO_TRY_VOID(co_await source->pull.step());
  cuts.heard = source->pull.cuts_heard();
  cuts.serve_until = env_.loop.now() + kCutsServeFor;
  co_return false;
}

/// False: not now.
Task<bool> Rebuild::Impl::settle(Range range, Lack lack) {
  if (!lack.is_returned) co_return true;
  const Result<void> replaced = co_await replace_doubtful_runs(node_, range);
  if (!replaced) {
    node_.stop_if_store_failed(replaced.error());
    env_.log.debug("a range is not complete yet range={} reason=\"{}\"", number_of(range), replaced.error().message);
  }
  co_return replaced.ok() && lack_of(store_.superblock(), range) == lack;
}

/// `lost_below`: of the complete holders from which the range was fetched, if there was one. `highest_lost_below`: of
/// all sources. False when the disk failed, or a heartbeat has just said that this store is out of date.
Task<bool> Rebuild::Impl::finish(Range range, Lack lack, std::optional<std::uint64_t> lost_below,
                                 std::uint64_t highest_lost_below) {
  Result<store::Position> synced = co_await store_.sync();
  if (!synced) {
    node_.stop_if_store_failed(synced.error());
    co_return false;
  }
  if (lack_of(store_.superblock(), range) != lack) co_return false;
  store::Superblock& superblock = store_.superblock();
  store::RangeState& state = *superblock.range_state(range);
  if (!lost_below) {
    rare_branch<"rebuild: no server had all of a range">();
    env_.log.warn("no server had all of a placement group: bytes without an fsync may be lost range={}",
                  number_of(range));
    // A store that was rolled back has forgotten its last terms.
    lost_below = std::max(state.lost_below, highest_lost_below);
    // Of what was written while this store was no holder, or another one was in its place, it knows nothing.
    if (!lack.is_behind || lack.is_returned) lost_below = std::max({*lost_below, superblock.term_granted, state.since});
  }
  state.lost_below = *lost_below;
  state.returned = false;
  node_.set_no_source(range, false);
  unsaved_[range] = lack.is_behind && !lack.is_returned;
  Result<void> saved = co_await node_.set_completeness(range, Completeness::Complete);
  unsaved_.erase(range);
  if (!saved) co_return false;
  env_.log.info("a replica is complete range={} blocks_pulled={}", number_of(range), progress_[range].pulled);
  co_return true;
}

}  // namespace mendfs::rebuild

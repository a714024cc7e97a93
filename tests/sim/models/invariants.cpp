#include "tests/sim/models/invariants.h"

#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "block/placement.h"

namespace mendfs::sim {

using protocol::DirectWriteReply;
using protocol::DirectWriteRequest;
using protocol::HolderPosition;
using protocol::WriteReply;
using protocol::WriteRequest;

namespace {

std::string text(const Version& version) { return fmt::format("{}.{}", version.term, version.count); }
std::string text(Range range) { return fmt::format("range {}", static_cast<std::uint32_t>(range)); }

}  // namespace

void Invariants::fail(const char* sentence, const std::string& values) {
  if (violation_.empty()) violation_ = fmt::format("{} But: {}", sentence, values);
}

// After each step of a dataserver.

void Invariants::see(const ServerView& now) {
  const auto [found, is_new] = servers_.try_emplace(now.slot);
  Server& server = found->second;
  check_fence(now);
  // All else depends only on what this server has, and most steps change nothing of it.
  if (!is_new && server.view == now) return;
  const ServerView before = std::exchange(server.view, now);
  if (!is_new && (before.boot != now.boot || before.generation != now.generation)) {
    forget_unsynced(before, now);
    server.unsynced.clear();
    server.answered_cuts.clear();
    if (before.generation != now.generation) {
      server.shaken.clear();
      server.replaced[before.generation] = before.durable;
    }
  }
  newest_fence_ = std::max(newest_fence_, now.fence);
  check_term(now);
  check_versions(now, before);
  check_refusals(server);
  check_watermarks(server, before);
  check_completeness(server, before);
}

/// By the newest lists that anybody knows: a server that was taken off one may not have heard of it yet.
bool Invariants::has_all(Slot slot, const RangeView& held) const {
  const HolderList* list = lists_.find(held.range);
  const Holder* holder = list == nullptr ? nullptr : list->find(slot);
  return held.is_complete && (list == nullptr || (holder != nullptr && held.since >= holder->since));
}

void Invariants::check_term(const ServerView& now) {
  if (now.term == 0) return;
  known_terms_.insert(now.term);
  const std::pair<Uuid, Generation> owner{now.term_for, now.generation};
  const auto [known, is_new] = terms_.try_emplace({now.slot, now.term}, owner);
  if (known->second != owner)
    fail(invariant::kTermOfOneStart, fmt::format("two starts of data{} have term {}", now.slot, now.term));
}

void Invariants::check_versions(const ServerView& now, const ServerView& before) {
  if (now.ranges == before.ranges) return;
  for (const RangeView& held : now.ranges) known_terms_.insert(held.list);
  for (const RangeView& held : now.ranges)
    if (!held.newest.is_zero() && !known_terms_.contains(held.newest.term))
      fail(invariant::kTermIsConfirmed,
           fmt::format("data{} has version {} of {}", now.slot, text(held.newest), text(held.range)));
}

void Invariants::check_refusals(const Server& server) {
  for (const RangeView& held : server.view.ranges) {
    const auto shaken = server.shaken.find(held.range);
    if (shaken != server.shaken.end() && held.refused_below < shaken->second)
      fail(invariant::kLowerTermsRefused,
           fmt::format("data{} has shaken hands in term {} of {}, and refuses only those below {}", server.view.slot,
                       shaken->second, text(held.range), held.refused_below));
  }
}

void Invariants::check_fence(const ServerView& now) {
  const std::uint64_t needed = enforced_ > forgotten_ ? enforced_ : std::min(enforced_, kept_);
  if (now.takes_writes && now.fence < needed)
    fail(invariant::kFencedWritesNothing,
         fmt::format("fence {} is enforced, data{} takes writes and knows {}", needed, now.slot, now.fence));
}

void Invariants::check_watermarks(Server& server, const ServerView& before) {
  const ServerView& now = server.view;
  const bool is_same_store = before.boot == now.boot && before.ranges.size() == now.ranges.size();
  for (std::size_t i = 0; is_same_store && i < now.ranges.size(); ++i) {
    const RangeView& was = before.ranges[i];
    if (was.range != now.ranges[i].range) break;  // a range has come or gone
    // What is at or below the watermark already is a copy that was repaired or moved.
    if (now.ranges[i].newest > std::max(was.newest, was.watermark))
      server.unsynced.push_back({was.range, now.ranges[i].newest, before.position});
  }
  std::erase_if(server.unsynced, [&](const Unsynced& run) { return run.after < now.durable; });
  for (const Unsynced& run : server.unsynced)
    for (const RangeView& held : now.ranges)
      if (held.range == run.range && held.watermark >= run.version)
        fail(invariant::kWatermarkIsDurable,
             fmt::format("the watermark of {} on data{} is {}, and version {} is not synced", text(run.range), now.slot,
                         text(held.watermark), text(run.version)));
}

/// A store that has become complete, or was opened so, is compared with all that was acknowledged.
void Invariants::check_completeness(Server& server, const ServerView& before) {
  const ServerView& now = server.view;
  if (before.life == now.life && before.ranges == now.ranges) return;
  for (const RangeView& held : now.ranges) {
    const auto was = std::find_if(before.ranges.begin(), before.ranges.end(),
                                  [&](const RangeView& range) { return range.range == held.range; });
    const bool was_complete = before.life == now.life && was != before.ranges.end() && was->is_complete;
    if (was_complete || !has_all(now.slot, held)) continue;
    for (auto& [key, share] : shares_) {
      if (key.first != held.range) continue;
      // The others may have left the list before anybody knew of the power cut.
      std::erase_if(share.blocks, [&](const auto& block) {
        return block.second.lost_power.contains(now.slot) && !is_with_a_holder(held.range, block.second);
      });
      if (share.blocks.empty()) continue;
      const Striping step = share.layout.striping();
      const BlockIndex first = share.blocks.begin()->first;
      const BlockIndex last = share.blocks.rbegin()->first;
      check_copy(now.slot, key.first, key.second,
                 {first, step, static_cast<std::uint32_t>(step.count_between(first, last + 1))});
      for (auto& [block, committed] : share.blocks) {
        committed.holders.try_emplace(now.slot, now.position);
        committed.catching_up.erase(now.slot);
        committed.lost_power.erase(now.slot);
      }
    }
  }
}

/// A replica that left the list and comes in again must catch up, and is no source until it has.
void Invariants::see(const HolderList& list) {
  all_lists_[list.range].insert_or_assign(list.number, list);
  const HolderList* const known = lists_.find(list.range);
  for (const Holder& holder : list.holders) {
    if (known == nullptr || holder.since <= known->number) continue;
    for (auto& [key, share] : shares_)
      if (key.first == list.range)
        for (auto& [block, committed] : share.blocks) committed.catching_up.insert(holder.slot);
  }
  lists_.update(list);
}

/// One that was taken off the list counts no more. One that is listed again and still catches up is left out only if
/// a power cut took an unsynced copy of the write. specification/faults.md: "All replicas of a block lose power before
/// one of them has caught up."
bool Invariants::is_with_a_holder(Range range, const Committed& committed) const {
  const HolderList* list = lists_.find(range);
  const auto counts = [&](const auto& holder) {
    if (!committed.lost_power.empty() && committed.catching_up.contains(holder.first)) return false;
    return list == nullptr || list->has(holder.first);
  };
  return std::any_of(committed.holders.begin(), committed.holders.end(), counts);
}

/// Only what some holder still has can be asked for.
void Invariants::forget_unsynced(const ServerView& before, const ServerView& now) {
  const bool is_emptied = before.generation != now.generation;
  for (auto& [key, share] : shares_) {
    for (auto block = share.blocks.begin(); block != share.blocks.end();) {
      auto& holders = block->second.holders;
      const auto holder = holders.find(now.slot);
      if (holder != holders.end() && (is_emptied || holder->second > before.durable)) {
        holders.erase(holder);
        if (!is_emptied) block->second.lost_power.insert(now.slot);
      }
      block = is_with_a_holder(key.first, block->second) ? std::next(block) : share.blocks.erase(block);
    }
  }
}

// What dataservers send and answer.

void Invariants::see(const protocol::ForwardRequest& request) {
  // Of a hole whose record is damaged, nobody knows the writer.
  for (const RunSummary& run : request.runs)
    if (run.header.kind == RunKind::Data || (run.header.kind != RunKind::Lost && run.header.writer != WriteId()))
      check_given(request.range, run.header.version, {run.header.writer, run.header.cut});
}

void Invariants::check_given(Range range, Version version, const Given& given) {
  const auto [known, is_new] = given_.try_emplace({range, version}, given);
  if (known->second.writer != given.writer)
    fail(invariant::kVersionOfOneWrite,
         fmt::format("version {} of {} is that of write {} of session {} and write {} of "
                     "session {}",
                     text(version), text(range), known->second.writer.sequence, to_string(known->second.writer.session),
                     given.writer.sequence, to_string(given.writer.session)));
}

void Invariants::see(const Answered& answered, const WriteRequest& request, const WriteReply& reply) {
  // What is sent again may have been taken before the cut.
  if (!request.retry) check_cuts(answered, request.file);
  std::map<Slot, HolderPosition> holders;
  for (const HolderPosition& holder : reply.holders) {
    const bool was_true = holder.slot != answered.by && was_synced_in_replaced_store(holder);
    if (request.durable && !was_true) check_synced(holder);
    holders.emplace(holder.slot, holder);
  }
  commit(request.file, request.parts, reply.version, holders);
  // The answer to a retry names later positions, which the writer need not have heard of.
  if (request.durable || request.retry || request.parts.empty()) return;
  const protocol::FileRef& file = request.file;
  // Only a merge writes to a sealed layer. The lowest one has the number of its file, whose fsync is not for that.
  if (file.cuts.is_sealed()) return;
  taken_[file.owner != 0 ? file.owner : file.inode].push_back(
      {answered.asked, file.inode, range_of(request.parts.front().blocks.first, file.layout), file.lists,
       reply.holders});
}

/// specification/placement.md: "If at least `--write-min` other replicas remain, writes continue without a replica." A
/// replica that is back must catch up.
bool Invariants::has_left(Slot slot, const Taken& taken, const HolderTable& known) const {
  const auto shows_it = [&](const HolderList* list) {
    return list != nullptr && list->number > taken.lists && (!list->has(slot) || list->find(slot)->since > taken.lists);
  };
  return shows_it(lists_.find(taken.range)) || shows_it(known.find(taken.range));
}

void Invariants::see_fsync(InodeNumber inode, Time since, const HolderTable& lists) {
  const auto writes = taken_.extract(inode);
  if (writes.empty()) return;
  for (const Taken& taken : writes.mapped()) {
    if (taken.asked < since || lists_.find(taken.range) == nullptr) continue;
    for (const HolderPosition& holder : taken.holders) {
      const ServerView& view = servers_[holder.slot].view;
      if (view.boot != holder.boot || view.generation != holder.generation || view.durable >= holder.position) continue;
      if (is_deleted(taken.number, {0, 1, 1}) || has_left(holder.slot, taken, lists)) continue;
      fail(invariant::kFsyncIsOnAllHolders, fmt::format("data{} took a write of file {} at {}, and has synced up to {}",
                                                        holder.slot, inode, holder.position, view.durable));
    }
  }
}

/// A direct write is acknowledged when every holder has answered that it took it.
void Invariants::see(const Answered& answered, const DirectWriteRequest& request, const DirectWriteReply& reply) {
  if (reply.stored.empty()) return;
  check_cuts(answered, request.file);
  if (!request.is_first) check_synced(reply.position);
  for (const protocol::DirectPart& part : request.ranges) {
    const auto is_part = [&](const protocol::StoredPart& stored) { return stored.range == part.range; };
    if (std::none_of(reply.stored.begin(), reply.stored.end(), is_part)) continue;
    check_given(part.range, part.promise.version, {request.id, request.file.cuts.number()});
    std::map<Slot, HolderPosition>& holders = direct_[{request.id, part.range}];
    holders.emplace(answered.by, reply.position);
    const bool is_acknowledged = all_lists_.empty() ? holders.size() == request.file.layout.copy_count
                                                    : have_all_taken(part.range, part.promise.version.term, holders);
    if (is_acknowledged) commit(request.file, part.parts, part.promise.version, holders);
  }
}

/// The holders that the range had when the version was promised.
bool Invariants::have_all_taken(Range range, std::uint64_t term, const std::map<Slot, HolderPosition>& holders) const {
  const auto lists = all_lists_.find(range);
  if (lists == all_lists_.end()) return false;
  const auto after = lists->second.upper_bound(term);
  if (after == lists->second.begin()) return false;
  const std::vector<Holder>& wanted = std::prev(after)->second.holders;
  return std::all_of(wanted.begin(), wanted.end(), [&](const Holder& holder) { return holders.contains(holder.slot); });
}

void Invariants::commit(const protocol::FileRef& file, const std::vector<protocol::WritePart>& parts, Version version,
                        const std::map<Slot, HolderPosition>& holders) {
  Committed committed{file.cuts.number(), version, {}, {}, {}};
  for (const auto& [slot, holder] : holders) {
    // Who has restarted since may have lost it.
    const auto server = servers_.find(slot);
    if (server != servers_.end() && server->second.view.boot == holder.boot)
      committed.holders.emplace(slot, holder.position);
  }
  for (const protocol::WritePart& part : parts) {
    const Range range = range_of(part.blocks.first, file.layout);
    Share& share = shares_[{range, file.inode}];
    share.layout = file.layout;
    for (std::uint32_t i = 0; i < part.blocks.count; ++i) {
      Committed& known = share.blocks[part.blocks.at(i)];
      if (std::tie(known.cut, known.version) <= std::tie(committed.cut, committed.version)) known = committed;
    }
    for (const auto& [slot, server] : servers_)
      for (const RangeView& held : server.view.ranges)
        if (held.range == range && has_all(slot, held)) check_copy(slot, range, file.inode, part.blocks);
  }
}

void Invariants::check_copy(Slot slot, Range range, InodeNumber inode, const BlockRun& blocks) {
  const std::optional<Held> held = look_(slot, inode, blocks);
  if (!held || held->cuts.deleted) return;
  const Share& share = shares_.at({range, inode});
  for (const store::Piece& piece : held->pieces) {
    const auto end = share.blocks.upper_bound(piece.blocks.last());
    for (auto block = share.blocks.lower_bound(piece.blocks.first); block != end; ++block) {
      const Committed& committed = block->second;
      const bool is_cut_off =
          held->cuts.cuts.limit_for(committed.cut) <= block->first * std::uint64_t{share.layout.block_size};
      if (is_cut_off || std::tie(piece.cut, piece.version) >= std::tie(committed.cut, committed.version)) continue;
      if (is_deleted(inode, blocks)) return;
      if (violation_.empty()) range_that_lacks_write_ = range;
      fail(invariant::kOnEveryHolder,
           fmt::format("block {} of file {} was acknowledged in version {} (cut {}), data{} has {} (cut {})",
                       block->first, inode, text(committed.version), committed.cut, slot, text(piece.version),
                       piece.cut));
    }
  }
}

/// A server that was away hears last that a file is deleted. By then nobody can ask for its blocks.
bool Invariants::is_deleted(InodeNumber inode, const BlockRun& blocks) const {
  return std::any_of(servers_.begin(), servers_.end(), [&](const auto& server) {
    const std::optional<Held> held = look_(server.first, inode, blocks);
    return held && held->cuts.deleted;
  });
}

/// A primary passes on what another holder has answered. That store may have been replaced since.
/// specification/faults.md: "Its disk is wiped or replaced [...] The dataserver notices that, and rebuilds all its
/// replicas from the others."
bool Invariants::was_synced_in_replaced_store(const HolderPosition& holder) const {
  const auto server = servers_.find(holder.slot);
  if (server == servers_.end()) return false;
  const auto replaced = server->second.replaced.find(holder.generation);
  return replaced != server->second.replaced.end() && holder.position <= replaced->second;
}

void Invariants::check_synced(const HolderPosition& holder) {
  const auto server = servers_.find(holder.slot);
  if (server == servers_.end() || server->second.view.boot != holder.boot) return;
  if (holder.position > server->second.view.durable)
    fail(invariant::kSyncedIsDurable, fmt::format("position {} was named, data{} has synced up to {}", holder.position,
                                                  holder.slot, server->second.view.durable));
}

void Invariants::check_cuts(const Answered& answered, const protocol::FileRef& file) {
  auto& [number, since] = servers_[answered.by].answered_cuts[file.inode];
  if (file.cuts.number() < number && since < answered.asked)
    fail(invariant::kCutsOnlyRise, fmt::format("data{} knew cut {} of file {} and took a request that knows {}",
                                               answered.by, number, file.inode, file.cuts.number()));
  if (file.cuts.number() > number) {
    number = file.cuts.number();
    since = answered.at;
  }
}

void Invariants::see(const Answered& answered, const protocol::ReadRequest& request, const protocol::ReadReply& reply,
                     ByteView data) {
  check_cuts(answered, request.file);
  const std::uint64_t block_size = request.file.layout.block_size;
  for (const protocol::ReadRun& run : reply.runs) {
    const bool has_data =
        run.state == protocol::BlockState::Data && request.parts.at(run.part).mode == protocol::ReadMode::Data;
    if (!has_data) continue;
    const ByteView bytes = data.first(run.blocks.count * block_size);
    data = data.subspan(bytes.size());
    const auto given = given_.find({range_of(run.blocks.first, request.file.layout), run.version});
    if (given == given_.end()) continue;
    const std::uint64_t limit = request.file.cuts_of(run.layer).limit_for(given->second.cut);
    for (std::uint32_t i = 0; i < run.blocks.count; ++i) {
      const std::uint64_t begin = run.blocks.at(i) * block_size;
      if (limit >= begin + block_size) continue;
      const ByteView dead = bytes.subspan(i * block_size, block_size).subspan(limit > begin ? limit - begin : 0);
      if (std::any_of(dead.begin(), dead.end(), [](std::byte byte) { return byte != std::byte{0}; }))
        fail(invariant::kCutBytesAreDead,
             fmt::format("data{} served bytes of file {} beyond {} that were written under cut {}", answered.by,
                         request.file.inode, limit, given->second.cut));
    }
  }
}

void Invariants::see(const Answered& answered, const protocol::HandshakeRequest& request,
                     const protocol::HandshakeReply& reply) {
  Server& server = servers_[answered.by];
  if (reply.generation != server.view.generation) return;
  std::uint64_t& term = server.shaken[request.range];
  term = std::max(term, request.term);
  check_refusals(server);
}

}  // namespace mendfs::sim

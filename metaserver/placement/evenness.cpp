#include "metaserver/placement/evenness.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "metaserver/placement/ring_design.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kSampleEvery = std::chrono::seconds(1);
/// Writes to a disk that is so full will soon be refused. It need not have lasted as long, and no range is spared.
constexpr double kPressedShare = 7.0 / 8;
constexpr auto kPressedAfter = std::chrono::seconds(2);
/// A disk that is so full may give a range to a host that has a copy of it already. No move fills a disk further.
constexpr double kSheddingShare = 15.0 / 16;
/// Shares of two disks that differ by less are even.
constexpr double kDifferenceMin = 0.1;
/// Afterwards the receiver has at most this part of the share that the giver had: so nothing is moved back.
constexpr double kPartAfterMax = 15.0 / 16;
/// A smaller part of what a dataserver holds is not worth a move.
constexpr double kPartMovedMin = 1.0 / 128;

/// Not on the move already, and waiting for no repair or drain.
bool is_free_to_move(const RingLook& look, const HolderList& list) {
  const auto is_leaving = [&](const Holder& holder) { return look.ring.leaving.contains(holder.slot); };
  return list.holders.size() == list.copy_count && look.is_whole(list) &&
         std::ranges::none_of(list.holders, is_leaving);
}

}  // namespace

/// One look at all lists.
class Evenness::Round {
 public:
  Round(const Evenness& evenness, RingLook& look) : evenness_(evenness), look_(look), held_(look.ring.slots.size()) {
    for (const auto& [range, list] : look.ring.lists->lists()) {
      for (const Holder& holder : list.holders) ++servers_of_rings_[ring_index(range)][holder.slot];
      if (!is_free_to_move(look, list)) continue;
      for (const Holder& holder : list.holders) held_[holder.slot].push_back(&list);
    }
  }

  void spread() {
    for (const auto& [range, list] : look_.ring.lists->lists()) {
      if (!is_free_to_move(look_, list)) continue;
      const Crowding present = look_.topology.crowding(list.slots());
      if (present <= kind_of(list).tolerated) continue;
      for (const Holder& holder : list.holders) {
        const std::optional<Slot> other = look_.choose(list, holder.slot, RingLook::Purpose::Spread);
        if (!other || look_.topology.crowding(exchanged(list, holder.slot, *other)) >= present) continue;
        begin_move(list, *other);
        break;
      }
    }
  }

  /// Each dataserver gives one range at most, the fullest first.
  void level() {
    const std::optional<Swing> lasting = swing_within(evenness_.options_.move_after);
    const std::optional<Swing> recent = swing_within(std::min<Duration>(kPressedAfter, evenness_.options_.move_after));
    std::vector<Slot> givers = look_.disks.members();
    std::ranges::stable_sort(givers, std::greater(), [this](Slot slot) { return look_.disks.share(slot); });
    for (const Slot giver : givers) {
      const bool is_pressed = look_.disks.share(giver) >= kPressedShare;
      if (const std::optional<Swing>& swing = is_pressed ? recent : lasting) relieve(giver, *swing, is_pressed);
    }
  }

  std::vector<SetHolders::Change> changes;

 private:
  /// What is the same for all lists of a setting.
  struct Kind {
    Crowding tolerated;
    std::optional<Columns> promised;
  };
  /// By slot, how much less and how much more its ranges have had lately.
  struct Swing {
    std::vector<double> less;
    std::vector<double> more;
  };

  const Kind& kind_of(const HolderList& list) {
    const auto [kind, is_new] = kinds_.try_emplace({list.copy_count, list.write_min});
    if (!is_new) return kind->second;
    const Redundancy setting{.copy_count = list.copy_count, .write_min = list.write_min};
    return kind->second = {tolerated_crowding(look_.topology, look_.disks, setting),
                           promised_ring(look_.topology, look_.disks, list.copy_count)};
  }

  /// Nothing: this leader has not watched for so long.
  std::optional<Swing> swing_within(Duration duration) const {
    const std::deque<Sample>& samples = evenness_.samples_;
    if (samples.empty() || samples.front().time > look_.now - duration) return std::nullopt;
    Swing swing{std::vector<double>(held_.size()), std::vector<double>(held_.size())};
    for (const auto& [range, list] : look_.ring.lists->lists()) {
      const double bytes = look_.disks.bytes(range);
      double least = bytes;
      double most = bytes;
      for (auto sample = samples.rbegin(); sample != samples.rend(); ++sample) {
        const auto found = sample->bytes.find(range);
        const double then = found == sample->bytes.end() ? 0 : found->second;
        least = std::min(least, then);
        most = std::max(most, then);
        if (sample->time <= look_.now - duration) break;
      }
      for (const Holder& holder : list.holders) {
        swing.less[holder.slot] += bytes - least;
        swing.more[holder.slot] += most - bytes;
      }
    }
    return swing;
  }

  void relieve(Slot giver, const Swing& swing, bool is_pressed) {
    const DiskUse& disks = look_.disks;
    const double share = (disks.used(giver) - swing.less[giver]) / disks.size(giver);
    std::optional<std::tuple<bool, int, double, Range, Slot>> best;
    for (const Slot taker : disks.members()) {
      const double own = (disks.used(taker) + swing.more[taker]) / disks.size(taker);
      const bool is_much = (share - own) * disks.size(taker) >= static_cast<double>(evenness_.options_.move_bytes_min);
      if (share - own < kDifferenceMin && !(is_much && evenness_.newcomers_.contains(taker))) continue;
      if (!look_.is_well(taker) || look_.is_busy(taker)) continue;
      for (const HolderList* const list : held_[giver]) {
        const double after = own + disks.bytes(list->range) / disks.size(taker);
        if (after > share * kPartAfterMax || !may_move(*list, giver, taker, is_pressed)) continue;
        const std::tuple rank(comes_closer(*list, giver, taker), widening(list->range, giver, taker), own, list->range,
                              taker);
        if (!best || rank < *best) best = rank;
      }
    }
    if (best) begin_move(*look_.ring.lists->find(std::get<Range>(*best)), std::get<Slot>(*best));
  }

  /// The more dataservers a ring has, the more files each of them stops when it is down. Less is better.
  int widening(Range range, Slot giver, Slot taker) {
    const std::map<Slot, int>& servers = servers_of_rings_[ring_index(range)];
    if (servers.size() < kRingWidthMax || look_.disks.members().size() <= kRingWidthMax) return 0;
    // Of a ring that it has not yet, a server takes one that is still narrow.
    const int width = static_cast<int>(servers.size() - kRingWidthMax);
    return (servers.contains(taker) ? 0 : 2 + width) - (servers.at(giver) == 1 ? 2 : 0);
  }

  bool may_move(const HolderList& list, Slot giver, Slot taker, bool is_pressed) {
    const DiskUse& disks = look_.disks;
    if (list.has(taker) || moving_.contains(list.range) || !look_.fits(taker, list.range, RingLook::Purpose::Spread))
      return false;
    if (disks.bytes(list.range) <= disks.used(giver) * kPartMovedMin) return false;
    const std::optional<Columns>& promised = kind_of(list).promised;
    if (!is_pressed && promised && is_as_promised(*promised, *look_.ring.lists, list)) return false;
    const std::vector<Slot> after = exchanged(list, giver, taker);
    if (!look_.topology.keeps_hosts(list, after)) return false;
    return !comes_closer(list, giver, taker) ||
           (disks.share(giver) > kSheddingShare && look_.topology.crowding(after) <= kind_of(list).tolerated &&
            look_.may_shed(list, giver, after));
  }

  /// Whether more copies would share a rack, a host or a disk after the move.
  bool comes_closer(const HolderList& list, Slot giver, Slot taker) const {
    const auto closeness = [this](const std::vector<Slot>& slots) {
      return std::pair(look_.topology.crowding(slots), look_.disks.count_disk_pairs(slots));
    };
    return closeness(exchanged(list, giver, taker)) > closeness(list.slots());
  }

  void begin_move(const HolderList& list, Slot taker) {
    MENDFS_ASSERT(!list.has(taker) && !moving_.contains(list.range));
    moving_.insert(list.range);
    ++servers_of_rings_[ring_index(list.range)][taker];
    HolderList next = list;
    next.holders.push_back({.slot = taker, .since = 0});
    look_.give(taker, list.range);
    look_.expect_leaver(next);
    changes.push_back({.range = list.range, .seen = list.number, .holders = next.slots()});
  }

  const Evenness& evenness_;
  RingLook& look_;
  std::vector<std::vector<const HolderList*>> held_;  // by slot; without those that are on the move already
  std::map<std::uint32_t, std::map<Slot, int>> servers_of_rings_;  // and how many ranges of it each holds
  std::map<std::pair<std::uint32_t, std::uint32_t>, Kind> kinds_;
  std::set<Range> moving_;
};

void Evenness::note(const RingLook& look) {
  for (Slot slot = 0; slot < look.ring.slots.size(); ++slot) {
    const bool has_joined = slot >= known_count_ && look.ring.slots[slot].born_generation.is_zero();
    if (has_joined || look.server(slot).held == 0) newcomers_.insert(slot);
  }
  known_count_ = static_cast<Slot>(look.ring.slots.size());
  if (!samples_.empty() && look.now < samples_.back().time + kSampleEvery) return;
  samples_.push_back({look.now, look.disks.range_bytes()});
  while (samples_.size() > 1 && samples_[1].time <= look.now - options_.move_after) samples_.pop_front();
}

std::vector<SetHolders::Change> Evenness::next(RingLook& look) {
  const auto is_pressed = [&](Slot slot) { return look.disks.share(slot) >= kPressedShare; };
  const bool is_urgent = was_busy_ || std::ranges::any_of(look.disks.members(), is_pressed);
  if (look.now < looked_at_ + (is_urgent ? Duration(kSampleEvery) : options_.move_after)) return {};
  looked_at_ = look.now;
  Round round(*this, look);
  round.spread();
  round.level();
  const bool has_watched = !samples_.empty() && samples_.front().time <= look.now - options_.move_after;
  const auto is_filled = [&](Slot slot) { return look.server(slot).fillings > 0; };
  was_busy_ = !has_watched || std::ranges::any_of(look.disks.members(), is_filled);
  // A difference that has not lasted yet may still be one.
  const auto has_its_part = [&](Slot slot) {
    const auto is_fuller = [&](Slot other) { return look.disks.share(other) > 2 * look.disks.share(slot); };
    return look.is_well(slot) && std::ranges::none_of(look.disks.members(), is_fuller);
  };
  if (!was_busy_) std::erase_if(newcomers_, has_its_part);
  return std::move(round.changes);
}

}  // namespace mendfs::metaserver

#include "metaserver/recovery/newest_layers.h"

#include <algorithm>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/rare.h"

namespace mendfs::metaserver {

namespace {

/// A stack has the layers of a file, the top first.
using Stack = std::vector<Layer>;

Stack stack_of(const protocol::FileRef& file) {
  Stack stack{{file.inode, file.cuts, kEndless}};
  stack.insert(stack.end(), file.below.begin(), file.below.end());
  return stack;
}

bool is_asked_for(InodeNumber number, const KnownRecords& known, std::set<InodeNumber>& missing) {
  if (known.contains(number)) return true;
  missing.insert(number);
  return false;
}

/// Returns, for each layer, the place of the one that has its bytes by now. A merge goes down or up, and joins
/// neighbours.
std::vector<std::size_t> merged_into(const Stack& stack, const KnownRecords& known) {
  std::unordered_map<InodeNumber, std::size_t> places;
  for (std::size_t i = 0; i < stack.size(); ++i) places[stack[i].number] = i;
  std::vector<std::size_t> into(stack.size(), SIZE_MAX);
  for (std::size_t first = 0; first < stack.size(); ++first) {
    std::vector<std::size_t> way;
    std::size_t at = first;
    while (into[at] == SIZE_MAX) {
      way.push_back(at);
      into[at] = at;
      const auto next = places.find(known.at(stack[at].number).moved_to.number);
      if (next != places.end()) at = next->second;
    }
    const std::size_t end = into[at];
    for (const std::size_t passed : way) into[passed] = end;
  }
  // So the layers between two that became one are a part of it, also if the records of that went with lost disks.
  // Otherwise a layer would lie on itself.
  std::vector<std::size_t> last(stack.size());
  for (std::size_t i = 0; i < stack.size(); ++i) last[into[i]] = i;
  for (std::size_t i = 1; i < stack.size(); ++i)
    if (last[into[i - 1]] >= i) into[i] = into[i - 1];
  return into;
}

/// Returns the last cut that is no seal.
std::optional<Cut> last_truncate(const CutList& list) {
  const std::vector<Cut>& cuts = list.cuts();
  const auto last = std::find_if(cuts.rbegin(), cuts.rend(), [](const Cut& cut) { return cut.size != kEndless; });
  return last == cuts.rend() ? std::nullopt : std::optional(*last);
}

/// Returns true if a merge of the layers of `old` has made this cut since. A merge cuts at the limit of a layer, and a
/// truncate to that very size has a record of its own.
bool is_cut_of_merge(const Cut& cut, const protocol::Attributes& old) {
  return std::ranges::contains(old.below, cut.size, &Layer::limit);
}

/// A restore that finds a sealed top gives its cuts to the new one, which is not cut by them. If `old` knows that
/// layer's cut, it is no later truncate, whatever its number. Nor is the cut of a merge.
bool is_handed_down(const Cut& cut, const protocol::Attributes& old, const protocol::FileRef& now) {
  for (const Layer& layer : now.below) {
    if (layer.limit <= cut.size) break;
    const auto before = std::ranges::find(old.below, layer.number, &Layer::number);
    if (before != old.below.end() && (before->cuts.number() >= cut.number || is_cut_of_merge(cut, old)) &&
        std::ranges::contains(layer.cuts.cuts(), cut))
      return true;
  }
  return false;
}

/// A file has had the size of its last truncate, and has only grown since. `before` has the layers from which `now` was
/// found.
std::uint64_t least_size_of(const protocol::Attributes& old, const Stack& before, const protocol::FileRef& now,
                            const KnownRecords& known) {
  std::uint64_t size = old.size;
  CutList own = before.front().cuts;
  own.merge(known.at(before.front().number).cuts);
  if (const std::optional<Cut> cut = last_truncate(own); cut && !is_handed_down(*cut, old, now)) {
    if (cut->number > old.cuts.number()) size = cut->size;
    // A migration repeats the last cut, with the size that the file had at that time.
    if (cut->number == old.cuts.number() && now.inode != old.data()) size = std::max(size, cut->size);
  }
  const auto top = std::ranges::find(before, now.inode, &Layer::number);
  const std::optional<Cut> merged = last_truncate(now.cuts);
  if (top != before.begin() && merged && merged->number > top->cuts.number()) {
    rare_branch<"restore: a top was merged down after the checkpoint">();
    // A merge cuts at a limit. Once the file has the number as its top, each cut is at its size.
    const bool is_limit = std::ranges::contains(before, merged->size, &Layer::limit) ||
                          std::ranges::contains(old.below, merged->size, &Layer::limit);
    size = now.cuts.is_sealed() && is_limit ? std::max(size, merged->size) : merged->size;
  }
  // A layer with a new cut and no seal has become the top again, although nobody has recorded that yet.
  if (now.inode == old.data() && !now.below.empty() && !old.below.empty()) {
    const Layer& next = now.below.front();
    if (next.number == old.below.front().number && !next.cuts.is_sealed() &&
        next.cuts.number() > std::max(now.cuts.number(), old.below.front().cuts.number()))
      size = next.cuts.cuts().back().size;
  }
  // A clone has the size of its limit.
  if (now.inode != old.data() && !now.below.empty() && now.below.front().limit != kEndless)
    size = std::max(size, now.below.front().limit);
  return size;
}

/// Returns what has become of the layers that the file had at one moment.
std::optional<NewestLayers> follow_layers(const protocol::Attributes& old, const protocol::FileRef& start,
                                          const KnownRecords& known, std::set<InodeNumber>& missing) {
  Layout layout = start.layout;
  Stack before = stack_of(start);
  std::vector<std::size_t> into;
  for (std::set<InodeNumber> passed;;) {
    const auto lacking = [&](const Layer& layer) { return !is_asked_for(layer.number, known, missing); };
    if (std::ranges::count_if(before, lacking) > 0) return std::nullopt;
    into = merged_into(before, known);
    const DataPlace& copied_to = known.at(before[into.front()].number).moved_to;
    if (copied_to.number == 0 || !passed.insert(copied_to.number).second) break;
    rare_branch<"restore: a file was migrated after the checkpoint">();
    layout = copied_to.layout;
    before = {{copied_to.number, {}, kEndless}};
  }

  Stack now;
  std::uint64_t limit = kEndless;
  for (std::size_t i = 0; i < before.size() && limit > 0;) {
    const std::size_t place = into[i];
    const Layer& layer = before[place];
    const protocol::CutRecord& record = known.at(layer.number);
    if (record.deleted)
      return NewestLayers{.file = {layer.number, layout, {}}, .is_deleted = true, .has_broken_top = !now.empty()};
    now.push_back({layer.number, layer.cuts, limit});
    now.back().cuts.merge(record.cuts);
    // Each cut since has lowered the limit of the next layer, and so have the limits of those that were merged.
    limit = record.cuts.limit_for(layer.cuts.number());
    while (++i < before.size()) {
      limit = std::min(limit, before[i].limit);
      if (into[i] != place) break;
    }
  }
  NewestLayers found{{now.front().number, layout, now.front().cuts, 0, {now.begin() + 1, now.end()}}};
  found.least_size = least_size_of(old, before, found.file, known);
  return found;
}

}  // namespace

bool was_given(const std::set<InodeNumber>& last_given, InodeNumber number) {
  const auto last = last_given.lower_bound(number);
  return last != last_given.end() && *last >> kEpochShift == number >> kEpochShift;
}

void add_known(KnownRecords& known, const protocol::CutRecord& record) {
  protocol::CutRecord& all = known[record.inode];
  all.inode = record.inode;
  all.cuts.merge(record.cuts);
  all.deleted |= record.deleted;
  if (record.moved_to.number != 0) all.moved_to = record.moved_to;
  if (record.newest && (!all.newest || record.newest->inode > all.newest->inode)) all.newest = record.newest;
  all.truncate = std::max(all.truncate, record.truncate);
}

std::optional<NewestLayers> find_newest_layers(const protocol::Attributes& old, const KnownRecords& known,
                                               const std::set<InodeNumber>& last_given,
                                               std::set<InodeNumber>& missing) {
  const bool knows_inode = is_asked_for(old.inode, known, missing);
  if (!is_asked_for(old.data(), known, missing) || !knows_inode) return std::nullopt;
  // Dataservers keep what they heard when the top was new. For a top that the metadata knows, that is the older news.
  const std::optional<protocol::FileRef>& told = known.at(old.inode).newest;
  if (told && told->inode > old.data()) {
    // A merge gives a file a lower number back, so a higher one need not be newer.
    const protocol::CutRecord& top = known.at(old.data());
    if (top.deleted || top.cuts.number() > old.cuts.number() || !was_given(last_given, told->inode)) {
      std::optional<NewestLayers> found = follow_layers(old, *told, known, missing);
      if (!found) return found;
      // A wrong restore has laid that top on bytes that this metadata had moved or freed. The file's own are whole.
      if (found->has_broken_top && !top.deleted) {
        found = follow_layers(old, protocol::ref_of(old), known, missing);
        if (found) found->has_broken_top = true;
        return found;
      }
      // A top that has come back has cuts, unless a restore has ended between taking it and them.
      if (found->file.inode != old.data() || old.cuts.number() == 0) return found;
    }
  }
  // A restore has ended between taking the top and its cuts. Those that it was born with have not cut it.
  if (told && told->inode == old.data() && told->cuts.number() > old.cuts.number())
    return follow_layers(old, *told, known, missing);
  return follow_layers(old, protocol::ref_of(old), known, missing);
}

bool has_other_layers(const protocol::Attributes& old, const protocol::FileRef& now) {
  const auto is_same = [](const Layer& a, const Layer& b) {
    return a.number == b.number && a.limit == b.limit && a.cuts.number() == b.cuts.number();
  };
  return now.inode != old.data() || now.cuts.is_sealed() || !std::ranges::equal(old.below, now.below, is_same);
}

}  // namespace mendfs::metaserver

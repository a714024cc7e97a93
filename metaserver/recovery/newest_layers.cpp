#include "metaserver/recovery/newest_layers.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace mendfs::metaserver {

namespace {

/// `told`: the file's layers before its top was merged away. `top`: the one of them that is the first now.
std::uint64_t size_after_merge(const protocol::Attributes& old, const std::vector<Layer>& told, const Layer& top,
                               const KnownRecords& known) {
  CutList own = told.front().cuts;
  own.merge(known.at(told.front().number).cuts);
  const std::uint64_t kept = std::min(old.size, own.limit_for(old.cuts.number()));
  const std::vector<Cut>& cuts = top.cuts.cuts();
  const auto last = std::find_if(cuts.rbegin(), cuts.rend(), [](const Cut& cut) { return cut.size != kEndless; });
  if (last == cuts.rend() || last->number <= std::ranges::find(told, top.number, &Layer::number)->cuts.number())
    return kept;
  // A merge cuts at a limit. Once the file has the number as its top, each cut is at its size.
  const bool is_limit = std::ranges::count(told, last->size, &Layer::limit) > 0 ||
                        std::ranges::count(old.below, last->size, &Layer::limit) > 0;
  return top.cuts.is_sealed() && is_limit ? kept : last->size;
}

}  // namespace

void add_known(KnownRecords& known, const protocol::CutRecord& record) {
  protocol::CutRecord& all = known[record.inode];
  all.cuts.merge(record.cuts);
  all.deleted |= record.deleted;
  if (record.moved_to.number != 0) all.moved_to = record.moved_to;
  if (record.newest && (!all.newest || record.newest->inode > all.newest->inode)) all.newest = record.newest;
}

std::optional<NewestLayers> find_newest_layers(const protocol::Attributes& old, const KnownRecords& known,
                                               std::set<InodeNumber>& missing) {
  bool is_known = true;
  const auto require = [&](InodeNumber number) {
    if (known.contains(number)) return;
    missing.insert(number);
    is_known = false;
  };
  require(old.inode);
  protocol::FileRef start = protocol::ref_of(old);
  if (is_known) {
    const std::optional<protocol::FileRef>& told = known.at(old.inode).newest;
    if (told && told->inode >= start.inode) start = *told;
    if (start.inode == old.data()) start.cuts.merge(old.cuts);
  }
  Layout layout = start.layout;
  std::vector<Layer> before{{start.inode, start.cuts, kEndless}};
  before.insert(before.end(), start.below.begin(), start.below.end());
  for (const Layer& layer : before) require(layer.number);
  if (!is_known) return std::nullopt;

  std::vector<Layer> now;
  std::uint64_t limit = kEndless;
  for (std::size_t i = 0; i < before.size() && limit > 0;) {
    const protocol::CutRecord& record = known.at(before[i].number);
    const auto after = before.begin() + static_cast<std::ptrdiff_t>(i) + 1;
    const auto merged_into = std::ranges::find(after, before.end(), record.moved_to.number, &Layer::number);
    if (merged_into != before.end()) {
      i = static_cast<std::size_t>(merged_into - before.begin());
    } else if (record.moved_to.number != 0 && now.empty()) {
      // All its bytes were copied to one number.
      layout = record.moved_to.layout;
      before = {{record.moved_to.number, {}, kEndless}};
      i = 0;
      require(record.moved_to.number);
      if (!is_known) return std::nullopt;
    } else if (record.deleted) {
      return NewestLayers{{before[i].number, layout, {}}, true};
    } else {
      now.push_back({before[i].number, before[i].cuts, limit});
      now.back().cuts.merge(record.cuts);
      // Each cut since has lowered the limit of the next layer.
      limit = record.cuts.limit_for(before[i].cuts.number());
      if (++i < before.size()) limit = std::min(limit, before[i].limit);
    }
  }
  const Layer& top = now.front();
  NewestLayers found{{top.number, layout, top.cuts, 0, {now.begin() + 1, now.end()}}, false};
  if (top.number != before.front().number && top.number != old.data())
    found.merged_size = size_after_merge(old, before, top, known);
  return found;
}

}  // namespace mendfs::metaserver

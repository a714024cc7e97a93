#include "tests/sim/models/shared_model.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

namespace mendfs::sim {

SharedModel::SharedModel(std::string content, std::uint32_t block_size) : block_size_(block_size) {
  of_block_.resize((content.size() + block_size - 1) / block_size, {0});
  seen_.resize(of_block_.size());
  for (std::uint64_t begin = 0; begin < content.size(); begin += block_size)
    ends_.push_back({begin, std::min<std::uint64_t>(begin + block_size, content.size())});
  writes_.push_back({0, 0, std::move(content), 0, false, 0, 0, true});
}

void SharedModel::Order::add(Write earlier, Write later) {
  if (before_.size() <= later) before_.resize(later + 1);
  if (before_[later].size() <= earlier) before_[later].resize(earlier + 1);
  before_[later][earlier] = true;
}

SharedModel::Write SharedModel::begin(Mount mount, std::uint64_t offset, std::string bytes) {
  const Write write = writes_.size();
  for (std::uint64_t block = offset / block_size_; block * block_size_ < offset + bytes.size(); ++block) {
    of_block_[block].push_back(write);
    std::vector<std::uint64_t>& ends = ends_[block];
    for (const std::uint64_t place : {offset, offset + bytes.size()}) {
      const auto next = std::lower_bound(ends.begin(), ends.end(), place);
      if (next != ends.begin() && next != ends.end() && *next != place) ends.insert(next, place);
    }
  }
  writes_.push_back({mount, offset, std::move(bytes), now()});
  return write;
}

void SharedModel::settle(Write write) {
  Written& written = writes_[write];
  // What all copies had may be gone again when a flush asks for it: only an fsync would say so.
  const bool is_there = written.is_durable || !written.may_be_lost;
  if (is_there && written.settled == UINT64_MAX) written.settled = now();
}

void SharedModel::make_durable(Write write) {
  writes_[write].is_durable = true;
  settle(write);
}

void SharedModel::age(Moment moment) {
  for (Written& written : writes_)
    if (written.settled <= moment) written.is_durable = true;
}

void SharedModel::lose_power(const Hits& hits) {
  for (Written& written : writes_) {
    if (written.is_durable || !hits(written.offset, written.bytes.size())) continue;
    written.may_be_lost = true;
    written.settled = UINT64_MAX;
  }
}

bool SharedModel::may_have_lost() const { return std::ranges::any_of(writes_, &Written::may_be_lost); }

std::optional<std::string> SharedModel::check(std::string_view bytes, Moment since, Mount own) {
  if (bytes.size() != size()) return fmt::format("{} bytes of {}", bytes.size(), size());
  for (std::uint64_t begin = 0; begin < bytes.size(); begin += block_size_) {
    const std::uint64_t count = std::min<std::uint64_t>(block_size_, bytes.size() - begin);
    if (auto wrong = check_block(begin, bytes.substr(begin, count), since, own)) return wrong;
  }
  return std::nullopt;
}

std::vector<SharedModel::Stretch> SharedModel::stretches_of(std::uint64_t begin, std::string_view bytes) const {
  const std::vector<std::uint64_t>& ends = ends_[begin / block_size_];
  std::vector<Stretch> stretches;
  stretches.reserve(ends.size());
  for (std::size_t i = 0; i + 1 < ends.size(); ++i) stretches.push_back({ends[i], ends[i + 1]});
  for (const Write write : of_block_[begin / block_size_]) {
    const Written& written = writes_[write];
    const std::uint64_t offset = written.offset;
    const std::uint64_t end = written.end();
    const std::string_view own = written.bytes;
    auto stretch = stretches.begin() + (std::lower_bound(ends.begin(), ends.end(), offset) - ends.begin());
    for (; stretch != stretches.end() && stretch->to <= end; ++stretch) {
      if (own[stretch->from - offset] != bytes[stretch->from - begin]) continue;
      if (!bytes.substr(stretch->from - begin).starts_with(written.at(stretch->from, stretch->to))) continue;
      ++stretch->candidates;
      stretch->shown = write;
    }
  }
  return stretches;
}

std::optional<std::string> SharedModel::check_block(std::uint64_t begin, std::string_view bytes, Moment since,
                                                    Mount own) {
  const std::uint64_t block = begin / block_size_;
  std::vector<Stretch> shown;  // neighbours that show the same write are one
  std::vector<bool> is_shown(writes_.size());
  for (const Stretch& stretch : stretches_of(begin, bytes)) {
    if (stretch.candidates == 0)
      return fmt::format("block {}: bytes {} to {} that nobody wrote there", block, stretch.from, stretch.to);
    const bool is_own_news = writes_[stretch.shown].mount == own && writes_[stretch.shown].settled > since;
    if (stretch.candidates > 1 || is_own_news) continue;
    is_shown[stretch.shown] = true;
    if (!shown.empty() && shown.back().shown == stretch.shown && shown.back().to == stretch.from)
      shown.back().to = stretch.to;
    else
      shown.push_back(stretch);
  }
  std::vector<std::pair<Write, Write>> found;  // the earlier and the later one
  for (const Write earlier : of_block_[block]) {
    const Written& written = writes_[earlier];
    if (!is_shown[earlier] && written.settled > since) continue;
    for (const Stretch& stretch : shown)
      if (stretch.shown != earlier && stretch.from < written.end() && written.offset < stretch.to)
        found.emplace_back(earlier, stretch.shown);
  }
  return check_order(block, std::move(found), since);
}

std::optional<std::string> SharedModel::check_order(std::uint64_t block, std::vector<std::pair<Write, Write>> found,
                                                    Moment since) {
  const auto is_known = [&](const auto& pair) { return seen_[block].has(pair.first, pair.second); };
  if (std::all_of(found.begin(), found.end(), is_known)) return std::nullopt;
  // Of this reading only: the order of writes that are not acknowledged yet is open, and may change with a server's
  // fate.
  Order here;
  for (const auto& [earlier, later] : found) here.add(earlier, later);
  std::sort(found.begin(), found.end());
  std::map<Write, std::vector<bool>> after;
  for (const auto& [earlier, later] : found) {
    if (seen_[block].has(earlier, later)) continue;
    std::vector<bool>& follows = after[later];
    if (follows.empty()) follows = all_after(block, later, here, since);
    if (follows[earlier])
      return fmt::format("block {}: bytes of {}, though {} came after it", block, describe(later), describe(earlier));
    if (writes_[earlier].settled <= since && writes_[later].settled <= since) seen_[block].add(earlier, later);
  }
  return std::nullopt;
}

/// By what was seen, by what was acknowledged before the other one began, or by the order within one mount.
std::vector<bool> SharedModel::all_after(std::uint64_t block, Write first, const Order& here, Moment since) const {
  std::vector<bool> reached(writes_.size());
  std::vector<Write> next{first};
  while (!next.empty()) {
    const Write write = next.back();
    next.pop_back();
    const Written& written = writes_[write];
    for (const Write later : of_block_[block]) {
      if (reached[later]) continue;
      const Written& other = writes_[later];
      // Of two that do not overlap, the mount may send the later one first.
      const bool is_same_mount = written.mount == other.mount && written.taken < other.begun && written.overlaps(other);
      // Who began to read before both were acknowledged may have been answered while their order was open.
      const bool was_closed = written.settled <= since && other.settled <= since;
      const bool is_seen = (was_closed && seen_[block].has(write, later)) || here.has(write, later);
      reached[later] = written.settled < other.begun || is_same_mount || is_seen;
      if (reached[later]) next.push_back(later);
    }
  }
  return reached;
}

std::string SharedModel::describe(Write write) const {
  const Written& written = writes_[write];
  return fmt::format("write {} (mount {}, {}+{}, begun {}, taken {}, settled {}{})", write, written.mount,
                     written.offset, written.bytes.size(), written.begun, static_cast<std::int64_t>(written.taken),
                     static_cast<std::int64_t>(written.settled), written.is_durable ? ", durable" : "");
}

}  // namespace mendfs::sim

#include "tests/sim/raft/group/device_record.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"

namespace mendfs::sim {

void DeviceImage::apply(const raft::Store& store) {
  if (store.state) state = *store.state;
  if (store.install) {
    base = *store.install;
    entries.clear();
  }
  if (store.first == 0) return;
  MENDFS_ASSERT(store.first > base.last.index && store.first <= last() + 1);
  entries.resize(static_cast<std::size_t>(store.first - base.last.index - 1));
  entries.insert(entries.end(), store.entries.begin(), store.entries.end());
}

raft::EntryId DeviceImage::id_at(raft::Index index) const {
  if (index == base.last.index) return base.last;
  return {entries.at(static_cast<std::size_t>(index - base.last.index - 1)).term, index};
}

bool DeviceImage::has(raft::EntryId id) const {
  if (id.index <= base.last.index) return true;  // committed, or it would not be in a snapshot
  return id.index <= last() && id_at(id.index) == id;
}

raft::Configuration DeviceImage::configuration() const {
  for (std::size_t count = entries.size(); count > 0; --count)
    if (const raft::Entry& entry = entries[count - 1]; entry.kind == raft::EntryKind::Members)
      return {base.last.index + count, unpack<std::vector<raft::Member>>(entry.bytes).value()};
  return base.configuration;
}

void DeviceRecord::finish(std::uint64_t number) {
  for (; !under_way_.empty() && under_way_.front().number <= number; under_way_.pop_front())
    image_.apply(under_way_.front());
}

std::string DeviceRecord::start(DeviceImage found) {
  raft::Index kept = image_.last();
  for (const raft::Store& store : under_way_) {
    if (store.first != 0) kept = std::min(kept, store.first - 1);
    if (store.install) kept = std::min(kept, store.install->last.index);
  }
  const raft::HardState before = image_.state;
  const bool has_entries = found.has(image_.id_at(std::max(kept, image_.base.last.index)));
  *this = {};
  image_ = std::move(found);
  const raft::HardState& now = image_.state;
  if (now.term < before.term || (now.term == before.term && !before.vote.is_zero() && now.vote != before.vote))
    return fmt::format("a start does not find the term {} and its vote, which were stored", before.term);
  return has_entries ? "" : fmt::format("a start does not find entry {}, which was stored", kept);
}

std::vector<raft::Configuration> DeviceRecord::configurations() const {
  std::vector<raft::Configuration> all{image_.configuration()};
  DeviceImage later = image_;
  for (const raft::Store& store : under_way_) {
    later.apply(store);
    if (raft::Configuration next = later.configuration(); next != all.back()) all.push_back(std::move(next));
  }
  return all;
}

}  // namespace mendfs::sim

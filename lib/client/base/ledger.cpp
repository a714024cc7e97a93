#include "client/base/ledger.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstring>
#include <utility>

namespace mendfs::client {

namespace {

/// The words of a cell. Its size never changes, and is 0 behind the last one. Its version is 0 while it is free.
enum CellWord : std::size_t { kCellSize, kCellVersion, kCellKind, kCellKey, kCellByteCount, kCellBytes };

}  // namespace

Ledger::Ledger(std::span<std::uint64_t> memory) : memory_(memory) {
  for (; end_ < memory_.size() && memory_[end_ + kCellSize] != 0; end_ += memory_[end_ + kCellSize]) {
    const std::uint64_t version = memory_[end_ + kCellVersion];
    version_ = std::max(version_, version);
    version == 0 ? release(end_) : list(end_);
    if (version != 0) level_ = std::clamp(level_of_packed(bytes_at(end_)), level_, newest_level());
  }
}

/// The process may be killed anywhere, so the compiler must not move other stores across this one.
void Ledger::publish(Place word, std::uint64_t value) {
  std::atomic_signal_fence(std::memory_order_seq_cst);
  std::atomic_ref(memory_[word]).store(value, std::memory_order_relaxed);
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

void Ledger::put(NoteKind kind, std::uint64_t key, std::string_view bytes) {
  const std::size_t size = std::bit_ceil(kCellBytes + bytes.size() / sizeof(std::uint64_t) + 1);
  std::vector<Place>& free = free_[size];
  if (free.empty()) {
    if (size > memory_.size() - end_) return publish(kOverflowed, 1);
    publish(end_ + kCellSize, size);
    free.push_back(std::exchange(end_, end_ + size));
  }
  const Place place = free.back();
  free.pop_back();
  memory_[place + kCellKind] = static_cast<std::uint64_t>(kind);
  memory_[place + kCellKey] = key;
  memory_[place + kCellByteCount] = bytes.size();
  std::memcpy(&memory_[place + kCellBytes], bytes.data(), bytes.size());
  publish(place + kCellVersion, ++version_);
  list(place);
}

/// Of two cells with one key, the older one is released.
void Ledger::list(Place place) {
  const auto [known, is_new] = places_.at(memory_[place + kCellKind]).try_emplace(memory_[place + kCellKey], place);
  if (is_new) return;
  if (memory_[known->second + kCellVersion] < memory_[place + kCellVersion]) std::swap(known->second, place);
  release(place);
}

void Ledger::release(Place place) {
  publish(place + kCellVersion, 0);
  free_[memory_[place + kCellSize]].push_back(place);
}

void Ledger::erase(NoteKind kind, std::uint64_t key) {
  if (const auto known = places_[static_cast<std::size_t>(kind)].extract(key)) release(known.mapped());
}

std::string_view Ledger::bytes_at(Place place) const {
  return {reinterpret_cast<const char*>(&memory_[place + kCellBytes]), memory_[place + kCellByteCount]};
}

}  // namespace mendfs::client

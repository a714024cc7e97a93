#include "dataserver/store/tables/cut_table.h"

#include <algorithm>
#include <utility>

#include "dataserver/store/format/index_keys.h"
#include "protocol/common/fields.h"

namespace mendfs::store {

bool CutEntry::merge(const protocol::CutRecord& heard) {
  if (is_dead) return false;
  // A file gets its tops in the order of their numbers. One that it gets back is reached by `moved_to`.
  const bool has_newer_top = heard.newest && (!newest || heard.newest->inode > newest->inode);
  const bool is_newer = has_newer_top || heard.truncate > truncate;
  if (has_newer_top) newest = heard.newest;
  truncate = std::max(truncate, heard.truncate);
  if (!heard.deleted) return (!deleted && cuts.merge(heard.cuts)) || is_newer;
  const bool is_moved = heard.moved_to.number > moved_to.number;
  if (is_moved) moved_to = heard.moved_to;
  if (std::exchange(deleted, true)) return is_moved || is_newer;
  cuts = {};
  return true;
}

Result<const CutEntry*> CutTable::get(InodeNumber inode) {
  if (const auto found = cached_.find(inode); found != cached_.end()) {
    used_.splice(used_.begin(), used_, found->second.used);
    return &found->second.entry;
  }
  CutEntry entry;  // files never cut are remembered too
  MENDFS_TRY(entry.is_dead, dead_.contains(inode));
  entry.deleted = entry.is_dead;
  MENDFS_TRY(const bool is_new, is_young(inode));
  std::optional<std::string> value;
  if (!is_new && !entry.is_dead) {
    MENDFS_TRY(value, kv_.get(keys::numbered(keys::kCuts, inode)));
  }
  if (value) {
    Result<CutEntry> stored = unpack<CutEntry>(*value);
    if (!stored) return Error{ErrorCode::Corruption, "the index has an impossible truncation history"};
    entry = std::move(*stored);
  }
  return &remember(inode, std::move(entry));
}

Task<void> CutTable::load(InodeNumber inode) {
  if (cached_.contains(inode)) co_return;
  const Result<bool> is_new = is_young(inode);
  if (!is_new || *is_new) co_return;
  std::string key = keys::numbered(keys::kCuts, inode);
  std::string end = key + '\0';
  co_await kv_.load(std::move(key), std::move(end));
}

/// Whether it is younger than all files with an entry.
Result<bool> CutTable::is_young(InodeNumber inode) {
  if (!newest_) {
    MENDFS_TRY(const auto last, kv_.floor(keys::end_of(keys::kCuts), std::string(1, keys::kCuts)));
    newest_ = last ? keys::number_of<InodeNumber>(last->first).value_or(UINT64_MAX) : 0;
  }
  return inode > *newest_;
}

Result<void> CutTable::put(InodeNumber inode, CutEntry entry, Position log_end) {
  MENDFS_TRY(const CutEntry* const old, get(inode));
  const bool lost_bytes = old->deleted != entry.deleted || !(old->cuts == entry.cuts);
  KvBatch batch;
  batch.put(keys::numbered(keys::kCuts, inode), pack(entry));
  if (lost_bytes) batch.put(keys::numbered(keys::kTrim, inode), "");
  batch.put(std::string(keys::kEnd), pack(log_end));
  MENDFS_TRY_VOID(kv_.apply(batch));
  if (newest_) newest_ = std::max(*newest_, inode);
  if (lost_bytes) trim_from_ = std::min(trim_from_, inode);
  (void)remember(inode, std::move(entry));
  return {};
}

Result<void> CutTable::put_deleted(std::span<const InodeNumber> inodes, Position log_end) {
  CutEntry entry;
  entry.deleted = true;
  const std::string value = pack(entry);
  KvBatch batch;
  for (const InodeNumber inode : inodes) {
    batch.put(keys::numbered(keys::kCuts, inode), value);
    batch.put(keys::numbered(keys::kTrim, inode), "");
  }
  batch.put(std::string(keys::kEnd), pack(log_end));
  MENDFS_TRY_VOID(kv_.apply(batch));
  for (const InodeNumber inode : inodes) {
    if (newest_) newest_ = std::max(*newest_, inode);
    trim_from_ = std::min(trim_from_, inode);
    (void)remember(inode, entry);
  }
  return {};
}

Result<std::vector<InodeNumber>> CutTable::next_to_trim(InodeNumber from, std::size_t count_max) {
  std::vector<InodeNumber> next;
  // A search from the beginning would pass every entry that was removed lately, each time.
  const InodeNumber begin = std::max(from, trim_from_);
  MENDFS_TRY_VOID(kv_.scan(keys::numbered(keys::kTrim, begin), keys::end_of(keys::kTrim), [&](auto key, auto) {
    next.push_back(keys::number_of<InodeNumber>(key).value_or(0));
    return next.size() < count_max;
  }));
  if (from <= trim_from_) trim_from_ = next.empty() ? UINT64_MAX : next.front();
  return next;
}

Result<void> CutTable::trimmed(std::span<const InodeNumber> inodes) {
  if (inodes.empty()) return {};
  KvBatch batch;
  for (const InodeNumber inode : inodes) batch.remove(keys::numbered(keys::kTrim, inode));
  return kv_.apply(batch);
}

Result<void> CutTable::put_dead(DeadEntry entry, Position log_end) {
  MENDFS_TRY(const DeadEntry* const old, dead_.page_of(entry.numbers.first()));
  NumberPage news = entry.numbers;
  news.remove(old->numbers);
  MENDFS_TRY_VOID(dead_.put(std::move(entry), !news.empty(), log_end));
  for (const NumberPage::Span& span : news.spans()) {
    for (InodeNumber inode = news.first() + span.first; inode <= news.first() + span.last; ++inode) {
      const auto found = cached_.find(inode);
      if (found == cached_.end()) continue;
      used_.erase(found->second.used);
      cached_.erase(found);
    }
  }
  return {};
}

Result<CutTable::Entries> CutTable::stored(InodeNumber from, InodeNumber until) {
  Entries entries;
  bool is_sound = true;
  MENDFS_TRY_VOID(
      kv_.scan(keys::numbered(keys::kCuts, from), keys::numbered(keys::kCuts, until), [&](auto key, auto value) {
        const std::optional<InodeNumber> inode = keys::number_of<InodeNumber>(key);
        Result<CutEntry> entry = unpack<CutEntry>(value);
        is_sound = inode && entry;
        if (is_sound) entries.emplace_back(*inode, std::move(*entry));
        return is_sound;
      }));
  if (!is_sound) return Error{ErrorCode::Corruption, "the index has an impossible truncation history"};
  return entries;
}

Result<void> CutTable::sweep(const Entries& entries, std::span<const InodeNumber> with_runs) {
  KvBatch batch;
  for (const auto& [inode, entry] : entries) batch.remove(keys::numbered(keys::kCuts, inode));
  for (const InodeNumber inode : with_runs) {
    batch.put(keys::numbered(keys::kTrim, inode), "");
    trim_from_ = std::min(trim_from_, inode);
  }
  if (batch.empty()) return {};
  return kv_.apply(batch);
}

CutEntry& CutTable::remember(InodeNumber inode, CutEntry entry) {
  if (const auto found = cached_.find(inode); found != cached_.end()) {
    found->second.entry = std::move(entry);
    used_.splice(used_.begin(), used_, found->second.used);
    return found->second.entry;
  }
  if (cached_.size() >= cached_max_) {
    cached_.erase(used_.back());
    used_.pop_back();
  }
  used_.push_front(inode);
  return cached_.emplace(inode, Cached{std::move(entry), used_.begin()}).first->second.entry;
}

}  // namespace mendfs::store

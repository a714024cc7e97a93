#include "dataserver/store/tables/dead_numbers.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dataserver/store/format/index_keys.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

constexpr std::size_t kCachedPagesSizeMax = 16U << 20;

Error impossible_page() { return {ErrorCode::Corruption, "the index has an impossible page of dead numbers"}; }

Result<DeadEntry> parse_page(std::string_view key, std::string_view value) {
  Result<DeadEntry> entry = unpack<DeadEntry>(value);
  if (!entry || !entry->numbers.is_sound() || keys::number_of<InodeNumber>(key) != entry->numbers.first())
    return impossible_page();
  return entry;
}

}  // namespace

Result<void> DeadNumbers::load() {
  if (is_loaded_) return {};
  MENDFS_TRY(const std::optional<std::string> news, kv_.get(keys::kDeadNews));
  if (news) {
    const Result<Position> position = unpack<Position>(*news);
    MENDFS_TRY(const auto last, kv_.floor(keys::end_of(keys::kDead), std::string(1, keys::kDead)));
    if (!position || !last) return impossible_page();
    MENDFS_TRY(const DeadEntry entry, parse_page(last->first, last->second));
    end_ = entry.numbers.end();
    news_end_ = *position;
    MENDFS_TRY_VOID(kv_.scan(std::string(1, keys::kSweep), keys::end_of(keys::kSweep), [&](auto key, auto) {
      unswept_.insert(NumberPage::first_of(keys::number_of<InodeNumber>(key).value_or(0)));
      return true;
    }));
  }
  is_loaded_ = true;
  return {};
}

DeadEntry& DeadNumbers::remember(DeadEntry entry) {
  if (cached_size_ > kCachedPagesSizeMax) {
    cached_.clear();
    cached_size_ = 0;
  }
  cached_size_ += size_of_page(entry.numbers);
  const InodeNumber first = entry.numbers.first();
  return cached_[first] = std::move(entry);
}

Result<const DeadEntry*> DeadNumbers::page_of(InodeNumber number) {
  const InodeNumber first = NumberPage::first_of(number);
  if (const auto found = cached_.find(first); found != cached_.end()) return &found->second;
  const std::string key = keys::numbered(keys::kDead, first);
  MENDFS_TRY(const std::optional<std::string> value, kv_.get(key));
  if (!value) return &remember({NumberPage(first), 0});
  MENDFS_TRY(DeadEntry entry, parse_page(key, *value));
  return &remember(std::move(entry));
}

Result<bool> DeadNumbers::contains(InodeNumber number) {
  MENDFS_TRY_VOID(load());
  if (number >= end_) return false;
  MENDFS_TRY(const DeadEntry* const entry, page_of(number));
  return entry->numbers.contains(number);
}

Result<std::vector<NumberPage>> DeadNumbers::list(InodeNumber from) {
  std::vector<NumberPage> pages;
  std::size_t size = 0;
  bool is_sound = true;
  MENDFS_TRY_VOID(kv_.scan(keys::numbered(keys::kDead, from), keys::end_of(keys::kDead), [&](auto key, auto value) {
    Result<DeadEntry> entry = parse_page(key, value);
    is_sound = entry.ok();
    if (is_sound) size += size_of_page(pages.emplace_back(std::move(entry->numbers)));
    return is_sound && size < kListedPagesSizeMax;
  }));
  if (!is_sound) return impossible_page();
  return pages;
}

Result<void> DeadNumbers::put(DeadEntry entry, bool has_news, Position log_end) {
  MENDFS_TRY_VOID(load());
  const InodeNumber first = entry.numbers.first();
  KvBatch batch;
  batch.put(keys::numbered(keys::kDead, first), pack(entry));
  batch.put(std::string(keys::kEnd), pack(log_end));
  if (has_news) {
    batch.put(keys::numbered(keys::kSweep, first), "");
    batch.put(std::string(keys::kDeadNews), pack(log_end));
  }
  MENDFS_TRY_VOID(kv_.apply(batch));
  if (has_news) {
    unswept_.insert(first);
    news_end_ = log_end;
  }
  end_ = std::max(end_, entry.numbers.end());
  (void)remember(std::move(entry));
  return {};
}

Result<Position> DeadNumbers::news_end() {
  MENDFS_TRY_VOID(load());
  return news_end_;
}

Result<std::optional<InodeNumber>> DeadNumbers::next_to_sweep() {
  MENDFS_TRY_VOID(load());
  if (unswept_.empty()) return std::optional<InodeNumber>();
  return std::optional<InodeNumber>(*unswept_.begin());
}

Result<void> DeadNumbers::swept(const NumberPage& page) {
  MENDFS_TRY(const DeadEntry* const now, page_of(page.first()));
  if (now->numbers != page) return {};
  KvBatch batch;
  batch.remove(keys::numbered(keys::kSweep, page.first()));
  MENDFS_TRY_VOID(kv_.apply(batch));
  unswept_.erase(page.first());
  return {};
}

}  // namespace mendfs::store

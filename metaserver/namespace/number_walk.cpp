#include "metaserver/namespace/number_walk.h"

#include <algorithm>
#include <string>

#include "base/page_size.h"
#include "metaserver/namespace/commands/census.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kInodesInStep = 256;

InodeNumber first_in_epoch_of(InodeNumber number) { return (number >> kEpochShift << kEpochShift) + 1; }

}  // namespace

Result<CensusRecord> Namespace::census() { return load_census(state_); }

Result<std::int64_t> Namespace::numbers_given_up() {
  MENDFS_TRY(const CensusRecord record, census());
  MENDFS_TRY(const Counters counters, load_counters(state_));
  return static_cast<std::int64_t>(record.numbers_before + counters.inodes_made - counters.inode_count);
}

Result<std::set<InodeNumber>> Namespace::last_given() {
  MENDFS_TRY(const InodeNumber high, inode_high());
  std::set<InodeNumber> numbers{high};
  const std::string prefix(1, keys::kLastGivenTag);
  MENDFS_TRY_VOID(state_.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view) {
    numbers.insert(keys::big_endian_at(key, 1));
    return true;
  }));
  return numbers;
}

Result<std::unique_ptr<KvView>> Namespace::view() {
  MENDFS_TRY_VOID(commit());
  return state_.view();
}

NumberPage NumberSet::page_of(InodeNumber number) const {
  const auto found = pages_.find(NumberPage::first_of(number));
  return found == pages_.end() ? NumberPage(number) : found->second;
}

NumberPage Numbers::given_in_page_of(InodeNumber number) const {
  NumberPage given(number);
  // No page has numbers of two epochs.
  if (const auto last = last_given.lower_bound(given.first()); last != last_given.end())
    given.add(first_in_epoch_of(*last), *last);
  return given;
}

InodeNumber Numbers::next_given_page(InodeNumber first) const {
  const auto last = last_given.lower_bound(first);
  return last == last_given.end() ? end : NumberPage::first_of(std::max(first, first_in_epoch_of(*last)));
}

Result<NumberWalk> NumberWalk::begin(Namespace& names, std::unique_ptr<ColdView> view) {
  NumberWalk walk;
  walk.names_ = &names;
  Numbers& numbers = walk.numbers_;
  walk.view_ = std::move(view);
  MENDFS_TRY(numbers.given_up, names.numbers_given_up());
  MENDFS_TRY(numbers.inode_count, names.inode_count());
  MENDFS_TRY(const InodeNumber high, names.inode_high());
  MENDFS_TRY(const std::uint64_t epoch, names.epoch());
  numbers.end = std::max(high, epoch << kEpochShift) + 1;
  MENDFS_TRY(numbers.last_given, names.last_given());
  return walk;
}

Task<Result<void>> NumberWalk::step() {
  std::size_t count = 0;
  bool is_readable = true;
  const std::string end = keys::after_prefix(std::string(1, keys::kInodeTag));
  ColdView::Visit add = [&](std::string_view key, std::string_view value) {
    const Result<InodeRecord> record = unpack<InodeRecord>(value);
    is_readable = record.ok() && key == keys::inode(record->inode());
    if (!is_readable) return false;
    numbers_.inodes.add(record->inode());
    if (record->is_file()) numbers_.data.add(record->attributes.data());
    if (record->deleting) --numbers_.given_up;
    next_ = record->inode() + 1;
    return ++count < page_size(kInodesInStep);
  };
  const Result<void> read = co_await view_->scan(keys::inode(next_), end, std::move(add));
  if (!read.ok()) co_return names_->damaged(read.error().message);
  if (!is_readable) co_return names_->damaged("the metadata store holds an inode that cannot be read");
  if (count < page_size(kInodesInStep)) view_.reset();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver

// The last entries that a member has applied, in memory. The leader continues the rescue copies from here, so it reads
// no disk for them. All members keep one, since each may lead next. Pure.
#pragma once

#include <cstddef>
#include <deque>

#include "metaserver/log/log.h"
#include "metaserver/raft/types.h"

namespace mendfs::metaserver {

class LogTail {
 public:
  /// With more bytes than this, the oldest entries go.
  static constexpr std::size_t kSizeMax = 32u << 20;

  /// It has the entries after this one, up to last().
  LogIndex base() const { return base_; }
  LogIndex last() const { return base_ + entries_.size(); }
  const raft::Entry& at(LogIndex index) const { return entries_.at(index - base_ - 1); }
  /// The last entry that is worth waking a disk for.
  LogIndex last_change() const { return last_change_; }

  /// After a gap, it begins anew.
  void add(LogIndex index, raft::Entry entry, bool is_change) {
    if (index != last() + 1) {
      forget_through(last());
      base_ = index - 1;
    }
    size_ += size_of(entry);
    entries_.push_back(std::move(entry));
    if (is_change) last_change_ = index;
    while (size_ > kSizeMax) forget_through(base_ + 1);
  }
  void forget_through(LogIndex index) {
    for (; base_ < index && !entries_.empty(); ++base_, entries_.pop_front()) size_ -= size_of(entries_.front());
  }

 private:
  static std::size_t size_of(const raft::Entry& entry) { return sizeof(entry) + entry.bytes.size(); }

  LogIndex base_ = 0;
  LogIndex last_change_ = 0;
  std::deque<raft::Entry> entries_;
  std::size_t size_ = 0;
};

}  // namespace mendfs::metaserver

// When inodes were read, as far as the metaserver has not heard of it. Pure; one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "block/types.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class UntoldReads {
 public:
  using Times = std::unordered_map<InodeNumber, std::int64_t>;

  bool empty() const { return waiting_.empty(); }
  void add(InodeNumber inode, std::int64_t atime) { waiting_[inode] = atime; }
  void forget(InodeNumber inode) { waiting_.erase(inode); }
  void show_in(protocol::Attributes* attributes) const {
    for (const Times* times : {&waiting_, &on_their_way_}) {
      const auto found = times->find(attributes->inode);
      if (found != times->end()) attributes->atime = std::max(attributes->atime, found->second);
    }
  }

  /// Up to so many, which are on their way from now on. Requires: none were.
  std::vector<protocol::RecordReadsRequest::Read> take(std::size_t count_max) {
    std::vector<protocol::RecordReadsRequest::Read> reads;
    while (!waiting_.empty() && reads.size() < count_max) {
      const auto first = waiting_.begin();
      reads.push_back({first->first, first->second});
      on_their_way_.insert(*first);
      waiting_.erase(first);
    }
    return reads;
  }
  const Times& on_their_way() const { return on_their_way_; }
  void end_telling() { on_their_way_.clear(); }

 private:
  Times waiting_;
  Times on_their_way_;
};

}  // namespace mendfs::client

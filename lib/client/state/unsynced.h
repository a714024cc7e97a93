// Which bytes of a file may not survive a power cut yet: those that this mount has written, and of which some holder
// has not made its log durable. Syncer is its owner: nobody else changes it. Pure; loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "block/types.h"
#include "protocol/block/data.h"

namespace mendfs::client {

/// What was written to a range in one term of its primary has the same holders.
struct WrittenTerm {
  Range range{};
  std::uint64_t term = 0;
  bool operator==(const WrittenTerm&) const = default;
};

/// What was written in one term while none of its holders lost un-synced bytes.
struct UnsyncedPart {
  WrittenTerm written;
  std::vector<protocol::HolderPosition> holders;  // up to where it is in the log of each, by slot
  bool is_in_doubt = false;                       // a server has returned since, perhaps from a power cut

  template <class V>
  void fields(V& v) {
    v("range", written.range);
    v("term", written.term);
    v("holders", holders);
  }

  /// Both are in the same lives of the same logs.
  bool is_beside(const UnsyncedPart& other) const {
    const auto is_same = [](const protocol::HolderPosition& a, const protocol::HolderPosition& b) {
      return a.slot == b.slot && a.boot == b.boot && a.generation == b.generation;
    };
    return written == other.written &&
           std::equal(holders.begin(), holders.end(), other.holders.begin(), other.holders.end(), is_same);
  }
};

class Unsynced {
 public:
  bool empty() const { return parts_.empty(); }
  const std::vector<UnsyncedPart>& parts() const { return parts_; }
  /// Of this part, or of what was written beside it later.
  bool has(const UnsyncedPart& part) const { return find(part) != parts_.end(); }
  /// Rises whenever a sync has found bytes lost, and has removed them.
  std::uint64_t loss_count() const { return loss_count_; }

  // The rest is for the owner.
  void count_loss() { ++loss_count_; }
  void doubt() {
    for (UnsyncedPart& part : parts_) part.is_in_doubt = true;
  }
  void add(UnsyncedPart part) {
    std::ranges::sort(part.holders, {}, &protocol::HolderPosition::slot);
    const auto known = find(part);
    if (known == parts_.end()) {
      parts_.push_back(std::move(part));
      return;
    }
    for (std::size_t i = 0; i < part.holders.size(); ++i) {
      protocol::HolderPosition& end = known->holders[i];
      end.position = std::max(end.position, part.holders[i].position);
    }
  }
  /// It is durable, or lost. What was written beside it later stays.
  void remove(const UnsyncedPart& part) {
    const auto known = find(part);
    if (known == parts_.end()) return;
    for (std::size_t i = 0; i < part.holders.size(); ++i)
      if (known->holders[i].position > part.holders[i].position) return;
    parts_.erase(known);
  }

 private:
  std::vector<UnsyncedPart>::iterator find(const UnsyncedPart& part) {
    return std::find_if(parts_.begin(), parts_.end(), [&](const UnsyncedPart& known) { return known.is_beside(part); });
  }
  std::vector<UnsyncedPart>::const_iterator find(const UnsyncedPart& part) const {
    return std::find_if(parts_.begin(), parts_.end(), [&](const UnsyncedPart& known) { return known.is_beside(part); });
  }

  std::vector<UnsyncedPart> parts_;
  std::uint64_t loss_count_ = 0;
};

}  // namespace mendfs::client

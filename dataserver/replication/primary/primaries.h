// Primaries: what this server is the primary of: one Primary for each range whose list of holders begins with it.
//
// Whatever changes in a list, the range's Primary ends and the next one begins in a higher term, exactly as if the
// process had just started: it shakes hands with the other holders before it takes a write. So there is one path for
// all changes. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "dataserver/replication/primary/primary.h"

namespace mendfs::replication {

class Primaries {
 public:
  /// All outlive it.
  Primaries(Node& node, WriteWindow& window, Repairer& repairer, const Licence& licence)
      : node_(node), window_(window), repairer_(repairer), licence_(licence) {}

  /// The lists of these ranges are others than before. Requires: no coroutine of a Primary is on the stack.
  void follow_lists(const std::vector<Range>& changed);
  /// A term of this very start: all begin. Idempotent.
  void confirm_term(std::uint64_t term);

  /// Nullptr: another server's. Whoever waits for something that it does keeps it meanwhile.
  std::shared_ptr<Primary> find(Range range) const;
  /// Of the blocks that a request begins with. Unavailable: another server's.
  Result<std::shared_ptr<Primary>> find(const protocol::WriteRequest& request) const;

  /// Primary::settle() of those of this ring. Answers their ranges.
  Task<Result<std::vector<Range>>> settle(Layout layout, std::uint64_t lists);

  /// The confirmed one; 0: none yet.
  std::uint64_t term() const { return term_; }
  /// Nothing but the writes themselves is in their way.
  bool take_writes() const;
  /// Of all ranges.
  BlockedWrites blocked() const;

 private:
  void begin(Range range, Version last_given);

  Node& node_;
  WriteWindow& window_;
  Repairer& repairer_;
  const Licence& licence_;
  std::uint64_t term_ = 0;
  std::map<Range, std::shared_ptr<Primary>> primaries_;
};

}  // namespace mendfs::replication

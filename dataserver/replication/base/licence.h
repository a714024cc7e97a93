// Licence: whose writes this server may take now, and whose reads it may answer. Pure; one thread.
#pragma once

#include <algorithm>
#include <map>
#include <set>

#include "base/error.h"
#include "block/holders.h"
#include "block/types.h"
#include "env/loop.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

class Licence {
 public:
  /// Renewed by each call of the metaserver (docs/internals/protocol.md, "Terms and adoption").
  void grant_until(Time until) { until_ = until; }
  /// It is enough for all reads, and so for writes.
  bool is_fresh(Time now) const { return now + (timing::kWriteGrant - timing::kReadGrant) < until_; }
  /// The metaserver has confirmed the term of this start.
  void confirm_start() { is_start_confirmed_ = true; }
  /// Takes no write of this session any more. Idempotent.
  void fence(const SessionId& session) { fenced_.insert(session); }

  Result<void> check_granted(Time now) const {
    if (now < until_) return {};
    return Error{ErrorCode::Unavailable, "the metaserver has not been heard of: no writes are taken"};
  }
  /// Since this start. Until then its store may be an old copy, which takes itself for complete.
  Result<void> check_was_granted() const {
    if (until_ != Time::min()) return {};
    return Error{ErrorCode::Unavailable, "this dataserver does not know yet whether its store is out of date"};
  }
  /// Only by that term can the metaserver tell this store from a copy of it that was made before the start.
  Result<void> check_start_confirmed() const {
    if (is_start_confirmed_) return {};
    return Error{ErrorCode::Unavailable, "this dataserver has just started, and has no confirmed term yet"};
  }
  /// Who has just started may have been taken off any list since it was last called. So may any server, of ranges that
  /// are written on without a holder that is away, once the metaserver has not reached it for a while
  /// (docs/decisions/0025-lists-of-holders.md, rule 8).
  bool may_read(const HolderList& list, Time now) const {
    if (until_ == Time::min()) return false;
    return list.write_min >= list.copy_count || is_fresh(now);
  }
  Result<void> check_session(const SessionId& session) const {
    if (!fenced_.contains(session)) return {};
    return Error{ErrorCode::Refused, "the session has been fenced"};
  }

  /// Direct writes of this range's blocks count no more if their versions were promised before `version`.
  void withdraw_promises(Range range, Version version) {
    Version& last = withdrawn_[range];
    last = std::max(last, version);
  }
  bool is_withdrawn(Range range, Version promised) const {
    const auto found = withdrawn_.find(range);
    return found != withdrawn_.end() && promised <= found->second;
  }

 private:
  Time until_ = Time::min();
  bool is_start_confirmed_ = false;
  std::set<SessionId> fenced_;
  std::map<Range, Version> withdrawn_;
};

}  // namespace mendfs::replication

// Who must hear of a change before it is answered: the sessions that may have cached what it changes.
//
// Every answer makes its session a part of the audience of the inodes that it speaks of; for a directory that includes
// its names. A change is seen when each other session in the audience has said that it dropped what has changed, or
// when that session trusts its cache no more, because it has not asked for changes for timing::kCacheTrust.
//
// After a start of the metaserver, sessions from before may have cached anything. So may one of which too much would
// have to be remembered: it is given a new view (protocol::MetaReply), and drops everything when it hears of that.
// Pure; one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "block/types.h"
#include "env/loop.h"
#include "protocol/meta/session.h"

namespace mendfs::metaserver {

class Audience {
 public:
  /// Of one session: some 40 bytes each. A client caches fewer.
  static constexpr std::size_t kInodesMax = 500'000;
  explicit Audience(std::size_t inodes_max = kInodesMax) : inodes_max_(inodes_max) {}

  /// The session is from before this start.
  void expect(const SessionId& session, Time now);
  /// An answer as of that log entry tells the session about the inode.
  void tell(const SessionId& session, InodeNumber inode, std::uint64_t as_of);
  /// The sessions that must hear of a change by `origin`. In the order of log entries.
  std::vector<SessionId> change(std::uint64_t index, const SessionId& origin, std::vector<InodeNumber> inodes,
                                Time now);
  /// The session asks for changes. `is_of_this_start`: what it says was heard in this start of the metaserver.
  void hear(const SessionId& session, const protocol::ChangesRequest& question, bool is_of_this_start, Time now);
  /// The inode is no more.
  void forget(InodeNumber inode);
  /// The session has ended and caches nothing.
  void end(const SessionId& session) { members_.erase(session); }
  /// The session has lapsed: it asks no more, and may trust its cache until its time is over.
  void lapse(const SessionId& session) { lapsed_.push_back(session); }
  /// The session's process has died, and `heir` serves its kernel. A kernel knows of its own changes, so the heir does
  /// not wait for what that one has cached.
  void inherit(const SessionId& session, const SessionId& heir);

  /// Until when the answer to this change has to wait, unless something is heard before; nothing: it may go.
  std::optional<Time> waits_until(std::uint64_t index, Time now);
  /// The same for a change by `origin` from before this start, of which only these inodes are known.
  std::optional<Time> old_waits_until(const SessionId& origin, const std::vector<InodeNumber>& inodes, Time now) const;
  /// The same for an answer to `asking` that tells of these inodes as of log entry `as_of`: nobody may answer from what
  /// was before it afterwards. Its own kernel may, which could be waiting for this answer. Nobody knows which changes
  /// were under way before this start: so every answer waits for the other sessions from before.
  std::optional<Time> waits_until(const SessionId& asking, const std::vector<InodeNumber>& inodes, std::uint64_t as_of,
                                  Time now) const;
  /// Whether no other session may have cached anything of the inode.
  bool is_alone(const SessionId& session, InodeNumber inode, Time now) const;
  /// Whether the session may have cached anything of the inode.
  bool may_know(const SessionId& session, InodeNumber inode) const {
    const auto found = members_.find(session);
    return found != members_.end() && found->second.may_know(inode);
  }
  /// Kept until the session is told.
  void recall(const SessionId& session, const protocol::Recall& what) { member(session).recalls.insert(what); }
  bool has_recalls(const SessionId& session) { return !member(session).recalls.empty(); }
  std::vector<protocol::Recall> take_recalls(const SessionId& session) {
    const std::set<protocol::Recall> recalls = std::exchange(member(session).recalls, {});
    return {recalls.begin(), recalls.end()};
  }
  /// When the session last asked for changes. Nothing: not since it began.
  std::optional<Time> last_asked(const SessionId& session) const;
  std::uint64_t view_of(const SessionId& session) { return member(session).view; }

 private:
  struct Member {
    Time trusts_until{};
    std::optional<SessionId> heir;
    std::uint64_t heard = 0;  // of all changes up to this log entry
    std::uint64_t view = 0;
    bool may_know_all = false;
    bool is_to_hear_of_start = false;
    std::vector<InodeNumber> unfinished;                   // as it said last
    std::set<protocol::Recall> recalls;                    // it has not been told yet
    std::unordered_map<InodeNumber, std::uint64_t> known;  // and the last log entry as of which it was told
    bool may_know(InodeNumber inode) const { return may_know_all || known.contains(inode); }
  };
  struct Change {
    std::vector<InodeNumber> inodes;
    std::vector<SessionId> unheard;
  };
  Member& member(const SessionId& session);
  bool may_answer_from_before_start(const SessionId& asking, const std::vector<InodeNumber>& inodes, Time now) const;
  std::optional<Time> latest_trust(const Change& change, Time now) const;

  std::size_t inodes_max_;
  std::map<SessionId, Member> members_;
  std::vector<SessionId> lapsed_;            // that may still be members
  std::map<std::uint64_t, Change> changes_;  // not seen yet, by log entry
  std::uint64_t last_view_ = 0;
  Time old_trust_ends_{};  // of what was cached before this start
};

}  // namespace mendfs::metaserver

// What has changed lately, for the sessions whose caches must hear of it. Everybody hears of everything that others
// did; a session that is further behind than this memory reaches is told so. Who may have cached what has changed hears
// of it at once, and the change is answered after that (metaserver/commit/audience.h). Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <list>

#include "block/types.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "metaserver/commit/audience.h"
#include "protocol/meta/changed_names.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"

namespace mendfs::metaserver {

class ChangeFeed {
 public:
  explicit ChangeFeed(Loop& loop) : loop_(loop), heard_(loop), changed_(loop) {}

  /// The state is that at log entry `index`, in this start of the metaserver: what was before is not known here.
  void begin(std::uint64_t epoch, std::uint64_t index);
  /// Entry `index` was applied; `origin`, zero for none, has been told by its reply. In the order of indices.
  /// `is_shown`: until_seen() waits for those who may have cached what it touched.
  void add(std::uint64_t index, const SessionId& origin, const protocol::Touched& touched, bool is_shown);
  /// What others have changed after `question.since`. Waits for something, up to timing::kChangesWaitMax.
  Task<protocol::ChangesRequest::Answer> wait(protocol::ChangesRequest question);
  /// Returns when no session but `origin` can answer from what it cached before this entry, which is a change of these
  /// inodes, and perhaps of more.
  Task<void> until_seen(std::uint64_t index, SessionId origin, std::vector<InodeNumber> inodes);
  /// The same before `asking` is told of these inodes as of log entry `as_of`: who asks later, wherever that is, must
  /// not hear of an older state.
  Task<void> until_seen(SessionId asking, std::vector<InodeNumber> inodes, std::uint64_t as_of);
  Audience& audience() { return audience_; }
  /// Tells the session at once, or with its next question.
  void recall(const SessionId& session, const protocol::Recall& what);
  /// Ends with the next change, or then.
  Task<void> until_changed(Time limit);
  /// Whether other sessions may have changed the inode after `since`.
  bool is_changed_elsewhere(const SessionId& session, InodeNumber inode, std::uint64_t epoch,
                            std::uint64_t since) const;
  /// About a page of the names that have changed in a directory after `since`, each once. Without their modes.
  protocol::ChangedNamesRequest::Answer changed_names(InodeNumber directory, protocol::FeedPosition since) const;

 private:
  struct Change {
    std::uint64_t index = 0;
    SessionId origin;
    std::size_t cost = 0;
    std::vector<InodeNumber> inodes;
    std::vector<protocol::NameState> names;
  };
  /// Somebody who waits, and up to where nothing has happened that concerns them.
  struct Waiter {
    SessionId session;
    std::uint64_t seen = 0;
    Promise<Unit> wake;
    Promise<Unit> hurry;  // somebody waits until this session has heard
  };

  static std::vector<InodeNumber> inodes_of(const Change& change);
  std::deque<Change>::const_iterator after(std::uint64_t index) const;

  Loop& loop_;
  Audience audience_;
  Signal heard_;    // by a session that a change waited for
  Signal changed_;  // anything
  std::uint64_t epoch_ = 0;
  std::uint64_t begun_ = 0;  // the last entry before this start
  std::uint64_t base_ = 0;   // changes after this one are all here
  std::uint64_t last_ = 0;
  std::deque<Change> changes_;
  std::size_t cost_ = 0;
  std::list<Waiter> waiters_;
};

}  // namespace mendfs::metaserver

// Asks the metaserver: typed calls that are repeated until they are answered, and the session that they belong to.
//
// A change has a number and is sent under it however often it takes, so it happens once; it goes on when whoever asked
// for it stops waiting. While the metaserver is away calls wait. A session that lapsed is replaced by a new one, and
// what is still unanswered is asked again under that. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/logger.h"
#include "client/base/retry.h"
#include "client/base/wait_log.h"
#include "client/session/leader_calls.h"
#include "client/session/metaserver_clock.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/random.h"
#include "env/task.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "protocol/meta/xattr.h"

namespace mendfs::client {

/// A log entry: its number, 0 for none, and the metaserver's start that answered with it. A restore may take the end
/// of the log, and then other entries get the numbers.
struct Change {
  std::uint64_t epoch = 0;
  std::uint64_t index = 0;
  auto operator<=>(const Change&) const = default;
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("index", index);
  }
};

template <class Request>
struct Answered {
  typename Request::Reply reply;
  /// The log entry it made.
  Change change;
  std::uint64_t as_of = 0;    // the last log entry that the reply knows of
  bool is_alone = false;      // protocol::MetaReply
  protocol::Touched touched;  // by this change; nothing if the answer is a repeated one
  std::vector<protocol::Room> rooms = {};
};

class MetaClient {
 public:
  /// What the filesystem is asked and told. All are set before mount().
  struct Hooks {
    std::function<bool(InodeNumber)> is_open;
    /// The metaserver has restarted, or another one leads. After a restore, changes that were answered may be gone.
    std::function<void()> on_new_epoch;
    /// Before the caller has the reply to a change.
    std::function<void(const protocol::MetaReply&)> on_changed;
    /// Nothing may be kept of what was answered before this reply.
    std::function<void()> on_new_view;
    /// The session was fenced. To open another one may take long.
    std::function<void()> on_lost_session;
    /// The old session was fenced; session() is a new one.
    std::function<void()> on_new_session;
    /// The dataservers as they are, with each renewal: some may have moved or come.
    std::function<void(const protocol::RingInfo&)> on_ring;
    /// The greatest number of a list of holders that was told so.
    std::function<std::uint64_t()> newest_list;
    /// RingInfo::digest, as it was told last.
    std::function<std::uint64_t()> ring_digest;
    /// An administrator wants the locks on these files to be given up.
    std::function<void(const std::vector<InodeNumber>&)> on_broken_locks;
  };

  /// `metaservers`: any members of the group, one at least.
  MetaClient(Loop& loop, Network& network, Random& random, Logger& log, WaitLog& waits,
             std::vector<Address> metaservers, Duration timeout);
  void set_hooks(Hooks hooks) { hooks_ = std::move(hooks); }

  /// Opens the session and keeps it: the one that `request` names, or else a new one.
  Task<Result<protocol::OpenSessionRequest::Answer>> open_session(protocol::OpenSessionRequest request);
  SessionId new_session_id();
  /// Other processes have used the numbers of changes below this one.
  void number_from(std::uint64_t first) { next_sequence_ = first; }
  bool has_unanswered() const { return !unanswered_.empty(); }
  /// One attempt of a change in the session of a worker that has died. Nothing is learnt from the reply.
  template <class Request>
  Task<Result<protocol::MetaReply>> try_for_the_dead(SessionId dead, Request request, Time deadline) {
    request.call = {dead, next_sequence_, next_sequence_};
    ++next_sequence_;
    std::string packed = pack(request);
    MENDFS_CO_TRY(const std::string raw,
                  co_await leader_.post(Request::kMethod, std::move(packed), deadline, LeaderCalls::Answer::Soon));
    co_return unpack<protocol::MetaReply>(raw);
  }
  /// Ends it, if that works by `deadline`.
  Task<void> close_session(Time deadline);

  using Condition = std::function<Result<void>()>;
  /// Waits until it is answered (or Io after the mount's timeout). `inode` is for the log. `condition` is asked before
  /// each attempt. Its error ends the call, and an earlier attempt may have been carried out.
  template <class Request>
  Task<Result<Answered<Request>>> call(Request request, InodeNumber inode = 0, const Condition* condition = nullptr);
  /// One attempt of a request that changes nothing and may be answered late: Unavailable, OutcomeUnknown or Refused
  /// come back to the caller.
  template <class Request>
  Task<Result<Answered<Request>>> try_call(Request request, Time deadline);

  /// All that are known, the one that leads first.
  std::vector<Address> metaservers() const { return leader_.metaservers().all(); }
  /// Somebody says that these are metaservers of the filesystem: they are asked too, from now on, who leads.
  void hear_of_metaservers(const std::vector<Address>& told) { leader_.metaservers().add(told); }
  /// When it answered last.
  Time heard() const { return heard_; }

  const SessionId& session() const { return session_; }
  /// By this mount's own clock, the metaserver cannot have ended the session.
  bool has_lease() const;
  /// A dataserver takes no writes of this session. If the metaserver still renews it, it does not know of the fence, as
  /// after its directory was restored from a backup: then the session is replaced all the same.
  void hear_of_fence(const SessionId& session);
  /// Who holds what may have changed: on_ring() comes soon.
  void expect_new_lists();
  /// The metaserver's start that was heard of last.
  std::uint64_t epoch() const { return epoch_; }
  /// protocol::MetaReply::view, as it was last heard.
  std::uint64_t view() const { return view_; }
  /// The same of protocol::MetaReply::lists.
  std::uint64_t newest_list() const { return newest_list_; }
  /// The greatest protocol::MetaReply::newest_freeze.
  std::uint64_t newest_freeze() const { return newest_freeze_; }
  /// What the metaserver's clock says: the one that all times come from.
  WallTime wall_now() const { return clock_.at(loop_.now()).value_or(loop_.wall_now()); }
  /// Whether an inode was, in a renewal on its way, given up for good: opening it is too late.
  bool is_given_up(InodeNumber inode) const;

 private:
  using Encoder = std::function<Result<std::string>(const protocol::CallHeader&)>;
  using Reply = Result<protocol::MetaReply>;

  template <class Request>
  static Result<Answered<Request>> answered(protocol::MetaReply reply);
  Retry::Blame blame_server() const;
  Task<Reply> ask(std::string method, Encoder encode, std::uint64_t sequence, InodeNumber inode);
  Task<Reply> ask_once(std::string method, std::string packed, Time deadline,
                       LeaderCalls::Answer answer = LeaderCalls::Answer::Soon);
  Task<Reply> change(std::string method, Encoder encode, InodeNumber inode);
  Task<void> finish_change(std::string method, Encoder encode, InodeNumber inode, Promise<Reply> done);
  std::string pack_opening();
  Error shut_out(Level level);
  Task<void> keep_session();
  Task<Result<void>> renew();
  Task<void> replace_session();
  void learn(protocol::MetaReply& reply);
  void learn_view(protocol::MetaReply& reply);

  Loop& loop_;
  Random& random_;
  Logger& log_;
  WaitLog& waits_;
  LeaderCalls leader_;
  Duration timeout_;
  Hooks hooks_;

  SessionId session_;
  bool session_lapsed_ = false;
  std::optional<Error> shut_out_;         // for good: the filesystem has a level that this program does not know
  std::optional<Time> fence_heard_;       // from a dataserver, of this session
  Time renewed_{};                        // the session, or its last renewal that worked, was asked for
  protocol::OpenSessionRequest opening_;  // how the session was opened, to do it again
  Signal session_changed_;
  Signal renewal_wanted_;
  bool expects_new_lists_ = false;
  std::vector<InodeNumber> asked_;     // unlinked, to be answered with the next renewal
  std::vector<InodeNumber> given_up_;  // by the renewal on its way
  std::uint64_t next_sequence_ = 1;
  std::set<std::uint64_t> unanswered_;
  Signal change_answered_;
  std::uint64_t epoch_ = 0;
  std::uint64_t view_ = 0;
  std::uint64_t newest_list_ = 0;
  std::uint64_t newest_freeze_ = 0;
  MetaserverClock clock_;
  Time heard_{};
  Scope scope_;
};

template <class Request>
Task<Result<Answered<Request>>> MetaClient::call(Request request, InodeNumber inode, const Condition* condition) {
  const bool changes = is_change(request);
  Encoder encode = [request = std::move(request), check = condition != nullptr ? *condition : Condition()](
                       const protocol::CallHeader& header) mutable -> Result<std::string> {
    if (check) MENDFS_TRY_VOID(check());
    request.call = header;
    return pack(request);
  };
  Reply reply = Error{};
  if (changes)
    reply = co_await change(Request::kMethod, std::move(encode), inode);
  else
    reply = co_await ask(Request::kMethod, std::move(encode), 0, inode);
  if (!reply) co_return reply.error();
  co_return answered<Request>(std::move(*reply));
}

template <class Request>
Task<Result<Answered<Request>>> MetaClient::try_call(Request request, Time deadline) {
  request.call = {session_, 0, unanswered_.empty() ? next_sequence_ : *unanswered_.begin()};
  std::string packed = pack(request);
  Reply reply = co_await ask_once(Request::kMethod, std::move(packed), deadline, LeaderCalls::Answer::Late);
  if (!reply) co_return reply.error();
  co_return answered<Request>(std::move(*reply));
}

template <class Request>
Result<Answered<Request>> MetaClient::answered(protocol::MetaReply reply) {
  auto body = unpack<typename Request::Reply>(reply.body);
  if (!body) return Error{ErrorCode::Malformed, "the metaserver answered nonsense"};
  return Answered<Request>{std::move(*body), {reply.epoch, reply.index}, reply.as_of,
                           reply.is_alone,   std::move(reply.touched),   std::move(reply.rooms)};
}

}  // namespace mendfs::client

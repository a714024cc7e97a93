#include "client/session/meta_client.h"

#include <algorithm>

#include "client/base/retry.h"
#include "protocol/common/level.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

namespace {

/// Clocks of different machines do not run alike.
constexpr auto kLeaseMargin = std::chrono::seconds(1);
/// Whoever tries again at once after an error must not hold the loop.
constexpr auto kShutOutPause = std::chrono::milliseconds(50);

}  // namespace

MetaClient::MetaClient(Loop& loop, Network& network, Random& random, Logger& log, WaitLog& waits,
                       std::vector<Address> metaservers, Duration timeout)
    : loop_(loop),
      random_(random),
      log_(log),
      waits_(waits),
      leader_(loop, network, log, std::move(metaservers)),
      timeout_(timeout),
      session_changed_(loop),
      renewal_wanted_(loop),
      change_answered_(loop) {}

SessionId MetaClient::new_session_id() { return {random_.next(), random_.next()}; }

bool MetaClient::is_given_up(InodeNumber inode) const {
  return std::find(given_up_.begin(), given_up_.end(), inode) != given_up_.end();
}

Task<Result<protocol::OpenSessionRequest::Answer>> MetaClient::open_session(protocol::OpenSessionRequest request) {
  session_ = request.call.session.is_zero() ? new_session_id() : request.call.session;
  opening_ = std::move(request);
  opening_.call = {session_, 0, 0};
  renewed_ = loop_.now();
  const Time deadline = loop_.now() + timing::kMountTimeout;
  Retry retry(loop_);
  std::optional<Error> why;
  for (;;) {
    const std::uint64_t leader_changes = leader_.changes();
    std::string packed = pack_opening();
    Reply reply = co_await ask_once(protocol::OpenSessionRequest::kMethod, std::move(packed), deadline);
    if (reply) {
      auto answer = unpack<protocol::OpenSessionRequest::Answer>(reply->body);
      if (!answer) co_return Error{ErrorCode::Malformed, "the metaserver answered nonsense"};
      leader_.metaservers().set_cluster(to_string(answer->cluster));
      leader_.look();  // and hear who the other members are
      scope_.spawn(keep_session());
      co_return std::move(*answer);
    }
    // Not Io, which may pass: this program will never be let in.
    if (shut_out_) co_return Error{ErrorCode::NotSupported, shut_out_->message};
    const bool is_passing = reply.code() == ErrorCode::Unavailable || reply.code() == ErrorCode::OutcomeUnknown;
    // A last attempt that ran out of time says less than the answer before it, which names the dataserver that is
    // missing.
    if (!why || reply.code() != ErrorCode::OutcomeUnknown) why = reply.error();
    if (!is_passing || loop_.now() + retry.next_pause() >= deadline) co_return *why;
    co_await leader_.pause(&retry, leader_changes);
  }
}

std::string MetaClient::pack_opening() {
  opening_.level = level_in_use();
  return pack(opening_);
}

/// The session is not renewed any more, and so it is fenced.
Error MetaClient::shut_out(Level level) {
  if (!shut_out_) {
    shut_out_ = Error{ErrorCode::Io, check_release("this client", own_release(), level).error().message};
    log_.error("{}, and mount anew", shut_out_->message);
    session_changed_.notify_all();
  }
  return *shut_out_;
}

Task<void> MetaClient::close_session(Time deadline) {
  protocol::CloseSessionRequest request;
  request.call = {session_, next_sequence_++, 0};
  std::string packed = pack(request);
  (void)co_await ask_once(protocol::CloseSessionRequest::kMethod, std::move(packed), deadline);
  scope_.cancel_all();
}

/// One attempt; a refusal by the metaserver is an error like any other.
Task<MetaClient::Reply> MetaClient::ask_once(std::string method, std::string packed, Time deadline,
                                             LeaderCalls::Answer answer) {
  if (shut_out_) {
    co_await sleep_for(loop_, kShutOutPause);
    co_return *shut_out_;
  }
  const Time sent = loop_.now();
  MENDFS_CO_TRY(const std::string raw, co_await leader_.post(std::move(method), std::move(packed), deadline, answer));
  Result<protocol::MetaReply> reply = unpack<protocol::MetaReply>(raw);
  const Level level = reply ? reply->level : level_of_packed(raw);
  if (level > newest_level()) co_return shut_out(level);
  // Such a metaserver has refused the session, with advice that suits only a rolling upgrade.
  if (level < kPromisedLevel && epoch_ == 0) co_return earlier_release(to_string(leader_.metaservers().leader()));
  if (!reply)
    co_return Error{ErrorCode::Malformed,
                    to_string(leader_.metaservers().leader()) + " is no metaserver of this version"};
  use_level(level);
  if (reply->time != 0) clock_.learn(reply->time, sent, loop_.now());
  learn(*reply);
  // What it speaks of may be lost, and nobody would look again.
  if (reply->epoch != 0 && reply->epoch < epoch_)
    co_return Error{ErrorCode::OutcomeUnknown, "a late answer from before the metaserver's restart"};
  if (reply->code != ErrorCode::Ok) co_return Error{reply->code, std::move(reply->message)};
  co_return std::move(*reply);
}

bool MetaClient::has_lease() const {
  return !session_lapsed_ && !fence_heard_ && loop_.now() < renewed_ + timing::kSessionLease - kLeaseMargin;
}

/// What was answered under an older view is not to be cached.
void MetaClient::learn_view(protocol::MetaReply& reply) {
  if (reply.view < view_) {
    reply.as_of = 0;
    reply.repeated = true;
  } else if (reply.view > view_) {
    view_ = reply.view;
    if (hooks_.on_new_view) hooks_.on_new_view();
  }
}

void MetaClient::learn(protocol::MetaReply& reply) {
  if (reply.epoch == 0) return;
  if (reply.epoch < epoch_) return;  // a late answer of an earlier start
  heard_ = loop_.now();
  if (reply.epoch > epoch_) {
    const bool is_first = epoch_ == 0;
    epoch_ = reply.epoch;
    view_ = 0;
    newest_list_ = 0;
    if (!is_first && hooks_.on_new_epoch) hooks_.on_new_epoch();
  }
  newest_list_ = std::max(newest_list_, reply.lists);
  newest_freeze_ = std::max(newest_freeze_, reply.newest_freeze);
  learn_view(reply);
  if (reply.index != 0 && hooks_.on_changed) hooks_.on_changed(reply);
}

Retry::Blame MetaClient::blame_server() const {
  return [this](const std::string& reason) {
    return WaitLog::Blame{std::nullopt, leader_.metaservers().leader(), reason + "; mend status says who is down"};
  };
}

Task<MetaClient::Reply> MetaClient::ask(std::string method, Encoder encode, std::uint64_t sequence, InodeNumber inode) {
  Retry retry(loop_, &waits_, "metadata", inode, timeout_, blame_server());
  for (;;) {
    if (session_lapsed_ && !shut_out_) {
      auto changed = session_changed_.next();
      retry.failed("the session lapsed, a new one is being opened");
      (void)co_await changed;
      continue;
    }
    const std::uint64_t leader_changes = leader_.changes();
    const protocol::CallHeader header{session_, sequence, unanswered_.empty() ? next_sequence_ : *unanswered_.begin()};
    MENDFS_CO_TRY(std::string packed, encode(header));
    Reply reply = co_await ask_once(method, std::move(packed), retry.deadline(timing::kMetaCallTimeout));
    if (reply) co_return reply;
    if (reply.code() == ErrorCode::Refused) {
      if (header.session == session_) {
        session_lapsed_ = true;
        renewal_wanted_.notify_all();
      }
      continue;
    }
    if (reply.code() != ErrorCode::Unavailable && reply.code() != ErrorCode::OutcomeUnknown) co_return reply;
    retry.failed(reply.error().message);
    if (retry.is_over()) co_return retry.error("the metaserver did not answer in time");
    co_await leader_.pause(&retry, leader_changes);
  }
}

Task<MetaClient::Reply> MetaClient::change(std::string method, Encoder encode, InodeNumber inode) {
  auto [promise, future] = make_promise<Reply>(loop_);
  // In a scope of its own: a change that may have been sent is asked about until it is answered, whoever waits.
  scope_.spawn(finish_change(std::move(method), std::move(encode), inode, promise));
  co_return co_await future;
}

Task<void> MetaClient::finish_change(std::string method, Encoder encode, InodeNumber inode, Promise<Reply> done) {
  while (!unanswered_.empty() && next_sequence_ - *unanswered_.begin() >= protocol::kChangesUnderWayMax) {
    auto answered = change_answered_.next();
    (void)co_await answered;
  }
  const std::uint64_t sequence = next_sequence_++;
  unanswered_.insert(sequence);
  Reply reply = co_await ask(std::move(method), std::move(encode), sequence, inode);
  unanswered_.erase(sequence);
  change_answered_.notify_all();
  // It has timed out, and may have been made all the same. Nobody tells a session of its own changes.
  if (reply.code() == ErrorCode::Io && hooks_.on_new_view) hooks_.on_new_view();
  done.set(std::move(reply));
}

void MetaClient::hear_of_fence(const SessionId& session) {
  if (session != session_ || session_lapsed_) return;
  const bool is_first = !fence_heard_;
  if (is_first) fence_heard_ = loop_.now();
  // The metaserver was asked afterwards, and renewed it all the same.
  session_lapsed_ = !is_first && renewed_ >= *fence_heard_;
  if (is_first || session_lapsed_) renewal_wanted_.notify_all();
}

void MetaClient::expect_new_lists() {
  if (!std::exchange(expects_new_lists_, true)) renewal_wanted_.notify_all();
}

Task<void> MetaClient::keep_session() {
  Time asked{};
  while (!shut_out_) {
    auto wanted = renewal_wanted_.next();
    // That unlinked files are not open is said sooner: their space waits for it.
    const bool is_awaited = !std::all_of(asked_.begin(), asked_.end(), hooks_.is_open);
    Duration rest = is_awaited ? Duration(timing::kSessionAnswer) : Duration(timing::kSessionRenew);
    if (!session_lapsed_ && !expects_new_lists_) (void)co_await wanted.until(loop_.now() + rest);
    if (!session_lapsed_ && expects_new_lists_) co_await sleep_until(loop_, asked + timing::kListsLookEvery);
    if (session_lapsed_) {
      co_await replace_session();
      continue;
    }
    asked = loop_.now();
    expects_new_lists_ = false;
    const Result<void> renewed = co_await renew();
    if (renewed) {
      renewed_ = asked;
      leader_.look();  // members may have come or gone
      continue;
    }
    if (renewed.code() == ErrorCode::Refused)
      session_lapsed_ = true;
    else
      co_await sleep_for(loop_, timing::kRetryBackoffMax);
  }
}

Task<Result<void>> MetaClient::renew() {
  protocol::RenewRequest request;
  request.call = {session_, 0, unanswered_.empty() ? next_sequence_ : *unanswered_.begin()};
  for (const InodeNumber inode : asked_) (hooks_.is_open(inode) ? request.open : request.not_open).push_back(inode);
  given_up_ = request.not_open;
  request.lists = hooks_.newest_list();
  request.digest = hooks_.ring_digest();
  std::string packed = pack(request);
  Reply reply =
      co_await ask_once(protocol::RenewRequest::kMethod, std::move(packed), loop_.now() + timing::kSessionRenew);
  // Not known whether it arrived: what it gave up stays given up until a renewal has said so.
  if (!reply) co_return reply.error();
  given_up_.clear();
  asked_.clear();
  auto answer = unpack<protocol::RenewRequest::Answer>(reply->body);
  if (!answer) co_return Error{ErrorCode::Malformed, "the metaserver answered nonsense"};
  asked_ = std::move(answer->unlinked);
  hooks_.on_ring(answer->ring);
  if (!answer->broken_locks.empty()) hooks_.on_broken_locks(answer->broken_locks);
  co_return Result<void>{};
}

/// The session was fenced: its opens, marks and queued writes count no more. Begins another one.
Task<void> MetaClient::replace_session() {
  hooks_.on_lost_session();
  log_.warn("session lapsed, opening a new one session={}", to_string(session_));
  Retry retry(loop_, &waits_, "session", 0, Duration::zero(), blame_server());
  opening_.call = {new_session_id(), 0, 0};
  opening_.follows = session_;
  renewed_ = loop_.now();
  for (;;) {
    const std::uint64_t leader_changes = leader_.changes();
    std::string packed = pack_opening();
    Reply reply = co_await ask_once(protocol::OpenSessionRequest::kMethod, std::move(packed),
                                    loop_.now() + timing::kMetaCallTimeout);
    if (reply) break;
    if (shut_out_) co_return;
    retry.failed(reply.error().message);
    // An earlier attempt may have opened it unheard, and it has lapsed and was fenced in its turn.
    if (reply.code() == ErrorCode::Refused) opening_.call = {new_session_id(), 0, 0};
    co_await leader_.pause(&retry, leader_changes);
  }
  session_ = opening_.call.session;
  session_lapsed_ = false;
  fence_heard_.reset();
  asked_.clear();
  given_up_.clear();
  session_changed_.notify_all();
  hooks_.on_new_session();
}

}  // namespace mendfs::client

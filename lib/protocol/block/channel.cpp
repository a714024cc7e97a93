#include "protocol/block/channel.h"

#include <algorithm>

#include "block/checksum.h"
#include "protocol/common/timing.h"

namespace mendfs::protocol {
namespace {

// Hello goes under an id of its own, outside the requests of callers.
constexpr std::uint64_t kHelloId = 0;

/// After its last use. Longer than a dataserver leaves writes un-synced, so that the writer sees it restart meanwhile;
/// and shorter than the time after which the server would close the connection.
constexpr auto kIdleAfter = timing::kDataSyncEvery + 4 * timing::kPingEvery;
static_assert(kIdleAfter + 4 * timing::kPingEvery < timing::kConnectionIdleMax);

Frame request_frame(MessageType type, std::uint64_t id, const std::string& body, std::vector<Buffer> data) {
  MessageHeader header;
  header.type = type;
  header.id = id;
  if (!data.empty()) header.data_checksum = checksum64(data);
  Frame frame;
  frame.header = pack(header) + body;
  frame.data = std::move(data);
  return frame;
}

}  // namespace

Channel::Channel(Loop& loop, Network& network, Address server, HelloMaker make_hello)
    : loop_(loop),
      network_(network),
      server_(std::move(server)),
      make_hello_(std::move(make_hello)),
      since_(loop.now()),
      changed_(loop) {
  scope_.spawn(run());
}

void Channel::want() {
  wanted_at_ = loop_.now();
  is_unconfirmed_ = true;
  if (state_ != State::Idle) return;
  state_ = State::Connecting;
  since_ = wanted_at_;
  changed_.notify_all();
}

bool Channel::is_wanted() {
  if (uses_ > 0) wanted_at_ = loop_.now();
  return loop_.now() - wanted_at_ < kIdleAfter;
}

void Channel::move_to(Address server) {
  if (server == server_) return;
  server_ = std::move(server);
  if (stream_) stream_->close();
}

void Channel::abandon_calls() {
  for (auto& [id, call] : std::exchange(pending_, {}))
    call.done.set(Error{ErrorCode::OutcomeUnknown, to_string(server_) + " is not to answer this any more"});
}

Task<bool> Channel::until_up(Time deadline) {
  const Use use(*this);
  while (!is_up()) {
    Future<Unit> change = changed_.next();
    std::optional<Unit> changed = co_await change.until(deadline);
    if (!changed) co_return is_up();
  }
  co_return true;
}

Task<Channel::Outcome> Channel::exchange(MessageType type, std::string body, std::vector<Buffer> data, Time deadline) {
  const Use use(*this);
  if (is_down()) {
    std::string why = last_error_ ? last_error_->message : to_string(server_) + " is not connected yet";
    co_return Error{ErrorCode::Unavailable, std::move(why)};
  }
  const std::uint64_t id = next_id_++;
  auto [promise, future] = make_promise<Outcome>(loop_);
  Call& call = pending_.emplace(id, Call{std::move(promise), std::nullopt}).first->second;
  InFlight in_flight{pending_, id};
  if (is_up())
    send(request_frame(type, id, body, std::move(data)));
  else
    call.unsent = request_frame(type, id, body, std::move(data));
  body = std::string();
  std::optional<Outcome> outcome = co_await future.until(deadline);
  if (!outcome) co_return Error{ErrorCode::OutcomeUnknown, to_string(server_) + " did not answer in time"};
  co_return std::move(*outcome);
}

void Channel::send(Frame frame) {
  if (!silent_since_) silent_since_ = loop_.now();
  stream_->send(std::move(frame));
}

Task<void> Channel::run() {
  Duration backoff = timing::kRetryBackoffMin;
  for (;;) {
    while (state_ == State::Idle) {
      Future<Unit> change = changed_.next();
      (void)co_await change;
      backoff = timing::kRetryBackoffMin;
    }
    Result<void> ended = co_await serve_one_connection();
    if (ended) continue;
    const bool was_up = is_up();
    go_down(ended.error());
    // A connection that worked is worth trying again quickly; a server that refuses us is not.
    if (was_up) backoff = timing::kRetryBackoffMin;
    if (is_refused()) backoff = timing::kRetryBackoffMax;
    co_await sleep_for(loop_, backoff);
    backoff = std::min<Duration>(backoff * 2, timing::kRetryBackoffMax);
    if (!is_wanted()) go_idle();
  }
}

/// From connecting to the end of the connection, which is an error unless it was idle.
Task<Result<void>> Channel::serve_one_connection() {
  if (server_ == Address()) co_return Error{ErrorCode::Unavailable, "the dataserver has left for good"};
  Result<std::shared_ptr<FrameStream>> connected =
      co_await network_.connect(server_, loop_.now() + timing::kConnectTimeout);
  if (!connected) co_return connected.error();
  const std::shared_ptr<FrameStream> stream = std::move(*connected);
  stream_ = stream;
  silent_since_.reset();
  send(request_frame(MessageType::Hello, kHelloId, pack(make_hello_()), {}));
  Scope pinging;
  pinging.spawn(keep_alive(stream));
  for (;;) {
    Result<Frame> frame = co_await stream->receive();
    // This process may have stood still for so long that the server has closed the connection first.
    if (!frame && is_up() && !silent_since_ && !is_wanted()) go_idle();
    if (stream_ != stream) co_return Result<void>{};
    if (!frame) co_return frame.error();
    silent_since_.reset();
    is_unconfirmed_ = false;
    MENDFS_CO_TRY_VOID(accept_reply(std::move(*frame)));
  }
}

/// Closes a connection whose other side has fallen silent, or that is idle, which ends its receive(). A call that has
/// given up is still followed by pings until the server is heard: the next one need not wait for a dead server.
Task<void> Channel::keep_alive(std::shared_ptr<FrameStream> stream) {
  while (!stream->closed()) {
    co_await sleep_for(loop_, timing::kPingEvery);
    if (silent_since_ && loop_.now() - *silent_since_ >= timing::kPeerSilentMax) {
      stream->close();
      co_return;
    }
    if (!is_up()) continue;
    if (!is_wanted() && !silent_since_) {
      go_idle();
      co_return;
    }
    if (uses_ > 0 || silent_since_ || is_unconfirmed_) send(request_frame(MessageType::Ping, next_id_++, "", {}));
  }
}

Result<void> Channel::accept_reply(Frame frame) {
  const auto nonsense = [this] {
    return Error{ErrorCode::Malformed, to_string(server_) + " sent a frame that is no reply"};
  };
  Unpacker unpacker(frame.header);
  MessageHeader header;
  unpacker.get(header);
  if (!unpacker.ok() || !header.reply) return nonsense();
  if (!is_up()) {
    if (header.type != MessageType::Hello || header.id != kHelloId) return nonsense();
    return accept_hello(header.code, std::move(header.message), unpacker.rest());
  }
  // A reply nobody waits for any more: a ping's, or one that came after its deadline.
  auto found = pending_.find(header.id);
  if (found == pending_.end()) return {};
  if (header.code != ErrorCode::Ok) {
    found->second.done.set(Error{header.code, std::move(header.message)});
  } else if (level_of_packed(unpacker.rest()) > level_in_use() && make_hello_().role == Role::Dataserver) {
    // This one would store the answer without what is new in it.
    found->second.done.set(
        Error{ErrorCode::OutcomeUnknown, to_string(server_) + " has heard of a new format version first"});
  } else {
    RawAnswer raw;
    raw.body = std::string(unpacker.rest());
    if (!frame.data.empty()) raw.data = std::move(frame.data.front());
    found->second.done.set(std::move(raw));
  }
  pending_.erase(found);
  return {};
}

Result<void> Channel::accept_hello(ErrorCode code, std::string message, std::string_view body) {
  if (code != ErrorCode::Ok) return Error{code, std::move(message)};
  MENDFS_TRY(peer_, unpack<HelloReply>(body));
  state_ = State::Up;
  since_ = loop_.now();
  last_error_.reset();
  for (auto& [id, call] : pending_)
    if (std::optional<Frame> frame = std::exchange(call.unsent, std::nullopt)) send(std::move(*frame));
  changed_.notify_all();
  return {};
}

void Channel::go_down(Error why) {
  if (stream_) stream_->close();
  stream_ = nullptr;
  const bool news = !is_down() || !last_error_ || last_error_->code != why.code;
  if (is_up()) since_ = loop_.now();
  state_ = State::Down;
  for (auto& [id, call] : std::exchange(pending_, {})) {
    if (call.unsent)
      call.done.set(Error{ErrorCode::Unavailable, why.message});
    else
      call.done.set(Error{ErrorCode::OutcomeUnknown, to_string(server_) + ": the connection broke before the answer"});
  }
  last_error_ = std::move(why);
  if (news) changed_.notify_all();
}

void Channel::go_idle() {
  MENDFS_ASSERT(uses_ == 0 && pending_.empty());
  if (stream_) stream_->close();
  stream_ = nullptr;
  state_ = State::Idle;
}

}  // namespace mendfs::protocol

#include "metaserver/group/peers.h"

#include <utility>

namespace mendfs::metaserver {
namespace {

using namespace std::chrono_literals;

/// A leader and its followers speak twenty times in that time: the connection is dead, even if nobody has said so.
constexpr auto kSilentMax = 1s;
constexpr auto kConnectMax = 1s;
constexpr auto kConnectEvery = 50ms;
/// A member that takes nothing gets no more than this.
constexpr std::size_t kUnsentMax = 32u << 20;
constexpr std::size_t kWaitingMax = 16;
/// A member that is refused comes again twenty times a second.
constexpr auto kComplainEvery = 1min;

}  // namespace

void Peers::send(raft::Message message) {
  if (is_cut_off_) return;
  const raft::MemberId to = message.to;
  Frame frame{.header = encode(message), .data = {}};
  Way& way = ways_[to];
  const Time now = env_.loop.now();
  if (way.stream && (way.stream->closed() || now > way.heard + kSilentMax)) {
    way.stream->close();
    way.stream.reset();
  }
  if (way.stream) {
    if (way.stream->unsent_size() < kUnsentMax) way.stream->send(std::move(frame));
    return;
  }
  if (way.waiting.size() < kWaitingMax) way.waiting.push_back(std::move(frame));
  if (way.is_connecting || now < way.tried + kConnectEvery) return;
  std::string address = hooks_.address_of(to);
  if (address.empty()) {
    ways_.erase(to);
    return;
  }
  way.is_connecting = true;
  way.tried = now;
  scope_.spawn(connect(to, std::move(address)));
}

Task<void> Peers::connect(raft::MemberId member, std::string address) {
  Result<std::shared_ptr<FrameStream>> stream = Error{ErrorCode::Unavailable, ""};
  Result<Address> parsed = parse_address(address);
  if (parsed.ok()) stream = co_await env_.network.connect(std::move(*parsed), env_.loop.now() + kConnectMax);
  Way& way = ways_[member];
  way.is_connecting = false;
  std::vector<Frame> waiting = std::exchange(way.waiting, {});
  if (!stream.ok()) co_return;
  way.stream = *stream;
  way.heard = env_.loop.now();
  for (Frame& frame : waiting) way.stream->send(std::move(frame));
  co_await serve(std::move(*stream));
}

void Peers::complain(const Error& error) {
  const auto [last, is_first] = complained_.emplace(error.code, env_.loop.now());
  if (!is_first && env_.loop.now() < last->second + kComplainEvery) return;
  last->second = env_.loop.now();
  if (error.code == ErrorCode::Refused)
    env_.log.error("another metaserver is refused: {}", error.message);
  else
    env_.log.warn("closed a connection that sent no message of a metaserver reason=\"{}\"", error.message);
}

Task<void> Peers::serve(std::shared_ptr<FrameStream> stream) {
  for (;;) {
    Result<Frame> frame = co_await stream->receive();
    if (!frame.ok()) break;
    Result<raft::Message> message = raft::decode_message(frame->header);
    if (!message.ok()) {
      complain(message.error());
      break;
    }
    if (is_cut_off_) continue;
    // Answers take the way that works. If both have made a connection, one is used from then on.
    Way& way = ways_[message->from];
    way.stream = stream;
    way.heard = env_.loop.now();
    hooks_.receive(std::move(*message));
  }
  stream->close();
  std::erase_if(ways_, [&](const auto& entry) { return entry.second.stream == stream && !entry.second.is_connecting; });
}

}  // namespace mendfs::metaserver

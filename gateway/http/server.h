// Serves HTTP/1.1 on one port: each connection is a coroutine, so a slow client delays nobody. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "base/logger.h"
#include "env/byte_stream.h"
#include "env/loop.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway {

class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  /// Answers one request. Whoever throws, or has not begun an answer at the end, has failed: the client hears 500, or
  /// sees that its answer is not whole. Other requests go on.
  virtual Task<void> serve(Exchange& exchange) = 0;
  /// The answer to a request that the server refuses itself.
  virtual Reply reply_to(const Refusal& refusal) const = 0;
};

class HttpServer final : public ByteHandler {
 public:
  /// Beyond it a client is told to come again later; that many more are told so at the same time.
  static constexpr std::size_t kConnectionsMax = 512;

  HttpServer(Loop& loop, Logger& log, HttpHandler& handler) : loop_(loop), log_(log), handler_(handler) {}
  /// Begins to serve. The network outlives the server.
  Result<void> listen(ByteNetwork& network, const Address& address);
  Address address() const { return listener_->address(); }
  std::size_t connection_count() const { return connection_count_; }
  /// How many answers had which status.
  const std::map<unsigned, std::uint64_t>& answer_counts() const { return answer_counts_; }

 private:
  Task<void> on_stream(std::unique_ptr<ByteStream> stream) override;
  Task<void> turn_away(ByteStream* stream);
  Task<bool> serve_one(ByteStream* stream, Received* received);
  Task<std::optional<Refusal>> hand_over(Exchange* exchange);

  Loop& loop_;
  Logger& log_;
  HttpHandler& handler_;
  std::size_t connection_count_ = 0;
  std::map<unsigned, std::uint64_t> answer_counts_;
  std::unique_ptr<Listener> listener_;  // with all connections; the first to be destroyed
};

}  // namespace mendfs::gateway

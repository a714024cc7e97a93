#include "gateway/http/server.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "env/exceptions.h"

namespace mendfs::gateway {
namespace {

constexpr Duration kRefusalWaitMax = std::chrono::seconds(5);

/// Of a link's token only the ID is logged, even if the link is mistyped or has come to the wrong port.
std::string path_for_log(const Request& request) {
  constexpr std::string_view kBeforeToken = "/share/";
  constexpr std::size_t kShownSize = 8;
  std::string path = request.path;
  for (std::size_t at = path.find(kBeforeToken); at != std::string::npos; at = path.find(kBeforeToken, at + 1)) {
    const std::size_t begin = std::min(path.find_first_not_of('/', at + kBeforeToken.size()), path.size());
    const std::size_t size = std::min(path.find('/', begin), path.size()) - begin;
    if (size > kShownSize) path.replace(begin + kShownSize, size - kShownSize, "...");
  }
  return path;
}

class Counted {
 public:
  explicit Counted(std::size_t& count) : count_(count) { ++count_; }
  Counted(const Counted&) = delete;
  ~Counted() { --count_; }

 private:
  std::size_t& count_;
};

}  // namespace

Result<void> HttpServer::listen(ByteNetwork& network, const Address& address) {
  MENDFS_TRY(listener_, network.listen(address, 2 * kConnectionsMax, *this));
  return {};
}

Task<void> HttpServer::on_stream(std::unique_ptr<ByteStream> stream) {
  const Counted counted(connection_count_);
  try {
    if (connection_count_ > kConnectionsMax) co_return co_await turn_away(stream.get());
    Received received(*stream);
    bool go_on = true;
    while (go_on) go_on = co_await serve_one(stream.get(), &received);
  } catch (const std::exception& exception) {
    log_.error("a connection was ended reason=\"{}\"", error_from_exception(exception).message);
  }
}

Task<void> HttpServer::turn_away(ByteStream* stream) {
  Received received(*stream);
  Exchange exchange(loop_, *stream, received);
  Reply reply = handler_.reply_to({429, "There are too many connections. Try again in a moment."});
  (void)co_await exchange.answer(std::move(reply).with("Retry-After", "1"));
  ++answer_counts_[exchange.status()];
  stream->end();
  // Whoever sends a request first is to read the answer before the connection is gone.
  (void)co_await received.wait(loop_.now() + kRefusalWaitMax);
}

/// Whether the connection can take another request.
Task<bool> HttpServer::serve_one(ByteStream* stream, Received* received) {
  Exchange exchange(loop_, *stream, *received);
  Result<std::optional<Refusal>> arrived = co_await exchange.receive();
  if (!arrived) co_return false;
  std::optional<Refusal> refusal = std::move(*arrived);
  if (refusal)
    log_.info("refused a request peer={} reason=\"{}\"", to_string(stream->peer()), refusal->sentence);
  else
    refusal = co_await hand_over(&exchange);
  if (refusal) (void)co_await exchange.answer(handler_.reply_to(*refusal));
  ++answer_counts_[exchange.status()];
  // The path is as it came: encoded, so it cannot look like a line of the log.
  log_.debug("answered method={} path={} status={}", exchange.request().method, path_for_log(exchange.request()),
             exchange.status());
  co_return co_await exchange.finish();
}

/// What to answer if the handler has not.
Task<std::optional<Refusal>> HttpServer::hand_over(Exchange* exchange) {
  try {
    co_await handler_.serve(*exchange);
  } catch (const std::exception& exception) {
    log_.error("a request failed method={} path={} reason=\"{}\"", exchange->request().method,
               path_for_log(exchange->request()), error_from_exception(exception).message);
  }
  if (exchange->has_begun()) co_return std::nullopt;
  co_return Refusal{500, "This request met a bug of mendfs. Please report it, with the gateway's log."};
}

}  // namespace mendfs::gateway

#include "env/posix/network/http_connection.h"

#include <boost/asio/buffer.hpp>

namespace mendfs {
namespace {

namespace asio = boost::asio;

/// Received and not yet parsed: beyond it the socket is left alone, and the sender waits.
constexpr std::size_t kUnparsedSizeMax = 64u << 10;

bool is_full(const boost::system::error_code& error) {
  return error == asio::error::would_block || error == asio::error::try_again;
}

}  // namespace

void HttpConnection::start() {
  wire_.socket().non_blocking(true, error_);
  error_code ignored;  // the peer may have gone, and a Unix socket waits for nothing anyway
  wire_.socket().set_option(Tcp::no_delay(true), ignored);
  read_more();
}

void HttpConnection::close() {
  loop_.cancel(wait_timer_);
  error_code ignored;  // it may be broken already
  wire_.socket().shutdown(Tcp::socket::shutdown_both, ignored);
  wire_.socket().close(ignored);
  // No read may be under way that would tell who waits: the socket is left alone while much is unparsed.
  if (!error_) error_ = asio::error::operation_aborted;
  if (receiver_) std::exchange(receiver_, std::nullopt)->set({});
}

void HttpConnection::read_more() {
  if (reading_ || releasing_ || error_ || received_.size() >= kUnparsedSizeMax) return;
  reading_ = true;
  wire_.async_read_some(asio::buffer(staging_), [self = shared_from_this()](const error_code& error, std::size_t size) {
    self->on_read(error, size);
  });
}

void HttpConnection::on_read(const error_code& error, std::size_t size) {
  reading_ = false;
  received_.append(staging_.data(), size);
  if (!releasing_) error_ = error;
  if (receiver_) std::exchange(receiver_, std::nullopt)->set({});
  read_more();
}

Task<bool> HttpConnection::wait_for_read(std::optional<Time> deadline, Time since) {
  auto pair = make_promise<Unit>(loop_);
  receiver_ = pair.first;
  if (deadline) co_return (co_await pair.second.until(*deadline)).has_value();
  waiting_since_ = since;
  (void)co_await pair.second;
  waiting_since_.reset();
  co_return true;
}

/// As much as the kernel takes at once.
HttpConnection::Sent HttpConnection::write_now(std::string_view text) {
  Sent sent;
  while (sent.size < text.size() && !sent.error) {
    const std::array<asio::const_buffer, 1> rest{asio::buffer(text.substr(sent.size))};
    sent.size += wire_.write_some(rest, sent.error);
  }
  return sent;
}

/// `rest` lies in unsent_; `sent`: how much went before it.
void HttpConnection::write_later(std::string_view rest, std::size_t sent, Promise<Sent> promise) {
  wire_.socket().async_wait(Socket::wait_write,
                            [self = shared_from_this(), rest, sent, promise](const error_code& error) {
                              const Sent more = error ? Sent{error, 0} : self->write_now(rest);
                              if (is_full(more.error))
                                return self->write_later(rest.substr(more.size), sent + more.size, promise);
                              promise.set(Sent{more.error, sent + more.size});
                            });
}

Task<HttpConnection::Sent> HttpConnection::send(const std::string* text, std::optional<Time> deadline) {
  // Nearly always the kernel takes all of it at once.
  Sent sent = write_now(*text);
  if (!is_full(sent.error)) co_return sent;

  unsent_ = text->substr(sent.size);
  auto pair = make_promise<Sent>(loop_);
  write_later(unsent_, sent.size, pair.first);
  if (!deadline) {
    waiting_since_ = loop_.now();
    sent = co_await pair.second;
    waiting_since_.reset();
    co_return sent;
  }
  const std::optional<Sent> done = co_await pair.second.until(*deadline);
  if (done) co_return *done;
  sent.error = asio::error::timed_out;
  co_return sent;
}

Task<HttpConnection::Released> HttpConnection::release() {
  const std::shared_ptr<HttpConnection> self = shared_from_this();
  releasing_ = true;
  // What the read under way has taken already must not be lost.
  error_code ignored;
  wire_.socket().cancel(ignored);
  if (reading_) (void)co_await wait_for_read(std::nullopt, loop_.now());
  loop_.cancel(wait_timer_);
  // Registered anew: behind an end that Asio has seen it would wait for another one, which never comes.
  const auto local = wire_.socket().local_endpoint(ignored);
  Socket fresh(loop_.context().get_executor());
  fresh.assign(local.protocol(), wire_.socket().release(ignored), ignored);
  co_return Released{Wire(std::move(fresh), wire_.take_tls()), std::move(received_)};
}

void HttpConnection::limit_waits(Duration max) {
  wait_max_ = max;
  check_waits();
}

void HttpConnection::check_waits() {
  const Time now = loop_.now();
  if (waiting_since_ && now - *waiting_since_ >= wait_max_) {
    close();  // what waits hears of it
    return;
  }
  wait_timer_ = loop_.call_at(waiting_since_.value_or(now) + wait_max_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->check_waits();
  });
}

}  // namespace mendfs

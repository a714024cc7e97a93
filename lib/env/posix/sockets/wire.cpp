#include "env/posix/sockets/wire.h"

#include <poll.h>

#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>

#include "env/future.h"
#include "env/posix/system/posix_loop.h"

namespace mendfs {

namespace asio = boost::asio;

namespace {

/// A broken or closed socket counts as ready: its next use tells the error.
bool is_ready(Socket& socket, Socket::wait_type what) {
  pollfd asked{.fd = socket.native_handle(), .events = POLLIN, .revents = 0};
  if (what == Socket::wait_write) asked.events = POLLOUT;
  return !socket.is_open() || ::poll(&asked, 1, 0) > 0;
}

}  // namespace

std::size_t Wire::write_sealed(std::span<const asio::const_buffer> pieces, error_code& error) {
  // Its descriptor may be another's by now.
  if (socket_.is_open()) return tls_->write(pieces, error);
  error = asio::error::bad_descriptor;
  return 0;
}

void Wire::read_sealed(const Room& room, std::function<void(const error_code&, std::size_t)> handler) {
  const auto read = [this, room, handler = std::move(handler)](error_code error) {
    std::size_t size = 0;
    if (!error && !socket_.is_open()) error = asio::error::operation_aborted;
    if (!error) size = tls_->read(room, error);
    if (error == asio::error::would_block) return read_sealed(room, handler);
    handler(error, size);
  };
  if (!tls_->has_more()) return socket_.async_wait(Socket::wait_read, read);
  asio::post(socket_.get_executor(), [read] { read(error_code()); });
}

Task<bool> until_ready(PosixLoop* loop, Socket* socket, Socket::wait_type what, Time deadline) {
  for (;;) {
    auto pair = make_promise<Unit>(*loop);
    socket->async_wait(
        what, [promise = pair.first](const boost::system::error_code& /*shows when it is used*/) { promise.set({}); });
    const std::optional<Unit> woken = co_await pair.second.until(deadline);
    if (!woken) break;
    // Asio can hand a new socket the last event of one that has just been closed.
    if (is_ready(*socket, what)) co_return true;
  }
  boost::system::error_code ignored;
  socket->cancel(ignored);
  co_return false;
}

Task<Result<Wire>> seal(PosixLoop* loop, TlsContext* tls, TlsSide side, Socket socket, Time deadline) {
  boost::system::error_code ignored;  // a broken one shows at once
  socket.non_blocking(true, ignored);
  socket.set_option(Tcp::no_delay(true), ignored);
  auto session = std::make_unique<TlsSession>(*tls, side, socket.native_handle());
  while (true) {
    const TlsSession::Step step = session->introduce();
    if (step == TlsSession::Step::Done) co_return Wire(std::move(socket), std::move(session));
    if (step == TlsSession::Step::Failed) co_return session->failure();
    const Socket::wait_type what = step == TlsSession::Step::MustRead ? Socket::wait_read : Socket::wait_write;
    const bool in_time = co_await until_ready(loop, &socket, what, deadline);
    if (!in_time) co_return Error{ErrorCode::Unavailable, "the time is up"};
  }
}

}  // namespace mendfs

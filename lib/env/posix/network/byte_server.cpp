#include "env/posix/network/byte_server.h"

#include <boost/asio/buffer.hpp>
#include <chrono>
#include <utility>

#include "env/future.h"
#include "env/posix/sockets/acceptor.h"

namespace mendfs {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;
using TcpSocket = SocketOf<Tcp>;

/// After an accept failed, most often for want of descriptors.
constexpr auto kByteAcceptPause = std::chrono::milliseconds(100);
/// For so long a stream may go on without having waited.
constexpr auto kStreamTurnMax = std::chrono::milliseconds(2);

Error broken(const error_code& error) { return {ErrorCode::Unavailable, "the connection broke: " + error.message()}; }

/// The kernel is asked first, and waited for only if it has nothing: so no bytes are on their way into memory that
/// whoever asked for them has let go.
class PosixByteStream final : public ByteStream {
 public:
  /// `key`: null if there is none.
  PosixByteStream(PosixLoop& loop, const Key* key, TcpSocket socket)
      : loop_(loop), key_(key), socket_(std::move(socket)), turn_begun_(loop.now()) {
    error_code ignored;  // the peer may have gone: the first read tells
    socket_.non_blocking(true, ignored);
    socket_.set_option(Tcp::no_delay(true), ignored);
    const Socket::endpoint_type there = socket_.remote_endpoint(ignored);
    if (!ignored) peer_ = to_address(to_tcp(there));
    const Socket::endpoint_type here = socket_.local_endpoint(ignored);
    if (!ignored) own_ = to_address(to_tcp(here));
  }

  Task<Result<std::size_t>> read(Buffer room, Time deadline) override {
    if (has_had_its_turn()) co_await next_turn();
    while (true) {
      error_code error;
      const std::size_t size = socket_.read_some(asio::buffer(room.writable().data(), room.size()), error);
      if (!error) co_return size;
      if (error == asio::error::eof) co_return std::size_t{0};
      if (!must_wait(error)) co_return broken(error);
      const bool in_time = co_await wait(TcpSocket::wait_read, deadline);
      if (!in_time) co_return Error{ErrorCode::Interrupted, "nothing came in time"};
    }
  }

  Task<Result<void>> write(Buffer bytes, Duration patience) override {
    if (has_had_its_turn()) co_await next_turn();
    std::size_t sent = 0;
    while (sent < bytes.size()) {
      error_code error;
      sent += socket_.write_some(asio::buffer(bytes.data() + sent, bytes.size() - sent), error);
      if (!error) continue;
      if (!must_wait(error)) co_return broken(error);
      const bool in_time = co_await wait(TcpSocket::wait_write, loop_.now() + patience);
      if (!in_time) co_return Error{ErrorCode::Interrupted, "the other side takes nothing"};
    }
    co_return Result<void>{};
  }

  void end() override {
    error_code ignored;  // it may be broken already
    socket_.shutdown(Tcp::socket::shutdown_send, ignored);
  }
  const Address& peer() const override { return peer_; }
  const Address& own() const override { return own_; }
  bool is_guest() override {
    if (key_ == nullptr) return false;
    if (!is_guest_) {
      const std::optional<Person> person = person_behind(socket_);
      is_guest_ = !person || !key_->is_for(*person);
    }
    return *is_guest_;
  }

 private:
  bool has_had_its_turn() const { return loop_.now() - turn_begun_ > kStreamTurnMax; }
  Task<void> next_turn() {
    co_await turn_for_long(loop_);
    turn_begun_ = loop_.now();
  }
  static bool must_wait(const error_code& error) {
    return error == asio::error::would_block || error == asio::error::try_again;
  }
  /// False when the deadline came first.
  Task<bool> wait(TcpSocket::wait_type what, Time deadline) {
    auto pair = make_promise<Unit>(loop_);
    socket_.async_wait(what, [promise = pair.first](const error_code&) mutable { promise.set({}); });
    const std::optional<Unit> ready = co_await pair.second.until(deadline);
    turn_begun_ = loop_.now();
    if (ready) co_return true;
    error_code ignored;
    socket_.cancel(ignored);
    co_return false;
  }

  PosixLoop& loop_;
  const Key* key_;
  Socket socket_;
  Time turn_begun_;
  Address peer_;
  Address own_;
  std::optional<bool> is_guest_;
};

class ByteListener final : public Listener {
 public:
  ByteListener(PosixLoop& loop, Logger& log, const Key* key, AcceptorOf<Tcp> acceptor, std::size_t count_max,
               ByteHandler& handler)
      : loop_(loop), log_(log), key_(key), acceptor_(std::move(acceptor)), count_max_(count_max), handler_(handler) {
    scope_.spawn(accept_all());
  }
  Address address() const override { return to_address(acceptor_.local_endpoint()); }

 private:
  struct Newcomer {
    error_code error;
    TcpSocket socket;
  };

  Task<void> accept_all() {
    bool failing = false;  // said once, until it succeeds again
    while (true) {
      auto pair = make_promise<Newcomer>(loop_);
      acceptor_.async_accept([promise = pair.first](const error_code& error, TcpSocket socket) mutable {
        promise.set(Newcomer{error, std::move(socket)});
      });
      Newcomer newcomer = co_await pair.second;
      const bool is_too_many = scope_.count() > count_max_;
      const bool fails = newcomer.error || is_too_many;
      if (fails && !failing)
        log_.warn("connections are not taken address={} reason=\"{}\"", to_string(address()),
                  is_too_many ? "there are too many" : newcomer.error.message());
      failing = fails;
      if (newcomer.error) {
        co_await sleep_for(loop_, kByteAcceptPause);
      } else if (!is_too_many) {
        scope_.spawn(handler_.on_stream(std::make_unique<PosixByteStream>(loop_, key_, std::move(newcomer.socket))));
      }
    }
  }

  PosixLoop& loop_;
  Logger& log_;
  const Key* key_;
  AcceptorOf<Tcp> acceptor_;
  std::size_t count_max_;
  ByteHandler& handler_;
  Scope scope_;  // one coroutine for each connection and one that accepts; the first to be destroyed
};

}  // namespace

Result<std::unique_ptr<Listener>> PosixByteNetwork::listen(const Address& address, std::size_t count_max,
                                                           ByteHandler& handler) {
  MENDFS_TRY(const Tcp::endpoint endpoint, resolve_now(loop_, address));
  AcceptorOf<Tcp> acceptor(loop_.context().get_executor());
  const error_code error = open_when_free(loop_, [&] {
    acceptor = AcceptorOf<Tcp>(loop_.context().get_executor());
    return open_acceptor<Tcp>(acceptor, endpoint);
  });
  if (error) return listen_failure(error, address);
  return std::unique_ptr<Listener>(
      std::make_unique<ByteListener>(loop_, log_, key_ ? &*key_ : nullptr, std::move(acceptor), count_max, handler));
}

}  // namespace mendfs

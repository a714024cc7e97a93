// A connected socket whose bytes may be sealed on their way. Who reads and writes does not notice. Loop thread only.
#pragma once

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "env/posix/sockets/socket.h"
#include "env/posix/sockets/tls.h"
#include "env/task.h"

namespace mendfs {

class PosixLoop;

class Wire {
 public:
  using error_code = boost::system::error_code;
  /// At most so many pieces of memory are read into at once.
  static constexpr std::size_t kRoomCountMax = 3;

  explicit Wire(Socket socket) : socket_(std::move(socket)) {}
  Wire(Socket socket, std::unique_ptr<TlsSession> tls) : socket_(std::move(socket)), tls_(std::move(tls)) {}

  /// To wait, to close, and to ask about the other side.
  Socket& socket() { return socket_; }
  const Socket& socket() const { return socket_; }
  /// As TlsSession's; empty if it is not sealed.
  const std::string& secret_name() const {
    static const std::string none;
    return tls_ ? tls_->secret_name() : none;
  }
  /// For a wire of the same descriptor.
  std::unique_ptr<TlsSession> take_tls() { return std::move(tls_); }

  /// What there is room for now: the socket must not wait. After would_block the same bytes must be given again.
  std::size_t write_some(std::span<const boost::asio::const_buffer> pieces, error_code& error) {
    return tls_ ? write_sealed(pieces, error) : socket_.write_some(pieces, error);
  }
  /// `handler` (error, size) keeps this alive. It runs from the loop.
  template <class Rooms, class Handler>
  void async_read_some(const Rooms& rooms, Handler handler) {
    if (!tls_) return socket_.async_read_some(rooms, std::move(handler));
    Room room;
    std::copy(boost::asio::buffer_sequence_begin(rooms), boost::asio::buffer_sequence_end(rooms), room.begin());
    read_sealed(room, std::move(handler));
  }

 private:
  using Room = std::array<boost::asio::mutable_buffer, kRoomCountMax>;
  std::size_t write_sealed(std::span<const boost::asio::const_buffer> pieces, error_code& error);
  void read_sealed(const Room& room, std::function<void(const error_code&, std::size_t)> handler);

  Socket socket_;
  std::unique_ptr<TlsSession> tls_;
};

/// False when the deadline came first.
Task<bool> until_ready(PosixLoop* loop, Socket* socket, Socket::wait_type what, Time deadline);

/// Both sides prove that they have the key. Unavailable: why not, as the end of a sentence about the other side.
Task<Result<Wire>> seal(PosixLoop* loop, TlsContext* tls, TlsSide side, Socket socket, Time deadline);

}  // namespace mendfs

// One TCP connection that speaks HTTP, at either end. A message goes out in one piece, and a read is always under way:
// what arrives costs one system call, and that the other side has left is known without asking. Loop thread only.
#pragma once

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "env/future.h"
#include "env/posix/network/http_format.h"
#include "env/posix/sockets/wire.h"
#include "env/posix/system/posix_loop.h"

namespace mendfs {

using HttpRequestParser = boost::beast::http::request_parser<boost::beast::http::string_body>;
using HttpReplyParser = boost::beast::http::response_parser<boost::beast::http::string_body>;

class HttpConnection : public std::enable_shared_from_this<HttpConnection> {
 public:
  using error_code = boost::system::error_code;
  struct Sent {
    error_code error;
    std::size_t size = 0;  // bytes taken by the kernel
  };

  HttpConnection(PosixLoop& loop, Wire wire) : loop_(loop), wire_(std::move(wire)) {}
  HttpConnection(const HttpConnection&) = delete;

  /// Begins to read. Once, before anything else; from then on it lives until close() or release().
  void start();
  /// From now on no send() or receive() waits longer than this: the connection is closed. One timer serves all of them.
  void limit_waits(Duration max);

  /// Sends all of `text`. timed_out when the deadline came first.
  Task<Sent> send(const std::string* text, std::optional<Time> deadline);
  /// Feeds what arrives to one of the two parsers until its message is whole. What comes after that stays.
  /// header_limit: the head, the head of a chunk or a trailer has more than kHttpHeaderSizeMax.
  template <class Parser>
  Task<error_code> receive(Parser* parser, std::optional<Time> deadline);

  /// The other side has neither left nor said anything unasked.
  bool is_quiet() const { return received_.empty() && !error_; }
  void close();

  const Socket& socket() const { return wire_.socket(); }
  const std::string& secret_name() const { return wire_.secret_name(); }
  struct Released {
    Wire wire;
    std::string received;
  };
  /// The wire and what was received and not parsed, for another protocol. Nothing else may be called afterwards.
  Task<Released> release();

 private:
  /// What has arrived. `head_size`: how much of the head the parser has taken so far.
  template <class Parser>
  error_code feed(Parser& parser, std::size_t& head_size);
  Sent write_now(std::string_view text);
  void write_later(std::string_view rest, std::size_t sent, Promise<Sent> promise);
  void read_more();
  void on_read(const error_code& error, std::size_t size);
  /// Until something was read or broke; false when the deadline came first. `since`: when this message began to be
  /// waited for.
  Task<bool> wait_for_read(std::optional<Time> deadline, Time since);
  void check_waits();

  PosixLoop& loop_;
  Wire wire_;
  std::array<char, 16u << 10> staging_;
  std::string received_;
  std::string unsent_;
  error_code error_;  // no more will arrive
  bool reading_ = false;
  bool releasing_ = false;
  std::optional<Promise<Unit>> receiver_;

  Duration wait_max_{0};
  std::optional<Time> waiting_since_;
  TimerId wait_timer_ = 0;
};

/// Closes the connection when it goes, also together with a coroutine that waits on it.
class OwnedConnection {
 public:
  explicit OwnedConnection(std::shared_ptr<HttpConnection> connection) : connection_(std::move(connection)) {}
  OwnedConnection(OwnedConnection&&) noexcept = default;
  OwnedConnection& operator=(OwnedConnection&& other) noexcept {
    std::swap(connection_, other.connection_);
    return *this;
  }
  ~OwnedConnection() {
    if (connection_) connection_->close();
  }
  HttpConnection* operator->() const { return connection_.get(); }

 private:
  std::shared_ptr<HttpConnection> connection_;
};

/// Beast applies its limit to each piece that it is given, not to their sum.
template <class Parser>
boost::system::error_code HttpConnection::feed(Parser& parser, std::size_t& head_size) {
  namespace http = boost::beast::http;
  while (!received_.empty() && !parser.is_done()) {
    const bool is_in_head = !parser.is_header_done();
    // No body in chunks ends with less than "0\r\n\r\n". Boost 1.74 asserts that it is given as much after the "0".
    constexpr std::size_t kLastChunkSize = 5;
    if (!is_in_head && parser.chunked() && received_.size() < kLastChunkSize) break;
    const std::size_t room = kHttpHeaderSizeMax - (is_in_head ? head_size : 0);
    const std::size_t offered = std::min(room, received_.size());
    error_code error;
    parser.eager(!is_in_head);
    const std::size_t taken = parser.put(boost::asio::buffer(received_.data(), offered), error);
    received_.erase(0, taken);
    if (is_in_head) head_size += taken;
    if (error && error != http::error::need_more) return error;
    if (offered == room && (taken == 0 || !parser.is_header_done())) return http::error::header_limit;
    if (taken == 0) break;
  }
  return {};
}

template <class Parser>
Task<boost::system::error_code> HttpConnection::receive(Parser* parser, std::optional<Time> deadline) {
  namespace http = boost::beast::http;
  const std::shared_ptr<HttpConnection> self = shared_from_this();  // its caller may close it and let it go
  const Time since = loop_.now();
  parser->header_limit(kHttpHeaderSizeMax);
  std::size_t head_size = 0;
  while (true) {
    error_code error = feed(*parser, head_size);
    read_more();  // it may have been held back
    if (error || parser->is_done()) co_return error;
    if (error_ == boost::asio::error::eof && parser->got_some()) {
      parser->put_eof(error);
      co_return error;
    }
    if (error_) co_return error_ == boost::asio::error::eof ? error_code(http::error::end_of_stream) : error_;
    const bool in_time = co_await wait_for_read(deadline, since);
    if (!in_time) co_return boost::asio::error::timed_out;
  }
}

}  // namespace mendfs

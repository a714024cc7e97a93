#include "env/posix/network/http_server.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <boost/beast/http.hpp>
#include <chrono>
#include <ctime>
#include <optional>
#include <utility>

#include "env/exceptions.h"
#include "env/future.h"
#include "env/posix/network/frame_connection.h"
#include "env/posix/network/http_connection.h"
#include "env/posix/network/http_format.h"
#include "env/posix/sockets/acceptor.h"
#include "env/posix/sockets/admission.h"
#include "env/posix/sockets/key_keeper.h"
#include "env/posix/sockets/socket.h"

namespace mendfs {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using beast::error_code;

/// A connection from anybody costs memory: more are closed as they come.
constexpr int kConnectionCountMax = 1024;
/// Of those who have no key.
constexpr int kGuestCountMax = 128;
constexpr std::size_t kGuestBodySizeMax = 2u << 20;
/// After an accept failed, most often for want of descriptors.
constexpr auto kAcceptPause = std::chrono::milliseconds(100);

using Request = http::request<http::string_body>;

bool wants_frames(const Request& request) {
  return http::token_list(request[http::field::connection]).exists("upgrade") &&
         beast::iequals(request[http::field::upgrade], kUpgradeProtocol);
}

/// Why a request that Beast has read may not be answered (RFC 9112, 3.2 and 6.3).
std::optional<std::string> flaw_of(const Request& request) {
  const std::size_t host_count = request.count(http::field::host);
  if (host_count > 1 || (host_count == 0 && request.version() >= 11)) return "a request has one Host field\n";
  const bool is_encoded = request.count(http::field::transfer_encoding) > 0;
  if (is_encoded && !beast::iequals(request[http::field::transfer_encoding], "chunked"))
    return "the only Transfer-Encoding is chunked\n";
  return std::nullopt;
}

/// "/metrics" of "/metrics?x=1" and of "http://host/metrics".
std::string path_of_target(std::string_view target) {
  constexpr std::string_view kScheme = "http://";
  target = target.substr(0, target.find('?'));
  if (target.starts_with(kScheme)) target.remove_prefix(std::min(target.find('/', kScheme.size()), target.size()));
  return std::string(target);
}

/// What the request decides of its reply.
struct ReplyForm {
  bool keeps_alive = false;
  bool is_head_only = false;
  bool is_for_http_1_0 = false;
  bool is_for_guest = false;
  bool has_all_rights = false;
};

ReplyForm reply_form_of(const Request& request, Rights rights) {
  const bool is_1_0 = request.version() < 11;
  // HTTP/1.0 knows no chunks: its end of the message may not be ours (RFC 9112, 6.1).
  return {.keeps_alive = request.keep_alive() && !(is_1_0 && request.chunked()),
          .is_head_only = request.method() == http::verb::head,
          .is_for_http_1_0 = is_1_0,
          .is_for_guest = rights != Rights::All,
          .has_all_rights = rights == Rights::All};
}

/// The names are English, as no program of ours sets a locale.
std::string http_date(WallTime now) {
  const std::time_t seconds = now / 1'000'000'000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%a, %d %b %Y %H:%M:%S GMT", &parts)};
}

/// Room for it, nearly always.
constexpr std::size_t kReplyHeadSize = 256;

std::string write_reply(const HttpReply& reply, const ReplyForm& form, WallTime now, const KeyKeeper* keeper) {
  const auto status = static_cast<http::status>(reply.status);
  const auto reason = http::obsolete_reason(status);
  std::string text;
  text.reserve(kReplyHeadSize + reply.body.size());
  text.append("HTTP/1.1 ").append(std::to_string(reply.status)).append(" ").append(reason.data(), reason.size());
  text.append("\r\nDate: ").append(http_date(now));
  text.append("\r\nContent-Type: ").append(reply.content_type);
  text.append("\r\nContent-Length: ").append(std::to_string(reply.body.size())).append("\r\n");
  if (status == http::status::method_not_allowed) text.append("Allow: POST\r\n");  // only XML-RPC refuses methods
  if (reply.reason != Reason::None) text.append(kReasonField).append(": ").append(name_of(reply.reason)).append("\r\n");
  if (form.is_for_guest) text.append(kGuestField).append(": yes\r\n");
  if (keeper != nullptr) text.append(kKeysField).append(": ").append(keeper->own_text()).append("\r\n");
  if (!form.keeps_alive) text.append("Connection: close\r\n");
  if (form.keeps_alive && form.is_for_http_1_0) text.append("Connection: keep-alive\r\n");
  text.append("\r\n");
  if (!form.is_head_only) text.append(reply.body);
  return text;
}

HttpReply make_plain_reply(http::status status, std::string body) {
  return {.status = static_cast<unsigned>(status), .content_type = "text/plain", .body = std::move(body)};
}

HttpReply refusal_of(const error_code& error) {
  http::status status = http::status::bad_request;
  if (error == http::error::body_limit) status = http::status::payload_too_large;
  if (error == http::error::header_limit) status = http::status::request_header_fields_too_large;
  return make_plain_reply(status, error.message() + "\n");
}

std::string write_switch() {
  return fmt::format("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: {}\r\n\r\n",
                     kUpgradeProtocol);
}

/// Of one address, for other machines and for this one; and of one that is open to everybody, if it is another.
struct Acceptors {
  explicit Acceptors(PosixLoop& loop)
      : tcp(loop.context().get_executor()), local(loop.context().get_executor()), open(loop.context().get_executor()) {}
  AcceptorOf<Tcp> tcp;
  AcceptorOf<Unix> local;
  AcceptorOf<Tcp> open;
};

/// One more while it lives.
class GuestCount {
 public:
  explicit GuestCount(std::size_t* count) : count_(count) {
    if (count_ != nullptr) ++*count_;
  }
  ~GuestCount() {
    if (count_ != nullptr) --*count_;
  }
  GuestCount(const GuestCount&) = delete;

 private:
  std::size_t* count_;
};

class HttpListener final : public Listener {
 public:
  HttpListener(PosixLoop& loop, Logger& log, Acceptors acceptors, Admission admission,
               std::shared_ptr<KeyKeeper> keeper, ConnectionHandler& handler)
      : loop_(loop),
        log_(log),
        acceptors_(std::move(acceptors)),
        admission_(std::move(admission)),
        keeper_(std::move(keeper)),
        handler_(handler),
        guest_handler_(dynamic_cast<GuestHandler*>(&handler)) {
    scope_.spawn(accept_all(&acceptors_.tcp));
    scope_.spawn(accept_all(&acceptors_.local));
    if (acceptors_.open.is_open()) scope_.spawn(accept_all(&acceptors_.open));
  }

  Address address() const override { return to_address(acceptors_.tcp.local_endpoint()); }

 private:
  struct Accepted {
    error_code error;
    Socket socket;
  };

  template <class Protocol>
  Task<void> accept_all(AcceptorOf<Protocol>* acceptor);
  Task<void> serve(Socket socket);
  Task<bool> serve_request(HttpConnection* connection, Rights rights);
  /// Whether the connection goes on to another request.
  Task<bool> send_reply(HttpConnection* connection, HttpReply reply, ReplyForm form);
  std::optional<HttpReply> ask_keeper(const HttpConnection& connection, const HttpRequest& request, Rights rights);
  Task<HttpReply> ask_handler(HttpRequest request, Rights rights);
  Task<void> serve_frames(HttpConnection* connection);

  PosixLoop& loop_;
  Logger& log_;
  Acceptors acceptors_;
  Admission admission_;
  std::shared_ptr<KeyKeeper> keeper_;  // may be null
  ConnectionHandler& handler_;
  GuestHandler* guest_handler_;  // null: it answers nobody without a key
  std::size_t guest_count_ = 0;
  Scope scope_;  // all coroutines, one for each connection and those that accept; the first to be destroyed
};

template <class Protocol>
Task<void> HttpListener::accept_all(AcceptorOf<Protocol>* acceptor) {
  bool failing = false;  // said once, until it succeeds again
  while (true) {
    auto pair = make_promise<Accepted>(loop_);
    acceptor->async_accept([promise = pair.first](const error_code& error, SocketOf<Protocol> socket) {
      promise.set(Accepted{error, std::move(socket)});
    });
    Accepted accepted = co_await pair.second;
    const bool is_too_many = scope_.count() > kConnectionCountMax + admission_.newcomer_count() + guest_count_;
    const bool fails = accepted.error || is_too_many;
    if (fails && !failing)
      log_.warn("connections are not taken address={} reason=\"{}\"", to_string(address()),
                is_too_many ? "there are too many" : accepted.error.message());
    failing = fails;
    if (accepted.error) {
      co_await sleep_for(loop_, kAcceptPause);
    } else if (!is_too_many) {
      scope_.spawn(serve(std::move(accepted.socket)));
    }
  }
}

Task<void> HttpListener::serve(Socket socket) {
  std::optional<Admission::Admitted> admitted = co_await admission_.admit(std::move(socket));
  if (!admitted) co_return;
  const Rights rights = admitted->rights;
  const GuestCount guest(rights == Rights::All ? nullptr : &guest_count_);
  if (guest_count_ > kGuestCountMax) co_return;
  const OwnedConnection connection(std::make_shared<HttpConnection>(loop_, std::move(admitted->wire)));
  connection->start();
  connection->limit_waits(kHttpWaitMax);
  bool go_on = true;
  while (go_on) go_on = co_await serve_request(connection.operator->(), rights);
}

/// Nothing if the request is for the handler. That never hears of a caller with a token.
std::optional<HttpReply> HttpListener::ask_keeper(const HttpConnection& connection, const HttpRequest& request,
                                                  Rights rights) {
  if (rights == Rights::None && !connection.secret_name().empty()) {
    std::optional<Grant> grant;
    if (keeper_ && request.target == kGrantTarget)
      grant = keeper_->grant(connection.secret_name(), peer_name(connection.socket()), request.body);
    if (grant) return make_plain_reply(http::status::ok, grant->text());
    return make_plain_reply(http::status::forbidden, "a token only fetches the key, and only while it is valid\n");
  }
  if (!keeper_ || request.target != kKeysTarget || !allows(rights, Rights::Status)) return std::nullopt;
  return make_plain_reply(http::status::ok, keeper_->report().text());
}

Task<HttpReply> HttpListener::ask_handler(HttpRequest request, Rights rights) {
  const std::string target = request.target;
  try {
    if (rights == Rights::All) co_return co_await handler_.on_request(std::move(request));
    if (guest_handler_ != nullptr) co_return co_await guest_handler_->on_guest(std::move(request), rights);
  } catch (const std::exception& exception) {
    const Error error = error_from_exception(exception);
    log_.error("a request failed target={} error=\"{}\"", target, error.message);
    co_return make_plain_reply(http::status::internal_server_error, error.message + "\n");
  }
  co_return make_plain_reply(http::status::forbidden, "this server answers only those who have its key (--key)\n");
}

/// Whether the connection goes on to another request.
Task<bool> HttpListener::serve_request(HttpConnection* connection, Rights rights) {
  HttpRequestParser parser;
  parser.body_limit(rights == Rights::All ? kHttpBodySizeMax : kGuestBodySizeMax);
  const error_code error = co_await connection->receive(&parser, std::nullopt);
  if (error) {
    const bool is_gone = error == http::error::end_of_stream || error.category() == asio::error::get_system_category();
    if (is_gone) co_return false;
    log_.debug("closing a connection peer={} reason={}", peer_name(connection->socket()), error.message());
    const ReplyForm closing;
    co_return co_await send_reply(connection, refusal_of(error), closing);
  }
  Request request = parser.release();
  ReplyForm form = reply_form_of(request, rights);
  if (const std::optional<std::string> flaw = flaw_of(request)) {
    form.keeps_alive = false;
    co_return co_await send_reply(connection, make_plain_reply(http::status::bad_request, *flaw), form);
  }
  if (keeper_ && rights == Rights::All) {
    const auto said = request[kKeysField];
    keeper_->hear_caller({said.data(), said.size()}, connection->secret_name());
  }
  if (wants_frames(request) && rights == Rights::All) {
    co_await serve_frames(connection);
    co_return false;
  }

  HttpRequest asked;
  asked.method = std::string(request.method_string());
  asked.target = path_of_target({request.target().data(), request.target().size()});
  asked.body = std::move(request.body());
  std::optional<HttpReply> answer = ask_keeper(*connection, asked, rights);
  if (!answer) answer = co_await ask_handler(std::move(asked), rights);
  co_return co_await send_reply(connection, std::move(*answer), form);
}

Task<bool> HttpListener::send_reply(HttpConnection* connection, HttpReply reply, ReplyForm form) {
  const std::string text = write_reply(reply, form, loop_.wall_now(), form.has_all_rights ? keeper_.get() : nullptr);
  const HttpConnection::Sent sent = co_await connection->send(&text, std::nullopt);
  co_return !sent.error && form.keeps_alive;
}

Task<void> HttpListener::serve_frames(HttpConnection* connection) {
  const std::string text = write_switch();
  const HttpConnection::Sent sent = co_await connection->send(&text, std::nullopt);
  if (sent.error) co_return;
  std::shared_ptr<FrameStream> stream;
  {
    HttpConnection::Released released = co_await connection->release();
    stream = make_frame_stream(loop_, log_, std::move(released.wire), bytes_of(released.received));
  }
  co_await handler_.on_stream(stream);
  stream->close();
}

/// One attempt.
error_code open_acceptors(Acceptors& acceptors, const Tcp::endpoint& endpoint,
                          const std::optional<Tcp::endpoint>& open) {
  error_code error = open_acceptor<Tcp>(acceptors.tcp, endpoint);
  if (error) return error;
  const Tcp::endpoint bound = acceptors.tcp.local_endpoint(error);
  if (!error) error = open_acceptor<Unix>(acceptors.local, local_endpoint_of(bound));
  const bool is_reached =
      open && open->port() == bound.port() && (bound.address().is_unspecified() || bound.address() == open->address());
  return error || !open || is_reached ? error : open_acceptor<Tcp>(acceptors.open, *open);
}

}  // namespace

Result<std::unique_ptr<Listener>> listen_http(PosixLoop& loop, Logger& log, const Address& address,
                                              const Access& access, ConnectionHandler& handler) {
  MENDFS_TRY(const Tcp::endpoint endpoint, resolve_now(loop, address));
  std::optional<Tcp::endpoint> open;
  if (access.open_address) {
    MENDFS_TRY(open, resolve_now(loop, *access.open_address));
  }
  Acceptors acceptors(loop);
  const error_code error = open_when_free(loop, [&] {
    acceptors = Acceptors(loop);
    return open_acceptors(acceptors, endpoint, open);
  });
  if (error) return listen_failure(error, acceptors.open.is_open() ? *access.open_address : address);
  Admission admission(loop, log, access.tls, endpoint, open);
  return std::unique_ptr<Listener>(
      std::make_unique<HttpListener>(loop, log, std::move(acceptors), std::move(admission), access.keeper, handler));
}

}  // namespace mendfs

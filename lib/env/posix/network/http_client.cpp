#include "env/posix/network/http_client.h"

#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/beast/http.hpp>
#include <optional>
#include <utility>

#include "env/future.h"
#include "env/posix/network/frame_connection.h"
#include "env/posix/network/http_format.h"
#include "env/posix/sockets/key_keeper.h"

namespace mendfs {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using beast::error_code;

/// Each takes a connection; a server allows four times as many from everybody. More requests than this wait: a client
/// with thousands of files to report has them all at once.
constexpr std::size_t kRequestsMax = 256;
/// Idle connections kept for each server.
constexpr std::size_t kKeptMax = 16;

Error unavailable(const Address& server, std::string why, Reason reason = Reason::None) {
  // A body for people ends its line; this becomes a part of a sentence.
  while (!why.empty() && why.back() == '\n') why.pop_back();
  const char* state = reason == Reason::Starting ? "is not ready yet" : "does not answer";
  return {ErrorCode::Unavailable, reason, fmt::format("{} {}: {}", to_string(server), state, why)};
}

Error turned_away(const Address& server, const http::response<http::string_body>& reply) {
  const auto name = reply[kReasonField];
  return unavailable(server, reply.body(), received_reason({name.data(), name.size()}));
}

Error nobody_listens() { return {ErrorCode::Unavailable, Reason::NobodyListens, "nobody listens there"}; }

Error outcome_unknown(const Address& server, const std::string& reason) {
  return {ErrorCode::OutcomeUnknown, fmt::format("{} gave no answer: {}", to_string(server), reason)};
}

/// Room for it, nearly always.
constexpr std::size_t kRequestHeadSize = 256;

std::string make_request(const Address& server, const std::string& target, const std::string& body,
                         const KeyKeeper* keeper) {
  std::string request;
  request.reserve(kRequestHeadSize + target.size() + body.size());
  request.append("POST ").append(target).append(" HTTP/1.1\r\nHost: ").append(to_string(server));
  if (keeper != nullptr) request.append("\r\n").append(kKeysField).append(": ").append(keeper->own_text());
  request.append("\r\nUser-Agent: mendfs\r\nContent-Type: text/xml\r\nContent-Length: ");
  request.append(std::to_string(body.size())).append("\r\n\r\n").append(body);
  return request;
}

std::string make_upgrade(const Address& server) {
  return fmt::format("GET {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: mendfs\r\nConnection: Upgrade\r\nUpgrade: {}\r\n\r\n",
                     kUpgradeTarget, to_string(server), kUpgradeProtocol);
}

/// A socket can be bound to the machine's own addresses only.
bool is_of_this_machine(const asio::ip::address& address) {
  if (address.is_loopback()) return true;
  asio::io_context context;
  asio::ip::udp::socket socket(context);
  error_code error;
  const asio::ip::udp::endpoint endpoint(address, 0);
  socket.open(endpoint.protocol(), error);
  if (!error) socket.bind(endpoint, error);
  return !error;
}

/// Names under which a server of this machine may listen for this address, the likeliest first.
std::vector<Unix::endpoint> local_endpoints_of(const std::vector<Tcp::endpoint>& endpoints) {
  std::vector<Unix::endpoint> names;
  for (const Tcp::endpoint& endpoint : endpoints) {
    names.push_back(local_endpoint_of(endpoint));
    if (!is_of_this_machine(endpoint.address())) continue;
    // It listens on all of them.
    names.push_back(local_endpoint_of({asio::ip::address_v4::any(), endpoint.port()}));
    names.push_back(local_endpoint_of({asio::ip::address_v6::any(), endpoint.port()}));
  }
  return names;
}

/// Some calls take minutes. Without probes, a connection that broke unnoticed would keep them waiting to their
/// deadline. A Unix socket refuses these options, and needs none.
void probe_when_silent(Socket& socket) {
  const auto set = [&](int level, int option, int value) {
    (void)::setsockopt(socket.native_handle(), level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 2);
  set(IPPROTO_TCP, TCP_KEEPCNT, 5);
}

std::shared_ptr<HttpConnection> start_connection(PosixLoop& loop, Wire wire) {
  probe_when_silent(wire.socket());
  auto connection = std::make_shared<HttpConnection>(loop, std::move(wire));
  connection->start();
  return connection;
}

/// It broke, or ended early; anything else is not HTTP, or too much of it.
bool is_broken(const error_code& error) {
  return error.category() != http::make_error_code(http::error::bad_value).category() ||
         error == http::error::end_of_stream || error == http::error::partial_message;
}

/// Root and a server's own user always have all rights.
bool may_be_guest(const Socket& local) {
  if (::geteuid() == 0) return false;
  const std::optional<Person> server = person_behind(local);
  return !server || server->user != ::geteuid();
}

/// Whether the server gives all rights to this process without a look at its key.
Task<bool> has_all_rights(HttpConnection* connection, Address server, Time deadline) {
  const std::string request = fmt::format("HEAD /health HTTP/1.1\r\nHost: {}\r\n\r\n", to_string(server));
  const HttpConnection::Sent sent = co_await connection->send(&request, deadline);
  if (sent.error) co_return false;
  HttpReplyParser parser;
  parser.skip(true);
  const error_code error = co_await connection->receive(&parser, deadline);
  co_return !error && parser.get().count(kGuestField) == 0;
}

}  // namespace

HttpClient::HttpClient(PosixLoop& loop, Logger& log, const Access& access)
    : loop_(loop), log_(log), tls_(access.tls), keeper_(access.keeper), is_always_sealed_(access.is_always_sealed) {}
HttpClient::~HttpClient() = default;

/// Anybody may take a name in the abstract namespace, also that of a server on another machine: only root's and our own
/// processes are believed to be servers, and those that may have the key.
bool HttpClient::is_trusted(const Socket& local) const {
  const std::optional<Person> person = person_behind(local);
  if (!person) return false;
  return tls_ ? tls_->key().is_for(*person) : person->user == 0 || person->user == ::geteuid();
}

/// Nothing when nobody of this machine listens at any of these addresses, or is too busy to accept. The kernel says so
/// at once; Asio would wait.
std::optional<Socket> HttpClient::connect_locally(const std::vector<Tcp::endpoint>& endpoints) const {
  if (is_always_sealed_) return std::nullopt;
  for (const Unix::endpoint& local : local_endpoints_of(endpoints)) {
    SocketOf<Unix> socket(loop_.context().get_executor());
    error_code error;
    socket.open(Unix(), error);
    if (!error) socket.non_blocking(true, error);
    if (error || ::connect(socket.native_handle(), local.data(), static_cast<socklen_t>(local.size())) != 0) continue;
    Socket connected(std::move(socket));
    if (is_trusted(connected)) return connected;
  }
  return std::nullopt;
}

Task<Result<std::string>> HttpClient::post(Address server, std::string target, std::string body, Time deadline) {
  Places& places = places_.try_emplace(server, loop_, kRequestsMax).first->second;
  const std::optional<Places::Guard> place = co_await places.take(deadline);
  if (!place) co_return unavailable(server, "too many requests before this one");
  const std::string request = make_request(server, target, body, keeper_.get());
  if (std::optional<OwnedConnection> kept = take_kept(server)) {
    Exchanged exchanged = co_await exchange(std::move(*kept), &request, server, deadline);
    // When not one byte of it was taken, the server went away a moment ago, and may be back already.
    if (exchanged.answer.ok() || exchanged.any_sent) co_return std::move(exchanged.answer);
  }
  MENDFS_CO_TRY(OwnedConnection fresh, co_await open(server, deadline));
  Exchanged exchanged = co_await exchange(std::move(fresh), &request, server, deadline);
  co_return std::move(exchanged.answer);
}

Task<HttpClient::Exchanged> HttpClient::exchange(OwnedConnection connection, const std::string* request, Address server,
                                                 Time deadline) {
  const HttpConnection::Sent sent = co_await connection->send(request, deadline);
  if (sent.error) {
    const bool any_sent = sent.size > 0 || sent.error == asio::error::timed_out;
    const std::string reason = sent.error.message();
    co_return Exchanged{any_sent ? outcome_unknown(server, reason) : unavailable(server, reason), any_sent};
  }
  HttpReplyParser parser;
  parser.body_limit(kHttpBodySizeMax);
  const error_code error = co_await connection->receive(&parser, deadline);
  if (error == asio::error::timed_out) co_return Exchanged{outcome_unknown(server, "the time is up")};
  if (error && is_broken(error)) co_return Exchanged{outcome_unknown(server, error.message())};
  if (error)
    co_return Exchanged{
        Error{ErrorCode::Malformed, fmt::format("{} gave no valid reply: {}", to_string(server), error.message())}};
  http::response<http::string_body> reply = parser.release();
  if (keeper_) {
    const auto said = reply[kKeysField];
    keeper_->hear({said.data(), said.size()}, connection->secret_name());
  }
  if (reply.keep_alive()) keep(server, std::move(connection));
  const bool is_refused = reply.result() == http::status::forbidden;  // for want of a key
  if (is_refused || reply.result() == http::status::service_unavailable)
    co_return Exchanged{turned_away(server, reply)};
  if (reply.result() != http::status::ok)
    co_return Exchanged{Error{ErrorCode::Malformed, fmt::format("{} answers HTTP status {}: is it a mendfs server?",
                                                                to_string(server), reply.result_int())}};
  co_return Exchanged{std::move(reply.body())};
}

Task<Result<std::shared_ptr<FrameStream>>> HttpClient::connect(Address server, Time deadline) {
  MENDFS_CO_TRY(OwnedConnection connection, co_await open(server, deadline));
  const std::string request = make_upgrade(server);
  const HttpConnection::Sent sent = co_await connection->send(&request, deadline);
  if (sent.error) co_return unavailable(server, sent.error.message());
  HttpReplyParser parser;
  const error_code error = co_await connection->receive(&parser, deadline);
  if (error == asio::error::timed_out) co_return unavailable(server, "the time is up");
  if (error) co_return unavailable(server, error.message());
  if (parser.get().result() == http::status::forbidden) co_return turned_away(server, parser.get());
  if (parser.get().result() != http::status::switching_protocols)
    co_return Error{ErrorCode::Malformed, fmt::format("{} does not speak the block protocol", to_string(server))};
  HttpConnection::Released released = co_await connection->release();
  co_return make_frame_stream(loop_, log_, std::move(released.wire), bytes_of(released.received));
}

Task<Result<OwnedConnection>> HttpClient::open(Address server, Time deadline) {
  MENDFS_CO_TRY(const std::vector<Tcp::endpoint> endpoints, co_await resolve(server, deadline));
  if (std::optional<Socket> local = connect_locally(endpoints)) {
    OwnedConnection connection(start_connection(loop_, Wire(std::move(*local))));
    if (!tls_ || !may_be_guest(connection->socket())) co_return connection;
    // A user with a copy of the key may not be able to read the server's file, and has to show the copy by TLS.
    const bool is_enough = co_await has_all_rights(connection.operator->(), server, deadline);
    if (is_enough) co_return connection;
  }
  Result<Wire> wire = co_await connect_by_tcp(endpoints, TlsSide::Connects, deadline);
  // The old key has ended there, and this process is about to hear so.
  if (wire.reason() == Reason::WrongKey && tls_ && tls_->key().lines().has_new)
    wire = co_await connect_by_tcp(endpoints, TlsSide::ConnectsWithNewKey, deadline);
  if (!wire.ok()) co_return unavailable(server, wire.error().message, wire.reason());
  co_return OwnedConnection(start_connection(loop_, std::move(*wire)));
}

/// An error is the end of a sentence about the server.
Task<Result<Wire>> HttpClient::connect_by_tcp(std::vector<Tcp::endpoint> endpoints, TlsSide side, Time deadline) {
  struct Connecting {
    Connecting(asio::io_context& context, std::vector<Tcp::endpoint> all)
        : socket(context.get_executor()), endpoints(std::move(all)) {}
    SocketOf<Tcp> socket;
    std::vector<Tcp::endpoint> endpoints;
  };
  // Kept alive by the attempt, which goes on when nobody waits for it any more.
  auto connecting = std::make_shared<Connecting>(loop_.context(), std::move(endpoints));
  auto pair = make_promise<error_code>(loop_);
  asio::async_connect(connecting->socket, connecting->endpoints,
                      [connecting, promise = pair.first](const error_code& error, const Tcp::endpoint& /*endpoint*/) {
                        promise.set(error);
                      });
  const std::optional<error_code> done = co_await pair.second.until(deadline);
  if (!done) {
    error_code ignored;
    connecting->socket.close(ignored);
    co_return Error(ErrorCode::Unavailable, "the time is up");
  }
  if (*done == asio::error::connection_refused) co_return nobody_listens();
  if (*done) co_return Error(ErrorCode::Unavailable, done->message());

  // TCP connects a port that nobody listens on with itself when the kernel happens to choose it as the source.
  error_code error;
  if (connecting->socket.local_endpoint(error) == connecting->socket.remote_endpoint(error)) co_return nobody_listens();
  Socket socket(std::move(connecting->socket));
  if (!tls_) co_return Wire(std::move(socket));
  co_return co_await seal(&loop_, tls_.get(), side, std::move(socket), deadline);
}

Task<Result<std::vector<Tcp::endpoint>>> HttpClient::resolve(Address server, Time deadline) {
  error_code error;
  const auto literal = asio::ip::make_address(server.host, error);
  std::vector<Tcp::endpoint> endpoints;
  if (!error) {
    endpoints.emplace_back(literal, server.port);
    co_return endpoints;
  }

  struct Resolved {
    error_code error;
    Tcp::resolver::results_type results;
  };
  auto resolver = std::make_shared<Tcp::resolver>(loop_.context());
  auto pair = make_promise<Resolved>(loop_);
  resolver->async_resolve(
      server.host, std::to_string(server.port),
      [resolver, promise = pair.first](const error_code& failed, Tcp::resolver::results_type results) {
        promise.set(Resolved{failed, std::move(results)});
      });
  const std::optional<Resolved> resolved = co_await pair.second.until(deadline);
  if (!resolved) co_return unavailable(server, "the time is up");
  if (resolved->error) co_return unavailable(server, resolved->error.message());
  for (const auto& entry : resolved->results) endpoints.push_back(entry.endpoint());
  co_return endpoints;
}

Task<Result<void>> HttpClient::look_up(Address server, Time deadline) {
  const Result<std::vector<Tcp::endpoint>> found = co_await resolve(std::move(server), deadline);
  co_return found.ok() ? Result<void>() : found.error();
}

Task<Address> HttpClient::present_address(Address own, Address peer) {
  error_code error;
  const auto literal = asio::ip::make_address(own.host, error);
  if (error || is_of_this_machine(literal)) co_return own;
  const Result<std::vector<Tcp::endpoint>> there =
      co_await resolve(std::move(peer), loop_.now() + std::chrono::seconds(1));
  if (!there.ok() || there->empty()) co_return own;
  // Connecting a datagram socket sends nothing. It chooses the address that a packet would come from.
  asio::ip::udp::socket socket(loop_.context());
  socket.connect({there->front().address(), there->front().port()}, error);
  if (error) co_return own;
  const auto local = socket.local_endpoint(error);
  co_return error ? own : Address{local.address().to_string(), own.port};
}

std::optional<OwnedConnection> HttpClient::take_kept(const Address& server) {
  drop_idle();
  const auto found = kept_.find(server);
  if (found == kept_.end()) return std::nullopt;
  std::vector<Kept>& list = found->second;
  while (!list.empty()) {
    OwnedConnection connection = std::move(list.back().connection);
    list.pop_back();
    if (connection->is_quiet()) return connection;
  }
  return std::nullopt;
}

void HttpClient::keep(const Address& server, OwnedConnection connection) {
  drop_idle();
  std::vector<Kept>& list = kept_[server];
  if (list.size() < kKeptMax) list.push_back({std::move(connection), loop_.now()});
}

void HttpClient::drop_idle() {
  const Time oldest = loop_.now() - kHttpIdleMax;
  for (auto entry = kept_.begin(); entry != kept_.end();) {
    std::erase_if(entry->second, [oldest](const Kept& kept) { return kept.since < oldest; });
    entry = entry->second.empty() ? kept_.erase(entry) : std::next(entry);
  }
}

}  // namespace mendfs

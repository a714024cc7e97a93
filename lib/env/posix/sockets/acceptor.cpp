#include "env/posix/sockets/acceptor.h"

#include <fmt/core.h>

#include <boost/asio/ip/address.hpp>
#include <chrono>
#include <thread>

namespace mendfs {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr auto kListenWaitMax = std::chrono::milliseconds(300);
constexpr auto kListenPause = std::chrono::milliseconds(10);

}  // namespace

Error listen_failure(const error_code& error, const Address& address) {
  if (error == asio::error::address_in_use)
    return {ErrorCode::Busy,
            fmt::format("port {} is in use: stop what listens there or choose another port", address.port)};
  return {ErrorCode::Io, fmt::format("cannot listen on {}: {}", to_string(address), error.message())};
}

Result<Tcp::endpoint> resolve_now(PosixLoop& loop, const Address& address) {
  error_code error;
  const auto literal = asio::ip::make_address(address.host, error);
  if (!error) return Tcp::endpoint(literal, address.port);
  Tcp::resolver resolver(loop.context());
  const auto found = resolver.resolve(address.host, std::to_string(address.port), error);
  if (error || found.empty()) return listen_failure(error, address);
  return found.begin()->endpoint();
}

error_code open_when_free(PosixLoop& loop, const std::function<error_code()>& open) {
  const Time deadline = loop.now() + kListenWaitMax;
  error_code error = open();
  while (error == asio::error::address_in_use && loop.now() < deadline) {
    std::this_thread::sleep_for(kListenPause);
    error = open();
  }
  return error;
}

}  // namespace mendfs

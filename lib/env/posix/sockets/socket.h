// The socket types of this folder, without Asio's type-erased executors.
//
// A server listens on its TCP port and, under a name made of that address, on a Unix socket in the kernel's abstract
// namespace. Who connects from the same machine finds the latter: a message through it costs half of what the loopback
// device takes (docs/decisions/0016-within-one-machine.md).
#pragma once

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <cstring>
#include <string>

#include "env/network.h"

namespace mendfs {

using Tcp = boost::asio::ip::tcp;
using Unix = boost::asio::local::stream_protocol;
using SocketExecutor = boost::asio::io_context::executor_type;
/// Of either kind.
using Socket = boost::asio::basic_stream_socket<boost::asio::generic::stream_protocol, SocketExecutor>;
template <class Protocol>
using SocketOf = boost::asio::basic_stream_socket<Protocol, SocketExecutor>;
template <class Protocol>
using AcceptorOf = boost::asio::basic_socket_acceptor<Protocol, SocketExecutor>;

inline Address to_address(const Tcp::endpoint& endpoint) { return {endpoint.address().to_string(), endpoint.port()}; }

/// Where whoever listens at a TCP address is found from within its machine (unix(7), "Abstract sockets").
inline Unix::endpoint local_endpoint_of(const Tcp::endpoint& endpoint) {
  return Unix::endpoint(std::string(1, '\0') + "mendfs " + to_string(to_address(endpoint)));
}

/// Requires: it is one of TCP. An IPv4 address that comes as one of IPv6 is told as what it is.
inline Tcp::endpoint to_tcp(const Socket::endpoint_type& endpoint) {
  namespace ip = boost::asio::ip;
  Tcp::endpoint tcp;
  std::memcpy(tcp.data(), endpoint.data(), endpoint.size());
  tcp.resize(endpoint.size());
  if (tcp.address().is_v6() && tcp.address().to_v6().is_v4_mapped())
    tcp.address(ip::make_address_v4(ip::v4_mapped, tcp.address().to_v6()));
  return tcp;
}

/// Both ends are on one machine, in one network namespace.
inline bool is_local(const Socket& socket) {
  boost::system::error_code error;
  return socket.remote_endpoint(error).protocol().family() == AF_UNIX && !error;
}

/// The other side's address, for messages.
inline std::string peer_name(const Socket& socket) {
  boost::system::error_code error;
  const auto endpoint = socket.remote_endpoint(error);
  if (error) return "a peer that has gone";
  if (endpoint.protocol().family() == AF_UNIX) return "a process of this machine";
  return to_string(to_address(to_tcp(endpoint)));
}

}  // namespace mendfs

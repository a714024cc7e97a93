// How the servers of this folder come to listen on an address.
#pragma once

#include <functional>

#include "base/error.h"
#include "env/network.h"
#include "env/posix/sockets/socket.h"
#include "env/posix/system/posix_loop.h"

namespace mendfs {

/// Waits for the name service, as only a program's start may.
Result<Tcp::endpoint> resolve_now(PosixLoop& loop, const Address& address);
/// The sentence for whoever started the program.
Error listen_failure(const boost::system::error_code& error, const Address& address);

template <class Protocol>
boost::system::error_code open_acceptor(AcceptorOf<Protocol>& acceptor, const typename Protocol::endpoint& endpoint) {
  namespace asio = boost::asio;
  boost::system::error_code error;
  acceptor.open(endpoint.protocol(), error);
  // A port is free at once after a kill: connections of the dead process that linger do not count.
  if (!error) acceptor.set_option(asio::socket_base::reuse_address(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
  return error;
}

/// Calls `open` until the port is free, for a moment: a process that was killed just now, and whose directory is free
/// already, may still hold it.
boost::system::error_code open_when_free(PosixLoop& loop, const std::function<boost::system::error_code()>& open);

}  // namespace mendfs

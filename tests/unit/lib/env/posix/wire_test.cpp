#include "env/posix/sockets/wire.h"

#include <sys/socket.h>

#include <catch2/catch.hpp>

#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a wait for a socket goes on if it is woken with nothing to read", "[posix]") {
  PosixLoop loop;
  AcceptorOf<Tcp> acceptor(loop.context().get_executor(), Tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
  SocketOf<Tcp> peer(loop.context().get_executor());
  peer.connect(acceptor.local_endpoint());
  Socket socket(acceptor.accept());
  const auto wait = [&](Duration patience) {
    return run_to_end(loop, until_ready(&loop, &socket, Socket::wait_read, loop.now() + patience));
  };

  // Both waits end with the same event, and this one takes the byte.
  char byte = 0;
  socket.async_wait(Socket::wait_read,
                    [&](const boost::system::error_code&) { CHECK(::recv(socket.native_handle(), &byte, 1, 0) == 1); });
  loop.call_at(loop.now() + 1ms, [&] { CHECK(::send(peer.native_handle(), "x", 1, 0) == 1); });
  while (byte != 'x') REQUIRE_FALSE(wait(20ms));

  SECTION("a byte ends it") { REQUIRE(::send(peer.native_handle(), "y", 1, 0) == 1); }
  SECTION("the peer's end ends it") { peer.close(); }
  SECTION("its own end ends it") { socket.close(); }
  CHECK(wait(1min));
}

}  // namespace
}  // namespace mendfs

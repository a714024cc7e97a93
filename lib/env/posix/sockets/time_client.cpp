#include "env/posix/sockets/time_client.h"

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <memory>
#include <string>
#include <utility>

#include "env/future.h"
#include "env/sntp.h"

namespace mendfs {
namespace {

using Udp = boost::asio::ip::udp;
using boost::system::error_code;

/// Lives as long as Asio works for it.
struct Asking : std::enable_shared_from_this<Asking> {
  Asking(PosixLoop& its_loop, Promise<Result<WallTime>> its_promise)
      : loop(its_loop), promise(std::move(its_promise)), resolver(loop.context()), socket(loop.context()) {}

  void give_up(const error_code& error) { promise.set(Error{ErrorCode::Unavailable, error.message()}); }
  void send(const Udp::endpoint& server);
  void close() {
    resolver.cancel();
    error_code ignored;
    socket.close(ignored);
  }

  PosixLoop& loop;
  Promise<Result<WallTime>> promise;
  Udp::resolver resolver;
  Udp::socket socket;
  std::string question;
  std::array<char, 512> room{};
};

void Asking::send(const Udp::endpoint& server) {
  error_code error;
  socket.open(server.protocol(), error);
  if (!error) socket.connect(server, error);  // so that nothing comes from others
  question = sntp_question(loop.wall_now());
  if (!error) socket.send(boost::asio::buffer(question), 0, error);
  if (error) return give_up(error);
  socket.async_receive(boost::asio::buffer(room),
                       [self = shared_from_this()](const error_code& failure, std::size_t size) {
                         if (failure) return self->give_up(failure);
                         const std::string answer(self->room.data(), size);
                         self->promise.set(sntp_lead(self->question, answer, self->loop.wall_now()));
                       });
}

}  // namespace

Task<Result<WallTime>> ask_time_server(PosixLoop& loop, Address server, Time deadline) {
  auto pair = make_promise<Result<WallTime>>(loop);
  const auto asking = std::make_shared<Asking>(loop, pair.first);
  asking->resolver.async_resolve(server.host, std::to_string(server.port),
                                 [asking](const error_code& error, const Udp::resolver::results_type& found) {
                                   if (error) return asking->give_up(error);
                                   asking->send(found.begin()->endpoint());
                                 });
  std::optional<Result<WallTime>> lead = co_await pair.second.until(deadline);
  asking->close();
  if (!lead) co_return Error{ErrorCode::Unavailable, "the time server " + to_string(server) + " does not answer"};
  co_return std::move(*lead);
}

}  // namespace mendfs

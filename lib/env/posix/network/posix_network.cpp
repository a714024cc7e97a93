#include "env/posix/network/posix_network.h"

#include <utility>

#include "env/posix/network/http_client.h"
#include "env/posix/network/http_server.h"

namespace mendfs {

PosixNetwork::PosixNetwork(PosixLoop& loop, Logger& log, Access access)
    : loop_(loop), log_(log), access_(std::move(access)), client_(std::make_unique<HttpClient>(loop, log, access_)) {}

PosixNetwork::~PosixNetwork() = default;

Result<std::unique_ptr<Listener>> PosixNetwork::listen(const Address& address, ConnectionHandler& handler) {
  return listen_http(loop_, log_, address, access_, handler);
}

Task<Result<std::string>> PosixNetwork::post(Address server, std::string target, std::string body, Time deadline) {
  return client_->post(std::move(server), std::move(target), std::move(body), deadline);
}

Task<Result<std::shared_ptr<FrameStream>>> PosixNetwork::connect(Address server, Time deadline) {
  return client_->connect(std::move(server), deadline);
}

Task<Result<void>> PosixNetwork::look_up(Address server, Time deadline) {
  return client_->look_up(std::move(server), deadline);
}

Task<Address> PosixNetwork::present_address(Address own, Address peer) {
  return client_->present_address(std::move(own), std::move(peer));
}

}  // namespace mendfs

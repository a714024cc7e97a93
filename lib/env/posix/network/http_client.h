// Requests to servers over kept connections, and connections upgraded to frames.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "env/network.h"
#include "env/places.h"
#include "env/posix/network/http_connection.h"
#include "env/posix/sockets/socket.h"
#include "env/posix/sockets/tls.h"
#include "env/posix/system/posix_loop.h"

namespace mendfs {

class HttpClient {
 public:
  HttpClient(PosixLoop& loop, Logger& log, const Access& access);
  ~HttpClient();

  /// As Network::post and Network::connect.
  Task<Result<std::string>> post(Address server, std::string target, std::string body, Time deadline);
  Task<Result<std::shared_ptr<FrameStream>>> connect(Address server, Time deadline);
  /// As Network's.
  Task<Result<void>> look_up(Address server, Time deadline);
  Task<Address> present_address(Address own, Address peer);

 private:
  struct Kept {
    OwnedConnection connection;
    Time since;
  };
  struct Exchanged {
    Result<std::string> answer;
    bool any_sent = true;  // of the request, as far as is known
  };

  bool is_trusted(const Socket& local) const;
  std::optional<Socket> connect_locally(const std::vector<Tcp::endpoint>& endpoints) const;
  Task<Result<OwnedConnection>> open(Address server, Time deadline);
  Task<Result<Wire>> connect_by_tcp(std::vector<Tcp::endpoint> endpoints, TlsSide side, Time deadline);
  Task<Result<std::vector<Tcp::endpoint>>> resolve(Address server, Time deadline);
  Task<Exchanged> exchange(OwnedConnection connection, const std::string* request, Address server, Time deadline);

  std::optional<OwnedConnection> take_kept(const Address& server);
  void keep(const Address& server, OwnedConnection connection);
  void drop_idle();

  PosixLoop& loop_;
  Logger& log_;
  std::shared_ptr<TlsContext> tls_;  // these as in Access
  std::shared_ptr<KeyKeeper> keeper_;
  bool is_always_sealed_;
  std::map<Address, std::vector<Kept>> kept_;
  std::map<Address, Places> places_;  // for the requests on their way to each server
};

}  // namespace mendfs

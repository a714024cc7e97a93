// Calls to the servers of the filesystem that was found. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "mend/base/find.h"
#include "protocol/control/check_blocks.h"
#include "protocol/control/control_call.h"
#include "protocol/control/known_cuts.h"
#include "protocol/meta/metaservers.h"
#include "rpc/value.h"

namespace mendfs::mend {

class Servers {
 public:
  static constexpr Duration kChangeTimeout = std::chrono::seconds(30);

  Servers(Loop& loop, Network& network, Found found);

  /// The one that leads, once it was asked.
  std::string metaserver() const;
  Loop& loop() { return loop_; }

  /// Before a request is packed. Any call to the metaserver does the same.
  Task<void> learn_level();
  /// Asks the metaserver that leads what it knows, which takes a moment. Unavailable: nobody answers. Refused: it
  /// answers no, and says why. NotSupported: it is of an older version, which lacks the method or is before 2.0.0.
  Task<Result<rpc::Value>> ask(std::string method, std::vector<rpc::Value> parameters = {});
  /// Has the metaserver change something, which may take as long as other servers need. Errors as above; also
  /// OutcomeUnknown: it may have been done.
  Task<Result<rpc::Value>> change(std::string method, std::vector<rpc::Value> parameters,
                                  Duration timeout = kChangeTimeout);
  /// Asks any server, and waits as long as a busy one may need.
  Task<Result<rpc::Value>> ask_server(Address server, std::string method, std::vector<rpc::Value> parameters = {});
  /// The same, for what one can do without: it waits for a moment only.
  Task<Result<rpc::Value>> glance_at(Address server, std::string method);
  /// The same for what a server tells beside XML-RPC.
  Task<Result<std::string>> glance_at_target(Address server, std::string target);
  /// Asks any server with a packed request that has no level mark. With the mark of pack_control_request(), the call
  /// would convert the directory of an earlier release.
  template <class Request>
  Task<Result<typename Request::Reply>> ask_unmarked(Address server, Request request) {
    std::vector<rpc::Value> parameters{rpc::Bytes{pack(request)}};
    const Result<rpc::Value> answer = co_await ask_server(std::move(server), Request::kMethod, std::move(parameters));
    if (!answer.ok()) co_return answer.error();
    const rpc::Bytes* packed = answer->get<rpc::Bytes>();
    co_return protocol::unpack_control_reply<Request>(packed != nullptr ? packed->bytes : std::string());
  }
  /// Asks a dataserver how its copies are. A reply has a part for each, and tells something of the first.
  Task<Result<protocol::CheckReply>> check(std::string address, protocol::CheckRequest request);
  /// Asks a dataserver what it has recorded of truncates and deletions.
  Task<Result<protocol::KnownCutsReply>> known_cuts(std::string address, protocol::KnownCutsRequest request);

 private:
  Task<Result<rpc::Value>> call(Address server, std::string method, std::vector<rpc::Value> parameters,
                                Duration timeout);

  Loop& loop_;
  Network& network_;
  protocol::Metaservers metaservers_;
  const std::string source_;  // Found::source
};

}  // namespace mendfs::mend

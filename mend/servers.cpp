#include "mend/servers.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "mend/answer.h"
#include "protocol/control/control_call.h"
#include "rpc/client.h"
#include "rpc/xml.h"

namespace mendfs::mend {
namespace {

using namespace std::chrono_literals;

constexpr Duration kAskTimeout = 2s;
constexpr Duration kChangeTimeout = 30s;
/// Of servers that run, on a busy machine. One that does not run is known at once by its closed port.
constexpr Duration kLeaderTimeout = 15s;
constexpr Duration kDataserverTimeout = 30s;

}  // namespace

Servers::Servers(Loop& loop, Network& network, Found found)
    : loop_(loop),
      network_(network),
      metaservers_(loop, network, std::move(found.addresses)),
      source_(std::move(found.source)) {}

std::string Servers::metaserver() const { return to_string(metaservers_.leader()); }

Task<Result<rpc::Value>> Servers::call(Address server, std::string method, std::vector<rpc::Value> parameters,
                                       Duration timeout) {
  const rpc::Call called{std::move(method), std::move(parameters)};
  const Time deadline = loop_.now() + timeout;
  MENDFS_CO_TRY(const std::string reply,
                co_await network_.post(std::move(server), rpc::kTarget, rpc::write_call(called), deadline));
  Result<rpc::Value> answer = rpc::parse_reply(reply);
  // A fault may have any code; what came before it is known to be of the network.
  if (!answer.ok()) co_return Error{ErrorCode::Refused, answer.error().message};
  co_return answer;
}

Task<Result<rpc::Value>> Servers::call_metaserver(std::string method, std::vector<rpc::Value> parameters,
                                                  Duration timeout) {
  const protocol::Search search = co_await metaservers_.find_leader(loop_.now() + kAskTimeout);
  std::vector<Address> able{metaservers_.leader()};
  // If none leads, any that answers says why.
  if (search == protocol::Search::NoLeader) able = metaservers_.all();
  if (search == protocol::Search::Found) timeout = std::max(timeout, kLeaderTimeout);
  Result<rpc::Value> answer = Error{ErrorCode::Unavailable, ""};
  for (std::size_t i = 0; i < able.size() && answer.code() == ErrorCode::Unavailable; ++i)
    answer = co_await call(able[i], method, parameters, timeout);
  // A metaserver says who its members are, even if it was too slow to say so in time.
  if (search == protocol::Search::NoAnswer && answer.code() == ErrorCode::Refused) {
    const Result<rpc::Value> members = co_await call(able.front(), "meta.members", {}, kAskTimeout);
    if (members.code() == ErrorCode::Refused)
      co_return Error{ErrorCode::Unavailable,
                      fmt::format("the server at {} is no metaserver ({})", metaserver(), source_)};
  }
  if (answer.ok() || answer.code() == ErrorCode::Refused) co_return answer;
  const bool may_say_why = search == protocol::Search::NoLeader && answer.code() == ErrorCode::Unavailable;
  for (std::size_t i = 0; i < able.size() && may_say_why; ++i) {
    const Result<rpc::Value> group = co_await call(able[i], "meta.status", {}, kAskTimeout);
    const rpc::Struct* status = group.ok() ? group->get<rpc::Struct>() : nullptr;
    if (status != nullptr && !text(*status, "why_no_leader").empty())
      co_return Error{ErrorCode::Unavailable, "no metaserver leads: " + text(*status, "why_no_leader")};
  }
  const bool may_be_done = answer.code() == ErrorCode::OutcomeUnknown;
  co_return Error{may_be_done ? ErrorCode::OutcomeUnknown : ErrorCode::Unavailable,
                  fmt::format("no metaserver: {} ({})", answer.error().message, source_)};
}

Task<Result<rpc::Value>> Servers::ask(std::string method, std::vector<rpc::Value> parameters) {
  return call_metaserver(std::move(method), std::move(parameters), kAskTimeout);
}

Task<Result<rpc::Value>> Servers::change(std::string method, std::vector<rpc::Value> parameters) {
  return call_metaserver(std::move(method), std::move(parameters), kChangeTimeout);
}

Task<Result<rpc::Value>> Servers::ask_server(Address server, std::string method, std::vector<rpc::Value> parameters) {
  co_return co_await call(std::move(server), std::move(method), std::move(parameters), kDataserverTimeout);
}

Task<Result<rpc::Value>> Servers::glance_at(Address server, std::string method) {
  return call(std::move(server), std::move(method), {}, kAskTimeout);
}

Task<Result<protocol::CheckReply>> Servers::check(std::string address, protocol::CheckRequest request) {
  MENDFS_CO_TRY(Address server, parse_address(address));
  const std::size_t count = request.parts.size();
  Result<protocol::CheckReply> reply = co_await protocol::call_control<protocol::CheckRequest>(
      network_, std::move(server), std::move(request), loop_.now() + kDataserverTimeout);
  if (reply.ok() && !protocol::goes_on(*reply, count))
    co_return Error{ErrorCode::Malformed, "its answer makes no sense"};
  co_return reply;
}

}  // namespace mendfs::mend

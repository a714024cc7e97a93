// Calling a dataserver's control methods (protocol/control/control.h) and serving them: the packed ControlReply on both
// sides.
#pragma once

#include <string>
#include <utility>

#include "env/network.h"
#include "protocol/common/fields.h"
#include "protocol/control/control.h"
#include "rpc/client.h"

namespace mendfs::protocol {

/// A control request always names the caller's level. A server of an earlier release therefore refuses it, and a
/// dataserver that awaits its conversion can tell a new metaserver from an old one.
template <class Request>
std::string pack_control_request(const Request& request) {
  Packer packer;
  packer.name_level();
  packer.put(request);
  return packer.take();
}

template <class Request>
Result<typename Request::Reply> unpack_control_reply(const Result<std::string>& answer) {
  if (!answer.ok()) return answer.error();
  MENDFS_TRY(ControlReply reply, unpack<ControlReply>(*answer));
  if (reply.code != ErrorCode::Ok) return Error{reply.code, std::move(reply.message)};
  return unpack<typename Request::Reply>(reply.body);
}

/// One attempt. Errors: those of Network::post, the server's refusals, Malformed for an answer that makes no sense.
template <class Request>
Task<Result<typename Request::Reply>> call_control(Network& network, Address server, Request request, Time deadline) {
  std::string packed = pack_control_request(request);
  const Result<std::string> answer =
      co_await rpc::call_packed(network, std::move(server), Request::kMethod, std::move(packed), deadline);
  co_return unpack_control_reply<Request>(answer);
}

/// The packed ControlReply of a result.
template <class Reply>
std::string pack_control_reply(const Result<Reply>& result) {
  if (!result.ok()) return pack(ControlReply{.code = result.code(), .message = result.error().message, .body = {}});
  return pack(ControlReply{.code = ErrorCode::Ok, .message = {}, .body = pack(*result)});
}

}  // namespace mendfs::protocol

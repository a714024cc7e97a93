#include "metaserver/service/old_callers.h"

#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::metaserver {

void OldCallers::add_to(rpc::MethodTable& methods) {
  methods.add_packed(protocol::MetaserverConversionRequest::kMethod,
                     "For metaservers: the version of this one, and which sessions call it before a conversion.",
                     [this](const std::string&) { return answer(); });
}

void OldCallers::hear(const rpc::Call& call) {
  if (!call.method.starts_with("fs.") || call.rights != Rights::All || call.parameters.size() != 1) return;
  const auto* const packed = call.parameters.front().get<rpc::Bytes>();
  if (packed == nullptr) return;
  // The requests of all releases begin with this header.
  protocol::CallHeader header;
  Unpacker unpacker(packed->bytes);
  unpacker.get(header);
  forget_silent();
  if (unpacker.ok()) heard_[header.session] = loop_.now();
}

protocol::MetaserverConversionReply OldCallers::report() {
  forget_silent();
  protocol::MetaserverConversionReply reply;
  reply.callers.reserve(heard_.size());
  for (const auto& [session, time] : heard_) reply.callers.push_back(session);
  return reply;
}

Task<std::string> OldCallers::answer() {
  co_return protocol::pack_control_reply(Result<protocol::MetaserverConversionReply>(report()));
}

void OldCallers::forget_silent() {
  std::erase_if(heard_, [this](const auto& caller) { return loop_.now() >= caller.second + timing::kSessionLease; });
}

}  // namespace mendfs::metaserver

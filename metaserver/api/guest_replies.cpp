#include "metaserver/api/guest_replies.h"

#include "answers/guest_view.h"
#include "rpc/answer.h"
#include "rpc/xml.h"

namespace mendfs::metaserver {
namespace {

template <class Answer>
std::string without_private_names(const std::string& reply) {
  const Result<rpc::Value> value = rpc::parse_reply(reply);
  if (!value.ok()) return rpc::write_fault(value.error());
  Result<Answer> answer = rpc::from_value<Answer>(*value);
  if (!answer.ok()) return rpc::write_fault(answer.error());
  answers::hide_private_names(*answer);
  return rpc::write_reply(rpc::to_value(*answer));
}

}  // namespace

std::string reply_for_guest(std::string_view method, std::string reply) {
  if (method == "ring.status" || method == "ring.health") return without_private_names<answers::ClusterStatus>(reply);
  if (method == "upgrade.status") return without_private_names<answers::UpgradeStatus>(reply);
  if (method == "mount.events") return without_private_names<answers::MountEvents>(reply);
  if (method == "census.status") return without_private_names<answers::CensusStatus>(reply);
  return reply;
}

}  // namespace mendfs::metaserver

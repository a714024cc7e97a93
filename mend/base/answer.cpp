#include "mend/base/answer.h"

namespace mendfs::mend {
namespace {

using Json = nlohmann::ordered_json;

}  // namespace

Result<rpc::Struct> members_of(const Result<rpc::Value>& answer) {
  if (!answer.ok()) return answer.error();
  if (const rpc::Struct* members = answer->get<rpc::Struct>()) return *members;
  return Error{ErrorCode::Unavailable, "the server's answer makes no sense: another version?"};
}

const rpc::Struct& part_of(const rpc::Struct& members, const std::string& name) {
  static const rpc::Struct kNone;
  const auto found = members.find(name);
  const rpc::Struct* part = found == members.end() ? nullptr : found->second.get<rpc::Struct>();
  return part == nullptr ? kNone : *part;
}

std::string count_of(std::uint64_t count, const std::string& one, const std::string& several) {
  return std::to_string(count) + " " + (count == 1 ? one : several);
}

std::string print(const Json& json) { return json.dump(2, ' ', true, Json::error_handler_t::replace) + "\n"; }

std::string print_line(const Json& json) { return json.dump(-1, ' ', true, Json::error_handler_t::replace) + "\n"; }

}  // namespace mendfs::mend

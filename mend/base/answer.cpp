#include "mend/base/answer.h"

namespace mendfs::mend {
namespace {

using Json = nlohmann::ordered_json;

}  // namespace

std::string count_of(std::uint64_t count, const std::string& one, const std::string& several) {
  return std::to_string(count) + " " + (count == 1 ? one : several);
}

std::string print(const Json& json) { return json.dump(2, ' ', true, Json::error_handler_t::replace) + "\n"; }

std::string print_line(const Json& json) { return json.dump(-1, ' ', true, Json::error_handler_t::replace) + "\n"; }

}  // namespace mendfs::mend

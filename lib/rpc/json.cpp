#include "rpc/json.h"

#include <nlohmann/json.hpp>

#include "rpc/answer.h"

namespace mendfs::rpc {
namespace {

struct JsonMaker {
  using Json = nlohmann::ordered_json;

  Json operator()(bool flag) const { return flag; }
  Json operator()(double number) const { return number; }
  Json operator()(const Bytes& bytes) const { return bytes.bytes; }
  Json operator()(std::int64_t number) const {
    if (large == LargeIntegers::AsText && !std::in_range<std::int32_t>(number)) return std::to_string(number);
    return number;
  }
  Json operator()(const std::string& text) const {
    std::uint64_t number = 0;
    if (large == LargeIntegers::AsNumbers && detail::read_value(text, number) && number > INT32_MAX) return number;
    return text;
  }
  Json operator()(const Array& elements) const {
    Json json = Json::array();
    for (const Value& element : elements) json.push_back(to_json(element, large));
    return json;
  }
  Json operator()(const Struct& members) const {
    Json json = Json::object();
    for (const auto& [name, member] : members) json[name] = to_json(member, large);
    return json;
  }

  LargeIntegers large;
};

}  // namespace

nlohmann::ordered_json to_json(const Value& value, LargeIntegers large) {
  return std::visit(JsonMaker{large}, value.any());
}

}  // namespace mendfs::rpc

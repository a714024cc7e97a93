#include "gateway/site/json_text.h"

#include <nlohmann/json.hpp>
#include <string>

namespace mendfs::gateway {
namespace {

/// Keeps nothing of what the parser finds, and stops it where it gets too deep.
class DepthCheck final : public nlohmann::json::json_sax_t {
 public:
  bool start_object(std::size_t) override { return ++depth_ <= kDepthMax; }
  bool start_array(std::size_t) override { return ++depth_ <= kDepthMax; }
  bool end_object() override { return --depth_ >= 0; }
  bool end_array() override { return --depth_ >= 0; }
  bool null() override { return true; }
  bool boolean(bool) override { return true; }
  bool number_integer(number_integer_t) override { return true; }
  bool number_unsigned(number_unsigned_t) override { return true; }
  bool number_float(number_float_t, const string_t&) override { return true; }
  bool string(string_t&) override { return true; }
  bool binary(binary_t&) override { return true; }
  bool key(string_t&) override { return true; }
  bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception&) override { return false; }

 private:
  static constexpr int kDepthMax = 256;
  int depth_ = 0;
};

/// `label` is a JSON string, with its quotes.
bool says(std::string_view label, std::string_view name) {
  if (!label.contains('\\')) return label.substr(1, label.size() - 2) == name;
  return nlohmann::json::parse(label, nullptr, false) == name;
}

}  // namespace

bool is_json(std::string_view text) {
  DepthCheck check;
  // The parser would take a NUL for the end.
  return !text.contains('\0') && nlohmann::json::sax_parse(text, &check);
}

std::optional<std::string_view> json_of_member(std::string_view object, std::string_view name) {
  if (!is_json(object)) return std::nullopt;
  std::string_view label;
  std::string_view found;
  std::size_t value = 0;  // where that of `label` begins; 0: its colon is still to come
  int depth = 0;
  for (std::size_t at = 0; at < object.size(); ++at) {
    const char c = object[at];
    const bool is_end = depth == 1 && (c == ',' || c == '}');
    if (is_end && value > 0 && says(label, name)) found = object.substr(value, at - value);
    if (is_end) value = 0;
    if (c == ':' && depth == 1) value = at + 1;
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    if (c != '"') continue;
    const std::size_t quote = at;
    for (++at; object[at] != '"'; ++at)
      if (object[at] == '\\') ++at;
    if (depth == 1 && value == 0) label = object.substr(quote, at + 1 - quote);
  }
  if (found.empty()) return std::nullopt;
  constexpr const char* kSpace = " \t\r\n";
  const std::size_t begin = found.find_first_not_of(kSpace);
  return found.substr(begin, found.find_last_not_of(kSpace) + 1 - begin);
}

}  // namespace mendfs::gateway

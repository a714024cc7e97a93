#include "rpc/value.h"

#include <algorithm>
#include <limits>

#include "base/text.h"

namespace mendfs::rpc {

Value::Value() : any_(std::int64_t{0}) {}
Value::Value(std::int64_t number) : any_(number) {}
Value::Value(bool flag) : any_(flag) {}
Value::Value(double number) : any_(number) {}
Value::Value(std::string text) : any_(std::move(text)) {}
Value::Value(const char* text) : any_(std::string(text)) {}
Value::Value(Bytes bytes) : any_(std::move(bytes)) {}
Value::Value(Array array) : any_(std::move(array)) {}
Value::Value(Struct members) : any_(std::move(members)) {}
Value::Value(const Value& other) = default;
Value::Value(Value&& other) noexcept = default;
Value& Value::operator=(const Value& other) = default;
Value& Value::operator=(Value&& other) noexcept = default;
Value::~Value() = default;
bool Value::operator==(const Value& other) const { return any_ == other.any_; }

Value::Value(std::uint64_t number) : any_(std::int64_t{0}) {
  if (number > static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max())) {
    any_ = std::to_string(number);
  } else {
    any_ = static_cast<std::int64_t>(number);
  }
}

bool is_clean_text(std::string_view text) {
  const auto is_refused = [](unsigned char byte) {
    const bool is_control = (byte < 0x20 && byte != '\n' && byte != '\t') || byte == 0x7f;
    // xmlrpc-c refuses what lies beyond the Basic Multilingual Plane, such as emoji. In UTF-8, that has four bytes.
    const bool begins_four_bytes = byte >= 0xf0;
    return is_control || begins_four_bytes;
  };
  // XML does not allow U+FFFE and U+FFFF.
  if (text.contains("\xEF\xBF\xBE") || text.contains("\xEF\xBF\xBF")) return false;
  return std::ranges::none_of(text, is_refused) && as_utf8(text) == text;
}

}  // namespace mendfs::rpc

#include "rpc/answer.h"

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"

namespace mendfs::rpc {
namespace {

template <class T>
bool read_same_type(const Value& value, T& into) {
  const T* found = value.get<T>();
  if (found != nullptr) into = *found;
  return found != nullptr;
}

template <class Integer>
bool read_int_or_decimal(const Value& value, Integer& into) {
  if (const auto* number = value.get<std::int64_t>()) {
    if (!std::in_range<Integer>(*number)) return false;
    into = static_cast<Integer>(*number);
    return true;
  }
  const auto* text = value.get<std::string>();
  if (text == nullptr) return false;
  const std::optional<Integer> number = number_of<Integer>(*text);
  if (number) into = *number;
  return number.has_value();
}

void hide_controls(std::string& text) {
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  std::replace_if(text.begin(), text.end(), is_control, '?');
}

}  // namespace

namespace detail {

bool read_value(const Value& value, bool& into) { return read_same_type(value, into); }
bool read_value(const Value& value, std::uint64_t& into) { return read_int_or_decimal(value, into); }
bool read_value(const Value& value, std::int64_t& into) { return read_int_or_decimal(value, into); }
bool read_value(const Value& value, Bytes& into) { return read_value(value, into.bytes); }

bool read_value(const Value& value, double& into) {
  std::int64_t whole = 0;
  if (!read_value(value, whole)) return read_same_type(value, into);
  into = static_cast<double>(whole);
  return true;
}

bool read_value(const Value& value, std::string& into) {
  const auto* bytes = value.get<Bytes>();
  if (bytes == nullptr) return read_same_type(value, into);
  into = bytes->bytes;
  return true;
}

bool read_value(const Value& value, Value& into) {
  into = value;
  return true;
}

Error senseless_answer() { return {ErrorCode::Unavailable, "the server's answer makes no sense: another version?"}; }

void KeyWriter::put(const char* key, Value value) {
  const bool is_new = members_.emplace(key, std::move(value)).second;
  MENDFS_ASSERT(is_new);
}

const Value* KeyReader::find(const char* key) {
  const auto member = members_.find(key);
  if (member == members_.end()) return nullptr;
  ++found_;
  return &member->second;
}

}  // namespace detail

Value printable(Value value) {
  if (auto* text = std::get_if<std::string>(&value.any())) hide_controls(*text);
  if (auto* bytes = std::get_if<Bytes>(&value.any())) hide_controls(bytes->bytes);
  if (auto* elements = std::get_if<Array>(&value.any()))
    for (Value& element : *elements) element = printable(std::move(element));
  if (auto* members = std::get_if<Struct>(&value.any()))
    for (auto& [name, member] : *members) member = printable(std::move(member));
  return value;
}

}  // namespace mendfs::rpc

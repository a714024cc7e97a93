#include "rpc/arguments.h"

#include <fmt/core.h>

#include "rpc/answer.h"

namespace mendfs::rpc {
namespace {

template <class T>
Result<T> read_parameter(const std::vector<Value>& parameters, std::size_t index, const char* name,
                         const char* wanted) {
  T value{};
  if (index < parameters.size() && detail::read_value(parameters[index], value)) return value;
  return Error{ErrorCode::InvalidArgument, fmt::format("parameter {} ({}) must be {}", index + 1, name, wanted)};
}

constexpr const char* kInteger = "a whole number from 0 to 18446744073709551615, as an int or a decimal string";

}  // namespace

Result<std::uint64_t> as_integer(const std::vector<Value>& parameters, std::size_t index, const char* name) {
  return read_parameter<std::uint64_t>(parameters, index, name, kInteger);
}

Result<std::string> as_text(const std::vector<Value>& parameters, std::size_t index, const char* name) {
  return read_parameter<std::string>(parameters, index, name, "a string or base64");
}

Result<bool> as_bool(const std::vector<Value>& parameters, std::size_t index, const char* name) {
  return read_parameter<bool>(parameters, index, name, "a boolean");
}

Value text_or_bytes(const std::string& bytes) {
  if (is_clean_text(bytes)) return Value(bytes);
  return Value(Bytes{bytes});
}

}  // namespace mendfs::rpc

// An XML-RPC value, without the library's types. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace mendfs::rpc {

class Value;
using Array = std::vector<Value>;
using Struct = std::map<std::string, Value>;

/// Arbitrary bytes: travel as base64.
struct Bytes {
  std::string bytes;
  bool operator==(const Bytes&) const = default;
};

/// Text that XML-RPC carries unchanged: valid UTF-8 without emoji and the like, and without control characters but tab
/// and newline.
bool is_clean_text(std::string_view text);

class Value {
 public:
  /// Integers outside 32 bits travel as decimal strings, since XML-RPC's <i4> ends there; whoever reads an integer
  /// takes both forms (as_integer in rpc/arguments.h).
  using Any = std::variant<std::int64_t, bool, double, std::string, Bytes, Array, Struct>;

  // Not inline: each of them is a switch over all kinds, or brings one with it.
  Value();
  Value(std::int64_t number);
  Value(std::uint64_t number);  // above INT64_MAX: a decimal string
  Value(int number) : Value(std::int64_t{number}) {}
  Value(std::uint32_t number) : Value(std::int64_t{number}) {}
  Value(bool flag);
  Value(double number);
  Value(std::string text);  // travels as base64 unless is_clean_text()
  Value(const char* text);
  Value(Bytes bytes);
  Value(Array array);
  Value(Struct members);
  Value(const Value& other);
  Value(Value&& other) noexcept;
  Value& operator=(const Value& other);
  Value& operator=(Value&& other) noexcept;
  ~Value();

  const Any& any() const { return any_; }
  Any& any() { return any_; }
  template <class T>
  const T* get() const {
    return std::get_if<T>(&any_);
  }
  bool operator==(const Value& other) const;

 private:
  Any any_;
};

}  // namespace mendfs::rpc

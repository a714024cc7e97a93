// What a request says before its body, and what a whole small answer is. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/network.h"

namespace mendfs::gateway {

/// Of ASCII letters.
bool equals_in_any_case(std::string_view a, std::string_view b);

struct Field {
  std::string name;
  std::string value;
};

struct Request {
  std::string method;  // "GET"
  std::string path;    // as it came: percent-encoded
  std::string query;   // behind "?"
  std::vector<Field> fields;
  std::optional<std::uint64_t> body_size;  // nothing: it is known when the body ends
  Address peer;
  Address own;  // where the client has reached the gateway
  bool is_encrypted = false;

  /// Nobody on the way can have read it: it has come by TLS, or over loopback.
  bool is_private() const;
  /// The value of the field with this name, in any case. Several lines count as one list (RFC 9110, 5.3).
  std::optional<std::string> find(std::string_view name) const;
};

struct Reply {
  unsigned status = 200;
  std::vector<Field> fields;  // Date, Content-Length and Connection are added
  std::string body;

  /// The same with another field.
  Reply with(std::string name, std::string value) && {
    fields.push_back({std::move(name), std::move(value)});
    return std::move(*this);
  }
};

/// The head of an answer. Whatever a value holds, it stays within its line.
std::string write_head(unsigned status, const std::vector<Field>& fields);

/// What a request is about: a path with its query, or a whole URL.
struct Target {
  std::optional<std::string> authority;  // of a URL: "host:port"
  std::string path;                      // percent-encoded
  std::string query;
  bool operator==(const Target&) const = default;
};
Target split_target(std::string_view text);

/// "%41" becomes "A". Nothing if a "%" has no two hex digits behind it.
std::optional<std::string> decode_percent(std::string_view text);
/// For one name in the path of a URL.
std::string encode_percent(std::string_view name);
/// InvalidArgument for "." and "..", and for what no file can be called.
Result<void> check_name(std::string_view name);
/// The names in a path, each checked.
Result<std::vector<std::string>> names_in(std::string_view encoded_path);
/// The value of `name` in a query; "" if it has none, nothing if it is not there.
std::optional<std::string> query_value(std::string_view query, std::string_view name);
/// The same as a number, `otherwise` if it is not there. Nothing if it is no number.
std::optional<std::uint64_t> query_number(std::string_view query, std::string_view name, std::uint64_t otherwise);

/// What Content-Disposition says of a file that is to be saved under this name (RFC 6266, RFC 8187).
std::string attachment(std::string_view file_name);

struct ByteRange {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  bool operator==(const ByteRange&) const = default;
};
enum class RangeKind { Whole, Part, Unsatisfiable };
struct Wanted {
  RangeKind kind = RangeKind::Whole;
  ByteRange bytes;
  bool operator==(const Wanted&) const = default;
};
/// What the field Range asks of `size` bytes. What is not understood, and several ranges at once, count as none, as
/// RFC 9110 allows.
Wanted wanted_range(const std::optional<std::string>& range, std::uint64_t size);

}  // namespace mendfs::gateway

// How S3 writes numbers, bytes, times and lists of names. Pure; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace mendfs::gateway::s3 {

/// Returns what stands before the first `end`, or all. `text` keeps what comes behind it.
std::string_view take_until(std::string_view& text, char end);

std::string to_hex(std::string_view bytes);
std::optional<std::string> from_hex(std::string_view text);
std::string to_base64(std::string_view bytes);
std::optional<std::string> from_base64(std::string_view text);
/// Works like encode_percent(), but "/" stays.
std::string encode_path(std::string_view path);

/// Writes a time such as "2013-05-24T00:00:00.000Z", from nanoseconds since 1970. It has whole seconds, since
/// clients compare it with Last-Modified.
std::string write_time(std::int64_t time);
/// The same with milliseconds, by which clients tell the versions of a key apart.
std::string write_fine_time(std::int64_t time);
/// Parses a stamp such as "20130524T000000Z" into seconds since 1970.
std::optional<std::int64_t> parse_stamp(const std::string& text);
std::string write_stamp(std::int64_t second);

using Fields = std::map<std::string, std::string, std::less<>>;
std::optional<std::string> find_in(const Fields& fields, std::string_view name);
/// Parses a query such as "a=1&b=x%20y". Returns nothing if an encoding is wrong, or a name comes twice.
std::optional<Fields> parse_query(std::string_view query);
/// Writes a query in the order and the encoding that signatures need.
std::string write_query(const Fields& fields);

}  // namespace mendfs::gateway::s3

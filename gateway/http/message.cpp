#include "gateway/http/message.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/beast/http/status.hpp>

#include "base/name_size.h"
#include "base/text.h"
#include "env/addresses.h"

namespace mendfs::gateway {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

int digit_of(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  const char small = lower(c);
  return small >= 'a' && small <= 'f' ? small - 'a' + 10 : -1;
}

bool is_unreserved(char c) {
  return (lower(c) >= 'a' && lower(c) <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_' || c == '~';
}

bool is_control(char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }

}  // namespace

bool equals_in_any_case(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](char x, char y) { return lower(x) == lower(y); });
}

bool Request::is_private() const { return is_encrypted || is_loopback(peer.host); }

std::optional<std::string> Request::find(std::string_view name) const {
  std::optional<std::string> value;
  for (const Field& field : fields) {
    if (!equals_in_any_case(field.name, name)) continue;
    (value ? value->append(", ") : value.emplace()).append(field.value);
  }
  return value;
}

std::string write_head(unsigned status, const std::vector<Field>& fields) {
  const auto reason = boost::beast::http::obsolete_reason(static_cast<boost::beast::http::status>(status));
  std::string text = fmt::format("HTTP/1.1 {} {}\r\n", status, std::string_view(reason.data(), reason.size()));
  for (const Field& field : fields) {
    text.append(field.name).append(": ");
    std::replace_copy_if(field.value.begin(), field.value.end(), std::back_inserter(text), is_control, ' ');
    text.append("\r\n");
  }
  return text.append("\r\n");
}

Target split_target(std::string_view text) {
  Target target;
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!equals_in_any_case(text.substr(0, scheme.size()), scheme)) continue;
    const std::size_t end = std::min(text.find_first_of("/?", scheme.size()), text.size());
    target.authority = text.substr(scheme.size(), end - scheme.size());
    text.remove_prefix(end);
  }
  const std::size_t question = std::min(text.find('?'), text.size());
  target.path = target.authority && question == 0 ? "/" : text.substr(0, question);
  target.query = text.substr(std::min(question + 1, text.size()));
  return target;
}

std::optional<std::string> decode_percent(std::string_view text) {
  std::string plain;
  plain.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      plain.push_back(text[i]);
      continue;
    }
    if (text.size() - i < 3) return std::nullopt;
    const int high = digit_of(text[i + 1]);
    const int low = digit_of(text[i + 2]);
    if (high < 0 || low < 0) return std::nullopt;
    plain.push_back(static_cast<char>(high * 16 + low));
    i += 2;
  }
  return plain;
}

std::string encode_percent(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (is_unreserved(c))
      text.push_back(c);
    else
      text.append(fmt::format("%{:02X}", static_cast<unsigned char>(c)));
  }
  return text;
}

Result<void> check_name(std::string_view name) {
  if (name.empty()) return Error{ErrorCode::InvalidArgument, "the file has no name"};
  if (name == "." || name == "..")
    return Error{ErrorCode::InvalidArgument, "a path leads down only: it has no \".\" and no \"..\""};
  if (name.find('/') != std::string::npos || name.find('\0') != std::string::npos)
    return Error{ErrorCode::InvalidArgument, "a file's name has no / and no NUL in it"};
  if (name.size() > kNameSizeMax) return name_too_long();
  return {};
}

Result<std::vector<std::string>> names_in(std::string_view encoded_path) {
  std::vector<std::string> names;
  while (!encoded_path.empty()) {
    const std::size_t slash = std::min(encoded_path.find('/'), encoded_path.size());
    const std::optional<std::string> name = decode_percent(encoded_path.substr(0, slash));
    encoded_path.remove_prefix(std::min(slash + 1, encoded_path.size()));
    if (!name) return Error{ErrorCode::InvalidArgument, "the path has a % that is not followed by two hex digits"};
    if (name->empty()) continue;
    MENDFS_TRY_VOID(check_name(*name));
    names.push_back(*name);
  }
  return names;
}

std::optional<std::string> query_value(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::size_t end = std::min(query.find('&'), query.size());
    const std::string_view pair = query.substr(0, end);
    query.remove_prefix(std::min(end + 1, query.size()));
    const std::size_t equals = std::min(pair.find('='), pair.size());
    if (pair.substr(0, equals) != name) continue;
    return decode_percent(pair.substr(std::min(equals + 1, pair.size()))).value_or("");
  }
  return std::nullopt;
}

std::optional<std::uint64_t> query_number(std::string_view query, std::string_view name, std::uint64_t otherwise) {
  const std::optional<std::string> text = query_value(query, name);
  return text ? number_of(*text) : otherwise;
}

std::string attachment(std::string_view file_name) {
  // The first form is for clients that do not know the second, and for names that the second cannot hold.
  std::string simple;
  for (const char c : file_name) {
    const bool is_plain = !is_control(c) && static_cast<unsigned char>(c) < 0x80 && c != '"' && c != '\\' && c != '%';
    simple.push_back(is_plain ? c : '_');
  }
  if (simple == file_name || as_utf8(file_name) != file_name) return fmt::format("attachment; filename=\"{}\"", simple);
  return fmt::format("attachment; filename=\"{}\"; filename*=UTF-8''{}", simple, encode_percent(file_name));
}

Wanted wanted_range(const std::optional<std::string>& range, std::uint64_t size) {
  constexpr std::string_view kUnit = "bytes=";
  const Wanted whole{RangeKind::Whole, {0, size}};
  if (!range || !range->starts_with(kUnit)) return whole;
  const std::string_view text = std::string_view(*range).substr(kUnit.size());
  const std::size_t dash = text.find('-');
  if (dash == std::string_view::npos || text.find(',') != std::string_view::npos) return whole;
  const std::optional<std::uint64_t> first = number_of(text.substr(0, dash));
  const std::optional<std::uint64_t> last = number_of(text.substr(dash + 1));
  const bool has_first = dash > 0;
  const bool has_last = dash + 1 < text.size();
  if (has_first != first.has_value() || has_last != last.has_value() || (!has_first && !has_last)) return whole;
  if (!has_first) {  // the last so many
    const std::uint64_t count = std::min(*last, size);
    if (count == 0) return {RangeKind::Unsatisfiable, {}};
    return {RangeKind::Part, {size - count, count}};
  }
  if (has_last && *last < *first) return whole;
  if (*first >= size) return {RangeKind::Unsatisfiable, {}};
  const std::uint64_t end = has_last && *last < size ? *last + 1 : size;
  return {RangeKind::Part, {*first, end - *first}};
}

}  // namespace mendfs::gateway

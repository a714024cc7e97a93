#include "gateway/s3/wire/text.h"

#include <fmt/core.h>
#include <openssl/evp.h>

#include <algorithm>
#include <ctime>

#include "base/text.h"
#include "gateway/http/date.h"
#include "gateway/http/message.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr const char* kStampForm = "%Y%m%dT%H%M%SZ";

std::optional<std::string> decode_form(std::string_view encoded) {
  std::string text(encoded);
  std::replace(text.begin(), text.end(), '+', ' ');
  return decode_percent(text);
}

}  // namespace

std::string_view take_until(std::string_view& text, char end) {
  const std::string_view taken = text.substr(0, text.find(end));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

std::string to_hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : bytes) text.append({kDigits[byte >> 4], kDigits[byte & 15]});
  return text;
}

std::optional<std::string> from_hex(std::string_view text) {
  if (text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); at += 2) {
    const std::optional<std::uint64_t> byte = number_of(text.substr(at, 2), 16);
    if (!byte) return std::nullopt;
    bytes.push_back(static_cast<char>(*byte));
  }
  return bytes;
}

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  text.resize(::EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size())));
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  if (text.empty()) return "";
  std::string bytes(text.size(), '\0');
  const int size =
      ::EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                        reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  // OpenSSL counts the padding as bytes, and takes more than one way to write the same.
  const int padding = (text.ends_with('=') ? 1 : 0) + (text.ends_with("==") ? 1 : 0);
  if (size < padding) return std::nullopt;
  bytes.resize(size - padding);
  if (to_base64(bytes) != text) return std::nullopt;
  return bytes;
}

std::string encode_path(std::string_view path) {
  std::string text;
  for (std::size_t slash = path.find('/'); slash != std::string_view::npos; slash = path.find('/'))
    text.append(encode_percent(take_until(path, '/'))).push_back('/');
  return text.append(encode_percent(path));
}

std::string write_time(std::int64_t time) { return write_second(second_of(time), "%Y-%m-%dT%H:%M:%S.000Z"); }

std::string write_fine_time(std::int64_t time) {
  constexpr std::int64_t kPerSecond = 1'000'000'000;
  const std::int64_t rest = (time % kPerSecond + kPerSecond) % kPerSecond;
  return fmt::format("{}.{:03}Z", write_second(second_of(time), "%Y-%m-%dT%H:%M:%S"), rest / 1'000'000);
}

std::optional<std::int64_t> parse_stamp(const std::string& text) {
  std::tm parts{};
  if (::strptime(text.c_str(), kStampForm, &parts) == nullptr) return std::nullopt;
  const std::int64_t second = ::timegm(&parts);
  if (write_stamp(second) != text) return std::nullopt;
  return second;
}

std::string write_stamp(std::int64_t second) { return write_second(second, kStampForm); }

std::optional<std::string> find_in(const Fields& fields, std::string_view name) {
  const auto found = fields.find(name);
  if (found == fields.end()) return std::nullopt;
  return found->second;
}

std::optional<Fields> parse_query(std::string_view query) {
  Fields fields;
  while (!query.empty()) {
    std::string_view pair = take_until(query, '&');
    if (pair.empty()) continue;
    std::optional<std::string> name = decode_form(take_until(pair, '='));
    std::optional<std::string> value = decode_form(pair);
    if (!name || !value || !fields.emplace(std::move(*name), std::move(*value)).second) return std::nullopt;
  }
  return fields;
}

std::string write_query(const Fields& fields) {
  Fields encoded;
  for (const auto& [name, value] : fields) encoded.emplace(encode_percent(name), encode_percent(value));
  std::string query;
  for (const auto& [name, value] : encoded)
    query.append(query.empty() ? "" : "&").append(name).append("=").append(value);
  return query;
}

}  // namespace mendfs::gateway::s3

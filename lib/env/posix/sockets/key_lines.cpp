#include "env/posix/sockets/key_lines.h"

#include <fmt/core.h>
#include <sys/random.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include "base/text.h"
#include "block/checksum.h"

namespace mendfs {
namespace {

constexpr std::size_t kNameSize = 8;
constexpr std::size_t kLineCountMax = 16;
constexpr std::string_view kNewMark = "new ";
/// The advice is to copy, because a new key would shut this host out, and might overwrite the only copy of the old one.
constexpr const char* kCopyAdvice = "copy the file from a host that has the cluster key";

}  // namespace

SharedSecret secret_from(std::string bytes) {
  const Digest digest = sha256(bytes_of("the name of a key of mendfs: " + bytes));
  return {to_hex_digits({reinterpret_cast<const char*>(digest.data()), kNameSize}), std::move(bytes)};
}

Result<SharedSecret> random_secret(std::size_t size) {
  std::string bytes(size, '\0');
  if (::getrandom(bytes.data(), size, 0) != static_cast<ssize_t>(size))
    return error_from_errno(errno, "no random numbers");
  return secret_from(std::move(bytes));
}

std::string to_hex_digits(std::string_view bytes) {
  std::string digits;
  for (const char byte : bytes) digits += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return digits;
}

std::optional<std::string> from_hex_digits(std::string_view digits, std::size_t size) {
  if (digits.size() != 2 * size) return std::nullopt;
  std::string bytes;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    unsigned char byte = 0;
    const auto [end, error] = std::from_chars(digits.data() + i, digits.data() + i + 2, byte, 16);
    if (error != std::errc{} || end != digits.data() + i + 2) return std::nullopt;
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

Result<KeyLines> KeyLines::parse(std::string_view content, const std::string& file) {
  KeyLines lines;
  for (const TextLine& line : content_lines(content)) {
    const bool is_new = line.text.starts_with(kNewMark);
    if (lines.secrets.size() >= kLineCountMax && !is_new) continue;
    if (lines.has_new)
      return Error{
          ErrorCode::InvalidArgument,
          fmt::format("line {} of {} stands behind the new key, which must be the last one", line.number, file)};
    const std::string_view digits = trimmed(std::string_view(line.text).substr(is_new ? kNewMark.size() : 0));
    std::optional<std::string> bytes = from_hex_digits(digits, kKeySize);
    if (!bytes)
      return Error{ErrorCode::InvalidArgument,
                   fmt::format("line {} of {} is no key, which has {} hexadecimal digits: mend the line, or {}",
                               line.number, file, 2 * kKeySize, kCopyAdvice)};
    lines.has_new = is_new && !lines.secrets.empty();
    lines.secrets.push_back(secret_from(std::move(*bytes)));
  }
  if (lines.secrets.empty())
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("{} has no key: {}. For the first key, see mend key new --help", file, kCopyAdvice)};
  return lines;
}

std::string KeyLines::text() const {
  std::string content;
  for (const SharedSecret& secret : secrets)
    content += fmt::format("{}{}\n", has_new && &secret == &last() ? kNewMark : "", to_hex_digits(secret.bytes));
  return content;
}

const SharedSecret* KeyLines::find(std::string_view name) const {
  const auto found = std::find_if(secrets.begin(), secrets.end(), [&](const auto& one) { return one.name == name; });
  return found == secrets.end() ? nullptr : &*found;
}

}  // namespace mendfs

// What a key's file says: a secret on each line, in hexadecimal digits. All are accepted, and the first is used to
// connect. While the key is being replaced, the last line is "new" and the secret that will be the only one
// (docs/decisions/0031-tokens.md). Pure, but for random_secret().
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace mendfs {

/// Programs use this file if no other is named.
constexpr const char* kKeyFile = "/etc/mendfs/key";
constexpr std::size_t kKeySize = 32;

/// A pre-shared key of TLS.
struct SharedSecret {
  std::string name;  // tells others which one it is, and nothing about the bytes
  std::string bytes;
  bool operator==(const SharedSecret&) const = default;
};
SharedSecret secret_from(std::string bytes);
/// Takes the bytes from the kernel. Requires: at most 256 bytes.
Result<SharedSecret> random_secret(std::size_t size);

std::string to_hex_digits(std::string_view bytes);
/// Returns nothing unless the digits stand for `size` bytes.
std::optional<std::string> from_hex_digits(std::string_view digits, std::size_t size);

struct KeyLines {
  std::vector<SharedSecret> secrets;  // one at least
  bool has_new = false;               // the last one is to replace the others

  /// Fails with InvalidArgument, and a sentence that names `file`.
  static Result<KeyLines> parse(std::string_view content, const std::string& file);
  std::string text() const;

  const SharedSecret* find(std::string_view name) const;
  const SharedSecret& last() const { return secrets.back(); }
  KeyLines only_last() const { return {{last()}, false}; }
  bool operator==(const KeyLines&) const = default;
};

}  // namespace mendfs

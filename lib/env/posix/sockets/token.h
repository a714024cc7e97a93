// A token fetches the key from the host that made it, for an hour. It is a pre-shared key of TLS like the key itself,
// so each side proves it to the other (docs/decisions/0031-tokens.md). Pure, but for TokenFolder.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/posix/sockets/key_lines.h"

namespace mendfs {

constexpr std::size_t kTokenSize = 20;
constexpr Duration kTokenLife = std::chrono::hours(1);
/// A peer that has proved a token posts its host name here, and is answered a Grant.
constexpr const char* kGrantTarget = "/key";

struct Token {
  Address server;  // a dataserver of the host that made it
  SharedSecret secret;

  /// Writes the token as one word, with check digits.
  std::string text() const;
  /// Returns the first token in `text`, which may have other words around it. Fails with InvalidArgument if there is
  /// none, or it is mistyped.
  static Result<Token> find_in(std::string_view text);
};

/// What the host that made a token keeps of it.
struct TokenRecord {
  Token token;
  WallTime made = 0;
  std::string key_name;  // of the last line of the key then: a later key is not for it
  std::vector<Address> metaservers;

  WallTime end() const { return made + kTokenLife.count(); }
  bool is_valid(WallTime now, const KeyLines& key) const;
  std::string text() const;
  static std::optional<TokenRecord> parse(std::string_view text);
};

/// What a token fetches.
struct Grant {
  std::vector<Address> metaservers;
  KeyLines key;

  std::string text() const;
  static Result<Grant> parse(const std::string& text);
};

/// The tokens of a host: a file for each, in a folder beside the key. Only who may change the key makes them, and no
/// call to a server does. So whoever has stolen the key cannot fetch the next one.
class TokenFolder {
 public:
  explicit TokenFolder(const std::string& key_file) : key_file_(key_file), folder_(key_file + ".tokens") {}

  /// Finds a token by the name of its secret. `name` may be any bytes.
  std::optional<TokenRecord> find(std::string_view name) const;
  /// Lists all tokens, the oldest first, including those that are no longer valid.
  Result<std::vector<TokenRecord>> list() const;
  Result<void> add(const TokenRecord& record) const;
  Result<void> remove(const TokenRecord& record) const;

 private:
  std::string key_file_;
  std::string folder_;
};

}  // namespace mendfs

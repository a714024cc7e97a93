// What processes tell each other of their keys: only names, never secrets. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/loop.h"

namespace mendfs {

/// A server that has a key answers a KeyReport here.
constexpr const char* kKeysTarget = "/keys";

/// Each request and each reply names its sender and the sender's keys, as in "h1:4711 NAME,NAME".
struct KeyHolder {
  std::string process;            // HOST:PID
  std::vector<std::string> keys;  // as in its file; one at least

  std::string host() const { return process.substr(0, process.rfind(':')); }
  bool has(std::string_view key) const;
  std::string text() const;
  static std::optional<KeyHolder> parse(std::string_view text);
};

/// Records that a token has fetched the key.
struct TokenUse {
  WallTime time = 0;
  std::string token;  // the name of its secret
  std::string peer;   // the address that the connection came from
  std::string host;   // as the caller says

  std::string text() const;
  static std::optional<TokenUse> parse(std::string_view text);
};

struct KeyReport {
  KeyHolder server;
  std::vector<KeyHolder> callers;  // of the last half minute at least
  std::vector<TokenUse> uses;      // the oldest first

  std::string text() const;
  static std::optional<KeyReport> parse(std::string_view text);
};

}  // namespace mendfs

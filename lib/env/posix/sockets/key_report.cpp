#include "env/posix/sockets/key_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace mendfs {

bool KeyHolder::has(std::string_view key) const { return std::find(keys.begin(), keys.end(), key) != keys.end(); }

std::string KeyHolder::text() const { return fmt::format("{} {}", process, fmt::join(keys, ",")); }

std::optional<KeyHolder> KeyHolder::parse(std::string_view text) {
  const std::size_t space = text.rfind(' ');
  if (space == std::string_view::npos) return std::nullopt;
  KeyHolder holder{std::string(text.substr(0, space)), {}};
  std::istringstream names{std::string(text.substr(space + 1))};
  for (std::string name; std::getline(names, name, ',');) holder.keys.push_back(name);
  if (holder.keys.empty()) return std::nullopt;
  return holder;
}

std::string TokenUse::text() const { return fmt::format("{} {} {} {}", time, token, peer, host); }

std::optional<TokenUse> TokenUse::parse(std::string_view text) {
  std::istringstream words{std::string(text)};
  TokenUse use;
  if (!(words >> use.time >> use.token >> use.peer)) return std::nullopt;
  std::getline(words >> std::ws, use.host);
  return use;
}

std::string KeyReport::text() const {
  std::string lines = fmt::format("server {}\n", server.text());
  for (const KeyHolder& caller : callers) lines += fmt::format("caller {}\n", caller.text());
  for (const TokenUse& use : uses) lines += fmt::format("use {}\n", use.text());
  return lines;
}

std::optional<KeyReport> KeyReport::parse(std::string_view text) {
  KeyReport report;
  std::istringstream lines{std::string(text)};
  for (std::string kind, rest; lines >> kind && lines.ignore() && std::getline(lines, rest);) {
    if (kind == "use") {
      if (std::optional<TokenUse> use = TokenUse::parse(rest)) report.uses.push_back(std::move(*use));
    } else if (std::optional<KeyHolder> holder = KeyHolder::parse(rest)) {
      if (kind == "server") report.server = *holder;
      if (kind == "caller") report.callers.push_back(std::move(*holder));
    }
  }
  if (report.server.keys.empty()) return std::nullopt;
  return report;
}

}  // namespace mendfs

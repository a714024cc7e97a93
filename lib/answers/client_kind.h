// What kind of program has a session. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <utility>

namespace mendfs::answers {

/// A client states its kind when it opens its session. The numbers are stored.
enum class ClientKind : std::uint8_t {
  Unstated,  // The session was opened below level 19.
  Mount,
  Gateway,
  Tool,       // It is a command of `mend`, or any other client.
  Migration,  // The leader migrates files through a session of its own.
  kMax = Migration,
};

/// Returns the word that the status has for the kind. Scripts and the dashboard rely on these words.
constexpr const char* kind_name(ClientKind kind) {
  constexpr std::array kNames{"tool", "mount", "gateway", "tool", "migration"};
  static_assert(kNames.size() == std::to_underlying(ClientKind::kMax) + 1);
  return kNames[std::to_underlying(kind)];
}

}  // namespace mendfs::answers

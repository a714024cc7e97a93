// What both ends of our HTTP agree on (docs/internals/protocol.md, "HTTP").
#pragma once

#include <chrono>
#include <cstdint>

namespace mendfs {

constexpr std::uint32_t kHttpHeaderSizeMax = 16u << 10;
/// A request must have arrived this long after the connection began or the last reply was sent, and a reply be taken.
/// Then the server closes the connection. Clients close those that they keep sooner.
constexpr auto kHttpWaitMax = std::chrono::seconds(30);
constexpr auto kHttpIdleMax = kHttpWaitMax / 2;
constexpr const char* kUpgradeProtocol = "mendfs";
constexpr const char* kUpgradeTarget = "/frames";
/// In each answer to a caller who does not have all rights.
constexpr const char* kGuestField = "Mendfs-Guest";
/// In requests and replies between those who have a key: KeyHolder::text() of the sender.
constexpr const char* kKeysField = "Mendfs-Keys";

}  // namespace mendfs

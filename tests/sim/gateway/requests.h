// What clients send to a gateway: a right request for each route, and wrong ones made of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/world/random.h"

namespace mendfs::sim {

/// The ports of a SimGateway. Guarded is that of a second gateway, which wants the password "password".
enum class Door : std::uint8_t { Main, Node, Guarded, Master, Chunks };
constexpr std::size_t kDoorCount = 5;
inline bool speaks_http(Door door) { return door < Door::Master; }

/// All that one connection sends.
struct Connection {
  Door door = Door::Main;
  std::uint8_t piece_size = 0;  // 0: all at once
  std::string bytes;

  /// Any input of a fuzzer is one: the first two bytes are the door and the size of the pieces.
  static Connection from_input(std::string_view input);
  std::string to_input() const;
};

struct Seed {
  Door door;
  std::string line;    // "GET /health", or a request of the text protocol
  std::string fields;  // each with its line end
  std::string body;
  std::string answer;  // how it begins, after "HTTP/1.1 "

  Connection connection(bool in_chunks = false) const;
};
/// In this order a new SimGateway gives each its answer. The first kMakingSeedCount make the files that others name.
const std::vector<Seed>& seeds();
constexpr std::size_t kMakingSeedCount = 5;

/// One or two seeds with a few changes. The size of a changed body is mostly told rightly, so that a route gets it.
Connection mutant(SimRandom& random);

}  // namespace mendfs::sim

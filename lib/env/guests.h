// Callers who have not shown the filesystem's key, at a server that has one (docs/decisions/0024-keys.md).
#pragma once

#include "env/network.h"
#include "env/task.h"

namespace mendfs {

/// What a caller may do, or what a method needs: a set of bits.
enum class Rights : unsigned {
  None = 0,    // as a need: whoever is let in at all may ask, as for /health and /metrics
  Public = 1,  // what is open to everybody, but only at the address for that
  Status = 2,  // how the filesystem is doing: for processes of the server's machine
  PublicAndStatus = 3,
  All = 7,
};

constexpr bool allows(Rights given, Rights needed) {
  return (static_cast<unsigned>(given) & static_cast<unsigned>(needed)) == static_cast<unsigned>(needed);
}

/// A ConnectionHandler that also answers these callers derives from this too. Others refuse them.
class GuestHandler {
 public:
  virtual ~GuestHandler() = default;
  /// `rights` are neither None nor All.
  virtual Task<HttpReply> on_guest(HttpRequest request, Rights rights) = 0;
};

}  // namespace mendfs

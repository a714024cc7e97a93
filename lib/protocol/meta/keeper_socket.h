// How `mend upgrade mounts` reaches the keeper of a mount: a SOCK_SEQPACKET socket in the abstract namespace (unix(7)).
// The keeper answers root and its own user. A keeper outlives many releases, so none of this may change.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace mendfs::protocol {

constexpr std::string_view kUpgradeMount = "upgrade";
/// An answer begins with one of these. The new version follows, or the reason.
constexpr char kMountUpgraded = '+';
constexpr char kMountNotUpgraded = '-';

/// The keeper's pid follows: it may still be ending when another mount gets the device. `device`: "major:minor".
inline std::string keeper_socket_prefix(const std::string& device) { return "mendfs-mount/" + device + "/"; }

class AbstractAddress {
 public:
  explicit AbstractAddress(const std::string& name) {
    address_.sun_family = AF_UNIX;
    size_ += static_cast<socklen_t>(name.copy(&address_.sun_path[1], sizeof address_.sun_path - 1));
  }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&address_); }
  socklen_t size() const { return size_; }

 private:
  sockaddr_un address_{};
  socklen_t size_ = offsetof(sockaddr_un, sun_path) + 1;
};

/// Whether the other end of the socket is root or this user.
inline bool is_peer_root_or(int socket, uid_t user) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && (peer.uid == 0 || peer.uid == user);
}

}  // namespace mendfs::protocol

#include "mend/base/keepers.h"

#include <array>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "env/posix/system/file_descriptor.h"
#include "protocol/meta/keeper_socket.h"

namespace mendfs::mend {

namespace {

constexpr timeval kKeeperWait{.tv_sec = 60, .tv_usec = 0};

/// Blanks, newlines and backslashes stand as \ooo (proc_pid_mountinfo(5)).
std::string without_octal_escapes(std::string path) {
  for (std::size_t at = path.find('\\'); at != std::string::npos; at = path.find('\\', at + 1))
    path.replace(at, 4, 1, static_cast<char>(std::strtol(path.substr(at + 1, 3).c_str(), nullptr, 8)));
  return path;
}

/// Anybody can take such a name, so only a socket of the mount's user counts.
FileDescriptor connect_to_keeper(const HostMount& mount) {
  const std::string wanted = " @" + protocol::keeper_socket_prefix(mount.device);
  std::ifstream sockets("/proc/net/unix");
  for (std::string line; std::getline(sockets, line);) {
    const std::size_t at = line.find(wanted);
    if (at == std::string::npos) continue;
    const protocol::AbstractAddress address(line.substr(at + 2));
    FileDescriptor keeper(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
    for (const int limit : {SO_SNDTIMEO, SO_RCVTIMEO})
      ::setsockopt(keeper.get(), SOL_SOCKET, limit, &kKeeperWait, sizeof kKeeperWait);
    if (::connect(keeper.get(), address.get(), address.size()) == 0 &&
        protocol::is_peer_root_or(keeper.get(), mount.user))
      return keeper;
  }
  return FileDescriptor();
}

}  // namespace

std::vector<HostMount> mounts_of_this_host() {
  constexpr std::string_view kUser = ",user_id=";
  std::vector<HostMount> mounts;
  std::ifstream table("/proc/self/mountinfo");
  for (std::string line; std::getline(table, line);) {
    const std::size_t user = line.rfind(kUser);
    if (!line.contains(" - fuse.mendfs ") || user == std::string::npos) continue;
    std::array<std::string, 5> fields;
    std::istringstream words(line);
    for (std::string& field : fields) std::getline(words, field, ' ');
    mounts.push_back({without_octal_escapes(fields[4]), fields[2],
                      static_cast<uid_t>(std::strtoul(&line[user + kUser.size()], nullptr, 10))});
  }
  return mounts;
}

Result<std::string> upgrade_mount(const HostMount& mount) {
  if (::geteuid() != 0 && ::geteuid() != mount.user)
    return Error{ErrorCode::Refused, "another user has mounted it: type this as root"};
  const FileDescriptor keeper = connect_to_keeper(mount);
  if (!keeper.valid())
    return Error{ErrorCode::Unavailable,
                 "its supervisor does not answer. The mount runs 1.0.0, has died, or belongs to another container: "
                 "unmount it and mount it again"};
  (void)::send(keeper.get(), protocol::kUpgradeMount.data(), protocol::kUpgradeMount.size(), MSG_NOSIGNAL);
  std::array<char, 4096> answer{};
  if (::recv(keeper.get(), answer.data(), answer.size() - 1, 0) <= 0)
    return Error{ErrorCode::OutcomeUnknown,
                 "its supervisor has not answered yet, so the upgrade may still happen: see the mount's log"};
  if (answer[0] != protocol::kMountUpgraded) return Error{ErrorCode::Refused, &answer[1]};
  return std::string(&answer[1]);
}

}  // namespace mendfs::mend

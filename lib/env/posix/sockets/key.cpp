#include "env/posix/sockets/key.h"

#include <fmt/core.h>
#include <grp.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstring>
#include <fstream>

#include "env/posix/system/file_descriptor.h"

namespace mendfs {
namespace {

constexpr std::size_t kKeyFileSizeMax = 64u << 10;

Error wrong(std::string sentence) { return {ErrorCode::InvalidArgument, std::move(sentence)}; }

std::optional<Person> person_at(int unix_socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(unix_socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  Person person;
  person.user = peer.uid;
  constexpr std::size_t kGroupsFew = 64;
  person.groups.resize(kGroupsFew);
  size = static_cast<socklen_t>(person.groups.size() * sizeof(gid_t));
  int failed = ::getsockopt(unix_socket, SOL_SOCKET, SO_PEERGROUPS, person.groups.data(), &size);
  if (failed != 0 && errno == ERANGE) {
    person.groups.resize(size / sizeof(gid_t));
    failed = ::getsockopt(unix_socket, SOL_SOCKET, SO_PEERGROUPS, person.groups.data(), &size);
  }
  person.groups.resize(failed == 0 ? size / sizeof(gid_t) : 0);
  person.groups.push_back(peer.gid);
  return person;
}

/// As in proc(5), /proc/net/tcp: words of 32 bits, each as the machine has it.
std::string in_kernel_table(const Tcp::endpoint& endpoint) {
  std::string text;
  const auto add = [&text](const auto& bytes) {
    for (std::size_t i = 0; i < bytes.size(); i += 4) {
      std::uint32_t word = 0;
      std::memcpy(&word, bytes.data() + i, sizeof word);
      text += fmt::format("{:08X}", word);
    }
  };
  endpoint.address().is_v4() ? add(endpoint.address().to_v4().to_bytes()) : add(endpoint.address().to_v6().to_bytes());
  return text + fmt::format(":{:04X}", endpoint.port());
}

/// The socket may have ended its sending. One that no process has open is nobody's: the kernel says inode 0, and may say
/// user 0.
bool has_owner(unsigned state, unsigned long inode) {
  return inode != 0 && (state == TCP_ESTABLISHED || state == TCP_FIN_WAIT1 || state == TCP_FIN_WAIT2);
}

/// Looks up the socket that is connected from `peer` to `own` (sock_diag(7)). Unlike the tables in /proc, this takes
/// constant time however many sockets there are. Returns nothing if the socket is not found or the kernel lacks tcp_diag.
std::optional<inet_diag_msg> look_up_socket(const Tcp::endpoint& peer, const Tcp::endpoint& own) {
  struct {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } question{};
  question.head.nlmsg_len = sizeof question;
  question.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  question.head.nlmsg_flags = NLM_F_REQUEST;
  question.body.sdiag_family = peer.address().is_v4() ? AF_INET : AF_INET6;
  question.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = question.body.id;
  id.idiag_sport = htons(peer.port());
  id.idiag_dport = htons(own.port());
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  const auto put = [](const boost::asio::ip::address& address, void* target) {
    const auto copy = [target](const auto& bytes) { std::memcpy(target, bytes.data(), bytes.size()); };
    address.is_v4() ? copy(address.to_v4().to_bytes()) : copy(address.to_v6().to_bytes());
  };
  put(peer.address(), id.idiag_src);
  put(own.address(), id.idiag_dst);

  struct {
    nlmsghdr head;
    inet_diag_msg body;
  } answer{};
  const FileDescriptor kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG));
  if (!kernel.valid() || ::send(kernel.get(), &question, sizeof question, 0) < 0) return std::nullopt;
  // The kernel has answered within send(). The attributes behind the body are cut off.
  if (::recv(kernel.get(), &answer, sizeof answer, 0) != static_cast<ssize_t>(sizeof answer)) return std::nullopt;
  if (answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY) return std::nullopt;
  return answer.body;
}

/// Whose socket is connected from `peer` to `own`, among those of their family.
std::optional<uid_t> user_in_table(const Tcp::endpoint& peer, const Tcp::endpoint& own) {
  const std::string ends = fmt::format(" {} {} ", in_kernel_table(peer), in_kernel_table(own));
  std::ifstream table(peer.address().is_v4() ? "/proc/net/tcp" : "/proc/net/tcp6");
  for (std::string line; std::getline(table, line);) {
    const std::size_t at = line.find(ends);
    if (at == std::string::npos) continue;
    unsigned state = 0;
    uid_t user = 0;
    unsigned long inode = 0;
    if (std::sscanf(line.c_str() + at + ends.size(), "%x %*s %*s %*s %u %*s %lu", &state, &user, &inode) != 3) continue;
    if (has_owner(state, inode)) return user;
  }
  return std::nullopt;
}

Tcp::endpoint as_mapped(const Tcp::endpoint& v4) {
  return {boost::asio::ip::make_address_v6(boost::asio::ip::v4_mapped, v4.address().to_v4()), v4.port()};
}

/// A socket of IPv6 can call an address of IPv4, as Java's do.
std::optional<uid_t> user_at(const Tcp::endpoint& peer, const Tcp::endpoint& own) {
  if (const std::optional<inet_diag_msg> found = look_up_socket(peer, own)) {
    if (has_owner(found->idiag_state, found->idiag_inode)) return found->idiag_uid;
    return std::nullopt;
  }
  const std::optional<uid_t> user = user_in_table(peer, own);
  if (user || !peer.address().is_v4() || !own.address().is_v4()) return user;
  return user_in_table(as_mapped(peer), as_mapped(own));
}

/// Those that the user gets at a login.
std::vector<gid_t> groups_of(uid_t user) {
  passwd entry{};
  passwd* found = nullptr;
  std::vector<char> strings(16u << 10);
  if (::getpwuid_r(user, &entry, strings.data(), strings.size(), &found) != 0 || found == nullptr) return {};
  std::vector<gid_t> groups(NGROUPS_MAX);
  int count = static_cast<int>(groups.size());
  if (::getgrouplist(entry.pw_name, entry.pw_gid, groups.data(), &count) < 0) return {};
  return {groups.begin(), groups.begin() + count};
}

/// Root and the user of this process, who has the key in any case.
bool is_privileged(uid_t user) { return user == 0 || user == ::geteuid(); }

}  // namespace

Result<Key> Key::read(const std::string& file) {
  std::ifstream stream(file);
  struct stat status {};
  if (!stream || ::stat(file.c_str(), &status) != 0)
    return wrong(fmt::format("the key {} cannot be read: {}", file, std::strerror(errno)));
  if (S_ISREG(status.st_mode) && (status.st_mode & (S_IROTH | S_IWOTH)) != 0)
    return wrong(fmt::format("everybody can read or change the key {0}: chmod o= {0}", file));
  std::string content(kKeyFileSizeMax, '\0');
  stream.read(content.data(), static_cast<std::streamsize>(content.size()));
  if (stream.bad()) return wrong(fmt::format("the key {} cannot be read: {}", file, std::strerror(errno)));
  content.resize(static_cast<std::size_t>(stream.gcount()));
  MENDFS_TRY(KeyLines lines, KeyLines::parse(content, file));
  Key key(std::move(lines));
  key.readers_ = Readers::of(file);
  return key;
}

Result<std::optional<Key>> Key::find(const std::string& file) {
  if (file.empty() && ::access(kKeyFile, R_OK) != 0) return std::optional<Key>();
  MENDFS_TRY(Key key, read(file.empty() ? kKeyFile : file));
  return std::optional<Key>(std::move(key));
}

Result<std::optional<Key>> Key::find_for_server(const std::string& file) {
  struct stat status {};
  // Behind a closed folder or a broken link, a key was meant to be.
  const bool is_absent = ::lstat(kKeyFile, &status) != 0 && (errno == ENOENT || errno == ENOTDIR);
  if (!file.empty() || is_absent || ::access(kKeyFile, R_OK) == 0) return find(file);
  return wrong(fmt::format("the key {} cannot be read: {}. Let this user read it, or name another one with --key",
                           kKeyFile, std::strerror(errno)));
}

bool Key::is_for(const Person& person) const { return is_privileged(person.user) || readers_.include(person); }

std::optional<Person> person_behind(const Socket& socket) {
  if (is_local(socket)) return person_at(const_cast<Socket&>(socket).native_handle());
  boost::system::error_code error;
  const auto far = socket.remote_endpoint(error);
  const auto near = error ? far : socket.local_endpoint(error);
  if (error) return std::nullopt;
  const Tcp::endpoint peer = to_tcp(far);
  const Tcp::endpoint own = to_tcp(near);
  if (!peer.address().is_loopback() && peer.address() != own.address()) return std::nullopt;
  // A socket that is closed while its line is written may show user 0 beside its inode. It has no inode after that, so
  // the second look proves the first.
  const std::optional<uid_t> user = user_at(peer, own);
  if (!user || user_at(peer, own) != user) return std::nullopt;
  return Person{*user, is_privileged(*user) ? std::vector<gid_t>() : groups_of(*user)};
}

}  // namespace mendfs

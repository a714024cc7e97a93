#include "env/posix/sockets/admission.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/socket.h>

#include <array>
#include <string>
#include <utility>

namespace mendfs {
namespace {

using boost::system::error_code;

constexpr std::size_t kNewcomerCountMax = 128;
/// For a proof: a few packets.
constexpr auto kAdmissionMax = std::chrono::seconds(5);
/// Between two lines of the log about those who were refused.
constexpr auto kReportEvery = std::chrono::seconds(10);
/// With which TLS begins, and no HTTP.
constexpr char kTlsBegins = 0x16;

std::string make_refusal() {
  const std::string reason = fmt::format(
      "it wants the filesystem's key: run mend join, copy {} from a host that has it, or use --key\n", kKeyFile);
  return fmt::format(
      "HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain\r\nConnection: close\r\n{}: {}\r\n"
      "Content-Length: {}\r\n\r\n{}",
      kReasonField, name_of(Reason::NoKey), reason.size(), reason);
}

/// Whether who connected to `own` came by the address `open`.
bool is_at(const Tcp::endpoint& own, const Tcp::endpoint& open) {
  return own.port() == open.port() && (open.address().is_unspecified() || own.address() == open.address());
}

}  // namespace

/// While it lives. The oldest goes when there are too many: whoever has a key needs only a moment.
class Admission::Newcomer {
 public:
  Newcomer(std::list<FileDescriptor>& all, Socket& socket) : all_(all) {
    if (all_.size() >= kNewcomerCountMax) {
      ::shutdown(all_.front().get(), SHUT_RDWR);  // whoever waits for it hears of it
      all_.splice(all_.end(), all_, all_.begin());
    }
    all_.emplace_back(::fcntl(socket.native_handle(), F_DUPFD_CLOEXEC, 0));
    place_ = std::prev(all_.end());
  }
  ~Newcomer() { all_.erase(place_); }
  Newcomer(const Newcomer&) = delete;

 private:
  std::list<FileDescriptor>& all_;
  std::list<FileDescriptor>::iterator place_;
};

Task<std::optional<Admission::Admitted>> Admission::admit(Socket socket) {
  std::optional<Admitted> admitted;
  if (!tls_ || is_local(socket)) {
    const Rights rights = rights_of(socket);
    admitted.emplace(Admitted{Wire(std::move(socket)), rights});
    co_return admitted;
  }
  const Newcomer newcomer(newcomers_, socket);
  const Time deadline = loop_.now() + kAdmissionMax;
  const bool has_spoken = co_await until_ready(&loop_, &socket, Socket::wait_read, deadline);
  char first = 0;
  if (!has_spoken || ::recv(socket.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT) != 1) co_return admitted;
  if (first == kTlsBegins) {
    const std::string peer = peer_name(socket);
    Result<Wire> wire = co_await seal(&loop_, tls_.get(), TlsSide::Accepts, std::move(socket), deadline);
    if (wire.ok()) {
      const bool has_key = tls_->key().lines().find(wire->secret_name()) != nullptr;
      admitted.emplace(Admitted{std::move(*wire), has_key ? Rights::All : Rights::None});
    } else if (wire.reason() != Reason::HungUp) {  // as all do who have found the leader elsewhere
      report(peer, wire.error().message);
    }
    co_return admitted;
  }
  const Rights rights = rights_of(socket);
  if (rights == Rights::None) {
    report(peer_name(socket), "it shows no key");
    co_await refuse(&socket, deadline);
  } else {
    admitted.emplace(Admitted{Wire(std::move(socket)), rights});
  }
  co_return admitted;
}

/// Without TLS.
Rights Admission::rights_of(const Socket& socket) const {
  error_code error;
  const auto own = socket.local_endpoint(error);
  const bool is_open = !error && !is_local(socket) && open_ && is_at(to_tcp(own), *open_);
  if (!tls_) {
    if (is_open) return Rights::Public;
    if (!is_on_loopback_) return Rights::All;
    const std::optional<Person> person = person_behind(socket);
    return person && Key(KeyLines()).is_for(*person) ? Rights::All : Rights::Status;
  }
  if (const std::optional<Person> person = person_behind(socket)) {
    if (tls_->key().is_for(*person)) return Rights::All;
    return is_open ? Rights::PublicAndStatus : Rights::Status;
  }
  return is_open ? Rights::Public : Rights::None;
}

/// It hears why before the connection ends: what it has sent is taken, or the kernel would drop the answer.
Task<void> Admission::refuse(Socket* socket, Time deadline) {
  const std::string refusal = make_refusal();
  (void)::send(socket->native_handle(), refusal.data(), refusal.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  ::shutdown(socket->native_handle(), SHUT_WR);
  std::array<char, 4096> ignored;
  bool goes_on = true;
  while (goes_on) {
    goes_on = co_await until_ready(&loop_, socket, Socket::wait_read, deadline);
    goes_on = goes_on && ::recv(socket->native_handle(), ignored.data(), ignored.size(), MSG_DONTWAIT) > 0;
  }
}

/// Anybody can cause it, so not every time.
void Admission::report(const std::string& peer, const std::string& reason) {
  const Time now = loop_.now();
  if (reported_ && now - *reported_ < kReportEvery) return;
  reported_ = now;
  log_.warn("a connection was refused peer={} reason=\"{}\"", peer, reason);
}

}  // namespace mendfs

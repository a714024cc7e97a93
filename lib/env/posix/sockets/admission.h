// Who may do what on a connection that a server has accepted. With a key, a peer proves by TLS that it has it too, or
// is a process of this machine whose user the kernel tells. Until then it costs little: it has a few seconds, and when
// there are many such newcomers, the one that came first has to go. Loop thread only.
#pragma once

#include <list>
#include <optional>

#include "base/logger.h"
#include "env/guests.h"
#include "env/posix/sockets/tls.h"
#include "env/posix/sockets/wire.h"
#include "env/posix/system/file_descriptor.h"
#include "env/posix/system/posix_loop.h"

namespace mendfs {

class Admission {
 public:
  /// Without `tls`, a server whose address `own` is on loopback gives all rights only to root and its own user. At any
  /// other address it gives them to everybody. Who comes by the address `open` gets what is public in any case.
  Admission(PosixLoop& loop, Logger& log, std::shared_ptr<TlsContext> tls, const Tcp::endpoint& own,
            std::optional<Tcp::endpoint> open)
      : loop_(loop),
        log_(log),
        tls_(std::move(tls)),
        is_on_loopback_(own.address().is_loopback()),
        open_(std::move(open)) {}

  struct Admitted {
    Wire wire;
    Rights rights;  // None on a sealed wire: it has proved a token
  };
  /// Nothing if it may not do anything, which it was told.
  Task<std::optional<Admitted>> admit(Socket socket);
  std::size_t newcomer_count() const { return newcomers_.size(); }

 private:
  /// A connection that has proved nothing yet.
  class Newcomer;

  Rights rights_of(const Socket& socket) const;
  Task<void> refuse(Socket* socket, Time deadline);
  void report(const std::string& peer, const std::string& reason);

  PosixLoop& loop_;
  Logger& log_;
  std::shared_ptr<TlsContext> tls_;
  bool is_on_loopback_;
  std::optional<Tcp::endpoint> open_;
  std::list<FileDescriptor> newcomers_;  // the same sockets once more, the oldest first
  std::optional<Time> reported_;
};

}  // namespace mendfs

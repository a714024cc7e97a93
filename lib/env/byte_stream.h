// TCP connections as plain bytes, for programs that serve protocols of others: a gateway's HTTP and text. What the
// parts of mendfs send one another goes through Network. Real in lib/env/posix. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "base/buffer.h"
#include "base/error.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"

namespace mendfs {

/// Destroying it closes the connection. One read and one write at a time. However fast the other side is, they let the
/// loop do other work in between.
class ByteStream {
 public:
  virtual ~ByteStream() = default;
  /// Puts what has arrived into `room`, as much as fits; the number of bytes. 0: the other side says no more.
  /// Interrupted: nothing came until `deadline`, and the stream is as it was. Unavailable: it is broken.
  virtual Task<Result<std::size_t>> read(Buffer room, Time deadline) = 0;
  /// Returns when the kernel has all of `bytes`. Interrupted: the other side took none of it for as long as `patience`.
  virtual Task<Result<void>> write(Buffer bytes, Duration patience) = 0;
  /// Says no more. The other side still can.
  virtual void end() = 0;
  virtual const Address& peer() const = 0;
  /// Where the other side has reached this one.
  virtual const Address& own() const = 0;
  /// The filesystem has a key, and the other side is no process of this machine whose user may read it. The kernel is
  /// asked the first time.
  virtual bool is_guest() = 0;
  virtual bool is_encrypted() const { return false; }
};

/// What a server does with each connection.
class ByteHandler {
 public:
  virtual ~ByteHandler() = default;
  /// Owns the stream from now on. Destroyed with the listener.
  virtual Task<void> on_stream(std::unique_ptr<ByteStream> stream) = 0;
};

class ByteNetwork {
 public:
  virtual ~ByteNetwork() = default;
  /// As Network::listen(). More than `count_max` connections are closed as they come.
  virtual Result<std::unique_ptr<Listener>> listen(const Address& address, std::size_t count_max,
                                                   ByteHandler& handler) = 0;
};

}  // namespace mendfs

// Byte streams over TCP. Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "base/logger.h"
#include "env/byte_stream.h"
#include "env/posix/sockets/key.h"
#include "env/posix/system/posix_loop.h"

namespace mendfs {

class PosixByteNetwork final : public ByteNetwork {
 public:
  /// Without a key nobody is a guest. The network outlives its listeners.
  PosixByteNetwork(PosixLoop& loop, Logger& log, std::optional<Key> key)
      : loop_(loop), log_(log), key_(std::move(key)) {}
  Result<std::unique_ptr<Listener>> listen(const Address& address, std::size_t count_max,
                                           ByteHandler& handler) override;

 private:
  PosixLoop& loop_;
  Logger& log_;
  const std::optional<Key> key_;
};

}  // namespace mendfs

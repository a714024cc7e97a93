// Byte streams under TLS 1.2 or 1.3 with a certificate, as browsers expect it. Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "base/logger.h"
#include "env/byte_stream.h"

namespace mendfs {

/// All that listens on the result speaks TLS. Its streams take one read or one write at a time. `plain` outlives it.
/// The files are PEM, the first with its whole chain. Fails with InvalidArgument if they cannot be used.
/// When they change, new connections get the new certificate within a second.
Result<std::unique_ptr<ByteNetwork>> make_tls_network(Loop& loop, Logger& log, ByteNetwork& plain,
                                                      const std::string& certificate_file, const std::string& key_file);

}  // namespace mendfs

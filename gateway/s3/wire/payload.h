// How a body comes, and what the head promises of it. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/error.h"
#include "gateway/s3/wire/hasher.h"
#include "gateway/s3/wire/head.h"

namespace mendfs::gateway::s3 {

struct Checksum {
  std::optional<Algorithm> algorithm;
  std::string value;          // in base64; with "-" and the number of parts if it is composite. Empty: not known yet
  bool is_composite = false;  // of the checksums of the parts, and not of the bytes
};
/// The checksum that the fields of a request name. Its value is known only if it is in the head.
Result<Checksum> checksum_in(const Head& head);

struct Payload {
  bool is_chunked = false;  // aws-chunked
  bool has_signed_chunks = false;
  bool has_trailer = false;           // with the value of the checksum
  std::optional<std::uint64_t> size;  // without the heads of chunks
  std::optional<std::string> md5;     // as bytes
  std::optional<std::string> sha256;  // as bytes
  Checksum checksum;
  bool needs_md5 = true;  // even if none is promised
};
Result<Payload> payload_of(const Head& head);

}  // namespace mendfs::gateway::s3

// Takes the data out of a body in aws-chunked, piece by piece, and verifies its signatures. Data is given out before
// the signature of its chunk is known to be right: nothing may be made of it before finish(). Pure; one thread at a
// time.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include "base/error.h"
#include "gateway/s3/wire/hasher.h"
#include "gateway/s3/wire/payload.h"
#include "gateway/s3/wire/signature.h"

namespace mendfs::gateway::s3 {

class ChunkDecoder {
 public:
  ChunkDecoder(Payload payload, Signer signer) : payload_(std::move(payload)), signer_(std::move(signer)) {}

  /// Moves the data among the next bytes of the body to their front, and says how much that is.
  Result<std::size_t> decode(std::span<char> bytes);
  /// Call it when the body has ended. Returns the checksum from its trailer, or an empty text if none was announced.
  Result<std::string> finish();

 private:
  enum class Part { ChunkHead, Data, ChunkEnd, Trailer };
  Result<void> take_line();
  Result<void> check_chunk();

  Payload payload_;
  Signer signer_;
  Hasher hasher_{Algorithm::Sha256};
  Part part_ = Part::ChunkHead;
  std::string text_;  // of a line that has not ended, or the whole trailer
  std::uint64_t data_left_ = 0;
  std::string signature_;  // of this chunk
};

}  // namespace mendfs::gateway::s3

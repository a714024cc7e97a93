// Decodes the chunks of a body, and checks its bytes against the size, checksums and signatures of the request. Other
// cores take the sums while the next piece comes. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/threads.h"
#include "gateway/http/byte_source.h"
#include "gateway/s3/wire/chunk_decoder.h"

namespace mendfs::gateway::s3 {

class Body final : public ByteSource {
 public:
  Body(Loop& loop, Threads& threads, ByteSource& source, Payload payload, Signer signer = {});

  /// Other threads may still hash `room` after this returns, so nobody may write to it again.
  Task<Result<std::size_t>> read(Buffer room) override;
  std::uint64_t size_min() const override;

  struct Sums {
    std::string md5;  // as bytes
    Checksum checksum;
  };
  /// Call it once, when all is read. After an error, the bytes must not be used.
  Task<Result<Sums>> finish();
  /// Reads all of a small body, and verifies it.
  Task<Result<std::string>> read_all(std::size_t size_max);

 private:
  Task<Result<std::size_t>> decode(Buffer bytes);
  void begin_sums(const Buffer& bytes);
  Task<void> until_summed();

  Loop& loop_;
  Threads& threads_;
  ByteSource& source_;
  Payload payload_;
  // These are shared with the threads that work on them.
  std::shared_ptr<ChunkDecoder> decoder_;
  std::map<Algorithm, std::shared_ptr<Hasher>> hashers_;
  std::vector<Future<Unit>> summing_;
  std::uint64_t size_ = 0;
  bool has_ended_ = false;
};

}  // namespace mendfs::gateway::s3

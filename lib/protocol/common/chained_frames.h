// A file or stream as a line of text and frames behind it. Each frame ends with a SHA-256 that depends on all before
// it, and an empty one is the last (docs/internals/disk-format.md, "An export"). Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/error.h"
#include "block/types.h"

namespace mendfs::protocol {

class FrameChainWriter {
 public:
  /// Returns the bytes of the next frame.
  std::string frame(std::string_view body);

 private:
  Digest chain_{};
};

/// Errors are Corruption, and say what is wrong with "it". The first one ends the reading.
class FrameChainReader {
 public:
  /// `magic` outlives the reader. `kind` is what the messages call it, as in "export".
  FrameChainReader(std::string_view magic, const char* kind) : magic_(magic), kind_(kind) {}

  /// Takes the next bytes, and calls `take` with each body that is whole and verified by now, but for the empty one.
  Result<void> feed(std::string_view bytes, const std::function<Result<void>(std::string_view)>& take);
  /// Call it when there are no more bytes. Fails unless the last frame has come.
  Result<void> finish() const;
  /// For a body that makes no sense.
  Error damaged() const;
  std::uint64_t size() const { return offset_ + pending_.size(); }
  const Digest& checksum() const { return chain_; }

 private:
  std::string_view magic_;
  const char* kind_;
  std::string pending_;
  std::uint64_t offset_ = 0;  // of `pending_`
  Digest chain_{};
  bool has_ended_ = false;
};

}  // namespace mendfs::protocol

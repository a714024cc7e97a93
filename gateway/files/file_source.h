// Bytes of a file as the source of another one. Loop thread only.
#pragma once

#include <cstdint>
#include <utility>

#include "gateway/files/tree.h"
#include "gateway/http/byte_source.h"

namespace mendfs::gateway {

class FileSource final : public ByteSource {
 public:
  FileSource(Tree& tree, OpenFile file, std::uint64_t offset, std::uint64_t size)
      : tree_(tree), file_(std::move(file)), offset_(offset), left_(size) {}
  /// Fails with Busy if the file was truncated meanwhile.
  Task<Result<std::size_t>> read(Buffer room) override;
  std::uint64_t size_min() const override { return left_; }

 private:
  Tree& tree_;
  OpenFile file_;
  std::uint64_t offset_;
  std::uint64_t left_;
};

}  // namespace mendfs::gateway

// Passes the bytes of a source on, up to a limit. Loop thread only.
#pragma once

#include <cstdint>
#include <utility>

#include "gateway/http/byte_source.h"

namespace mendfs::gateway {

class LimitedSource final : public ByteSource {
 public:
  /// A read fails with `too_much` as soon as the source is known to have more than `size_max` bytes.
  LimitedSource(ByteSource& source, std::uint64_t size_max, Error too_much)
      : source_(source), left_(size_max), too_much_(std::move(too_much)) {}

  Task<Result<std::size_t>> read(Buffer room) override {
    if (source_.size_min() > left_) co_return too_much_;
    MENDFS_CO_TRY(const std::size_t size, co_await source_.read(std::move(room)));
    if (size > left_) co_return too_much_;
    left_ -= size;
    co_return size;
  }
  std::uint64_t size_min() const override { return source_.size_min(); }

 private:
  ByteSource& source_;
  std::uint64_t left_;
  const Error too_much_;
};

}  // namespace mendfs::gateway

// A text as the source of an upload, and a small body as a text.
#pragma once

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "gateway/http/byte_source.h"

namespace mendfs::gateway {

class TextSource final : public ByteSource {
 public:
  explicit TextSource(std::string text) : text_(std::move(text)) {}
  Task<Result<std::size_t>> read(Buffer room) override {
    const std::size_t size = std::min(room.size(), text_.size() - at_);
    std::memcpy(room.writable().data(), text_.data() + at_, size);
    at_ += size;
    co_return size;
  }

 private:
  std::string text_;
  std::size_t at_ = 0;
};

/// TooBig: there are more than `size_max` bytes. Who has announced that is not asked for them.
inline Task<Result<std::string>> read_text(ByteSource& source, std::size_t size_max) {
  const Error too_long{ErrorCode::TooBig, "that is too long: the limit is " + std::to_string(size_max) + " bytes"};
  if (source.size_min() > size_max) co_return too_long;
  const Buffer room = Buffer::allocate(size_max + 1);
  MENDFS_CO_TRY(const std::size_t size, co_await source.read(room));
  if (size > size_max) co_return too_long;
  co_return std::string(text_of(room.view()).substr(0, size));
}

}  // namespace mendfs::gateway

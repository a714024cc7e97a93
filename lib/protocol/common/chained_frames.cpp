#include "protocol/common/chained_frames.h"

#include <fmt/core.h>

#include <array>
#include <cstring>

#include "base/buffer.h"
#include "block/checksum.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {
namespace {

/// A frame begins with its size and the complement of that, so a damaged size is seen before anything is read for it.
constexpr std::size_t kChainedFrameHead = 2 * sizeof(std::uint32_t);
/// This is far more than any writer needs.
constexpr std::uint32_t kChainedBodyMax = 64u << 20;

Digest chained(const Digest& before, std::string_view body) {
  return sha256(bytes_of(pack(before) + pack(sha256(bytes_of(body)))));
}

}  // namespace

std::string FrameChainWriter::frame(std::string_view body) {
  chain_ = chained(chain_, body);
  const auto size = static_cast<std::uint32_t>(body.size());
  return (pack(size) + pack(~size)).append(body).append(pack(chain_));
}

Error FrameChainReader::damaged() const {
  return {ErrorCode::Corruption, fmt::format("it is damaged behind byte {}", offset_)};
}

Result<void> FrameChainReader::feed(std::string_view bytes, const std::function<Result<void>(std::string_view)>& take) {
  pending_.append(bytes);
  std::string_view rest = pending_;
  const auto pass = [&](std::size_t size) {
    rest.remove_prefix(size);
    offset_ += size;
  };
  if (offset_ == 0) {
    if (!magic_.starts_with(rest.substr(0, magic_.size())))
      return Error{ErrorCode::Corruption, fmt::format("it is no {} of mendfs, or its beginning is damaged", kind_)};
    if (rest.size() < magic_.size()) return {};
    pass(magic_.size());
  }
  while (!has_ended_ && rest.size() >= kChainedFrameHead) {
    std::array<std::uint32_t, 2> sizes{};
    std::memcpy(sizes.data(), rest.data(), kChainedFrameHead);
    if (sizes[0] != ~sizes[1] || sizes[0] > kChainedBodyMax) return damaged();
    const std::size_t frame_size = kChainedFrameHead + sizes[0] + chain_.size();
    if (rest.size() < frame_size) break;
    const std::string_view body = rest.substr(kChainedFrameHead, sizes[0]);
    chain_ = chained(chain_, body);
    if (rest.substr(kChainedFrameHead + body.size(), chain_.size()) != pack(chain_)) return damaged();
    has_ended_ = body.empty();
    if (!has_ended_) MENDFS_TRY_VOID(take(body));
    pass(frame_size);
  }
  if (has_ended_ && !rest.empty())
    return Error{ErrorCode::Corruption, fmt::format("it has other bytes behind its end at byte {}", offset_)};
  pending_.erase(0, pending_.size() - rest.size());
  return {};
}

Result<void> FrameChainReader::finish() const {
  if (size() == 0) return Error{ErrorCode::Corruption, "it is empty"};
  if (!has_ended_) return Error{ErrorCode::Corruption, fmt::format("it is cut off after {} bytes", size())};
  return {};
}

}  // namespace mendfs::protocol

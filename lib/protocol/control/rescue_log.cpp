#include "protocol/control/rescue_log.h"

#include <cstring>
#include <utility>

#include "base/buffer.h"
#include "block/checksum.h"

namespace mendfs::protocol {
namespace {

using FrameSize = std::uint32_t;
constexpr std::size_t kRescueFraming = 2 * sizeof(FrameSize) + sizeof(Digest);

FrameSize frame_size_at(std::string_view bytes, std::size_t offset) {
  FrameSize size = 0;
  std::memcpy(&size, bytes.data() + offset, sizeof(size));
  return size;
}

std::string framed(std::string_view body) {
  const std::string size = pack(static_cast<FrameSize>(body.size() + kRescueFraming));
  return size + std::string(body) + pack(sha256(bytes_of(body))) + size;
}

std::optional<RescueBatch> batch_in(std::string_view frame, std::uint64_t copy) {
  if (frame.size() < kRescueFraming) return std::nullopt;
  const std::string_view body = frame.substr(sizeof(FrameSize), frame.size() - kRescueFraming);
  if (framed(body) != frame) return std::nullopt;
  Result<RescueBatch> batch = unpack<RescueBatch>(body);
  if (!batch.ok() || batch->copy != copy) return std::nullopt;
  return std::move(*batch);
}

}  // namespace

std::string rescue_frame(const RescueBatch& batch) { return framed(pack(batch)); }

std::optional<RescueBatch> last_rescue_batch(std::string_view bytes, std::uint64_t copy) {
  if (bytes.size() < kRescueFraming) return std::nullopt;
  const FrameSize size = frame_size_at(bytes, bytes.size() - sizeof(FrameSize));
  return size <= bytes.size() ? batch_in(bytes.substr(bytes.size() - size), copy) : std::nullopt;
}

std::vector<RescueBatch> RescueLogReader::feed(std::string_view bytes) {
  std::vector<RescueBatch> batches;
  if (is_broken_) return batches;
  pending_.append(bytes);
  std::string_view rest = pending_;
  while (rest.size() >= sizeof(FrameSize)) {
    const FrameSize size = frame_size_at(rest, 0);
    if (size <= kRescueFrameSizeMax && rest.size() < size) break;
    std::optional<RescueBatch> batch = batch_in(rest.substr(0, size), copy_);
    is_broken_ = !batch || (size_ == 0 ? !batch->entries.empty() : batch->follows() != last_index_);
    if (is_broken_) break;
    last_index_ = batch->end.index;
    size_ += size;
    rest.remove_prefix(size);
    batches.push_back(std::move(*batch));
  }
  pending_.erase(0, pending_.size() - rest.size());
  return batches;
}

}  // namespace mendfs::protocol

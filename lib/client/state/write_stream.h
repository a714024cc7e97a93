// Notices that a file with stripes is written in order, and holds its newest bytes back until 2 MiB of one stripe are
// together. They then go in one message, so they lie in a row on each disk, whoever else writes there. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "block/types.h"
#include "env/loop.h"

namespace mendfs::client {

class WriteStream {
 public:
  /// A hard disk reads so much in the time of 1.4 seeks. More would delay the forward to the other copies for longer.
  static constexpr std::uint64_t kBatchSizeMax = 2U << 20;
  static constexpr auto kHoldMax = std::chrono::milliseconds(250);

  void record_write(std::uint64_t offset, std::uint64_t size, const Layout& layout, Time now) {
    const bool was_holding = held_from(layout).has_value();
    const bool stays_in_batch = offset / batch_size(layout) == (offset + size) / batch_size(layout);
    striping_ = layout.striping();
    block_size_ = layout.block_size;
    if (offset != end_) begin_ = offset;
    length_before_ = offset - begin_;
    end_ = offset + size;
    if (!was_holding || !stays_in_batch) due_ = now + kHoldMax;
  }
  /// Somebody waits for the bytes, or they are due. The next write begins a new stream.
  void end() {
    begin_ = end_;
    length_before_ = 0;
  }

  /// Small files and short bursts are not delayed. A migration of the file ends the stream.
  bool is_running(const Layout& layout) const {
    const bool is_same_layout = layout.striping() == striping_ && layout.block_size == block_size_;
    return is_same_layout && layout.stripe_blocks > 1 && length_before_ >= 2 * batch_size(layout);
  }
  /// Returns the offset in the file from which bytes wait for more. They lie in one stripe.
  std::optional<std::uint64_t> held_from(const Layout& layout) const {
    if (!is_running(layout) || end_ % batch_size(layout) == 0) return std::nullopt;
    return end_ - end_ % batch_size(layout);
  }
  /// When the bytes that are held must go.
  Time due() const { return due_; }

 private:
  static std::uint64_t batch_size(const Layout& layout) { return std::min(layout.stripe_size(), kBatchSizeMax); }

  Striping striping_;
  std::uint32_t block_size_ = 0;
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t length_before_ = 0;  // The stream was so long before the last write.
  Time due_{};
};

}  // namespace mendfs::client

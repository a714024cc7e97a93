// The log of a rescue copy as a file (docs/internals/disk-format.md, "A rescue copy"): a frame for each batch. A frame
// also ends with its size, so the last one is found without reading the others. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/control/rescue.h"

namespace mendfs::protocol {

constexpr std::size_t kRescueFrameSizeMax = 2u << 20;

std::string rescue_frame(const RescueBatch& batch);
/// Returns the batch with which these bytes end, if its frame is whole and of that copy.
std::optional<RescueBatch> last_rescue_batch(std::string_view bytes, std::uint64_t copy);

/// A log counts up to its first frame that is cut off, damaged or out of place.
class RescueLogReader {
 public:
  explicit RescueLogReader(std::uint64_t copy) : copy_(copy) {}

  /// Takes the next bytes of the file. Returns the batches that are whole and verified by now.
  std::vector<RescueBatch> feed(std::string_view bytes);
  /// No later bytes count.
  bool is_broken() const { return is_broken_; }
  /// Of the frames that count.
  std::uint64_t size() const { return size_; }

 private:
  std::uint64_t copy_;
  std::string pending_;
  std::uint64_t size_ = 0;
  std::uint64_t last_index_ = 0;
  bool is_broken_ = false;
};

}  // namespace mendfs::protocol

// Whether clients may change nothing, and why. Loop thread only.
#pragma once

#include <string>
#include <utility>

#include "base/assert.h"
#include "base/error.h"

namespace mendfs::metaserver {

class ReadOnlyMode {
 public:
  bool is_on() const { return !reason_.empty(); }
  /// Returns a sentence for users, which is empty while the mode is off.
  const std::string& reason() const { return reason_; }
  /// Fails with ReadOnly and the reason while the mode is on.
  Result<void> check() const {
    if (is_on()) return Error{ErrorCode::ReadOnly, reason_};
    return {};
  }

  void turn_on(std::string reason) {
    MENDFS_ASSERT(!reason.empty());
    reason_ = std::move(reason);
  }
  void turn_off() { reason_.clear(); }

 private:
  std::string reason_;
};

}  // namespace mendfs::metaserver

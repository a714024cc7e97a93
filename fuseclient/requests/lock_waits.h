// The requests that wait for locks. They may do so for days, so a worker that hands over interrupts them, keeps that
// from the kernel, and leaves them to the next worker. Pure.
#pragma once

#include <cerrno>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "fuseclient/requests/raw_request.h"

namespace mendfs::fuse {

class LockWaits {
 public:
  void received(std::string_view request) {
    const fuse_in_header header = header_of(request);
    if (header.opcode == FUSE_SETLKW) waiting_.emplace(header.unique, request);
    // Its process has got a signal, and is to see EINTR.
    if (header.opcode == FUSE_INTERRUPT) waiting_.erase(body_of<fuse_interrupt_in>(request).unique);
  }
  /// True: the answer is not for the kernel, and the request is parked.
  bool parks(const fuse_out_header& answer) {
    const auto request = waiting_.extract(answer.unique);
    if (request.empty() || answer.error != -EINTR) return false;
    parked_.push_back(std::move(request.mapped()));
    return true;
  }
  std::vector<std::string> take_parked() { return std::exchange(parked_, {}); }

 private:
  std::map<std::uint64_t, std::string> waiting_;
  std::vector<std::string> parked_;
};

}  // namespace mendfs::fuse

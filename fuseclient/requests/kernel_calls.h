// What the kernel has asked of the mount, and how long each answer took: measured where both pass, at /dev/fuse. Pure.
#pragma once

#include <linux/fuse.h>

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/call_times.h"
#include "client/base/load_meter.h"
#include "env/loop.h"

namespace mendfs::fuse {

class KernelCalls {
 public:
  /// `request` begins a message from the kernel.
  void received(const fuse_in_header& request, Time now);
  /// `answer` begins a message to it, which may also be news that it has not asked for.
  void answered(const fuse_out_header& answer, Time now);

  /// By names such as "read", "write" and "lookup".
  CallTable times() const;
  /// How often each call was refused, by its name and that of the errno.
  std::map<std::pair<std::string, std::string>, std::uint64_t> errors() const;
  /// Those of them that say that data could not be read or stored, and are no refusal of what was asked.
  std::uint64_t failure_count() const;
  /// Calls without an answer.
  std::size_t waiting_count() const { return waiting_.size(); }
  /// The same calls by their users.
  client::LoadMeter& load() { return load_; }

 private:
  static constexpr std::size_t kCallsMax = 64;  // more than the kernel knows of a filesystem
  struct Waiting {
    std::uint32_t opcode = 0;
    std::uint32_t data_size = 0;
    Time since{};
    std::optional<client::LoadMeter::Call> load;
  };
  client::LoadMeter load_;
  std::unordered_map<std::uint64_t, Waiting> waiting_;  // by the kernel's number
  std::array<CallTimes, kCallsMax> times_{};            // by opcode
  std::map<std::pair<std::uint32_t, int>, std::uint64_t> errors_;
};

}  // namespace mendfs::fuse

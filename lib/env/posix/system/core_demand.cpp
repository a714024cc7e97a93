#include "env/posix/system/core_demand.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <charconv>

namespace mendfs {

CoreDemand::CoreDemand()
    : loadavg_(::open("/proc/loadavg", O_RDONLY | O_CLOEXEC)), core_count_(::sysconf(_SC_NPROCESSORS_ONLN)) {}

bool CoreDemand::is_high() const {
  std::array<char, 128> text{};
  const ssize_t size = ::pread(loadavg_.get(), text.data(), text.size(), 0);
  return size > 0 && is_high({text.data(), static_cast<std::size_t>(size)}, core_count_);
}

bool CoreDemand::is_high(std::string_view loadavg, long core_count) {
  // 0.20 0.18 0.12 3/80 11206: the fourth says how many are runnable, of how many.
  const std::size_t slash = loadavg.find('/');
  if (slash == std::string_view::npos) return false;
  const std::size_t begin = loadavg.rfind(' ', slash) + 1;
  long runnable = 0;
  std::from_chars(loadavg.data() + begin, loadavg.data() + slash, runnable);
  return runnable > core_count;
}

}  // namespace mendfs

#include "env/posix/disk/page_cache.h"

#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

namespace mendfs::page_cache {
namespace {

/// cachestat(2), which Debian 12's C library does not know yet.
constexpr long kCacheStatCall = 451;
struct CacheRange {
  std::uint64_t offset;
  std::uint64_t size;
};
struct CacheState {  // in pages
  std::uint64_t cached;
  std::uint64_t dirty;
  std::uint64_t being_written;
  std::uint64_t evicted;
  std::uint64_t recently_evicted;
};

}  // namespace

std::size_t page_size() {
  static const auto size = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  return size;
}

bool has_all(int descriptor, std::uint64_t offset, std::size_t size) {
  CacheRange range{offset, size};
  CacheState state{};
  if (::syscall(kCacheStatCall, descriptor, &range, &state, 0) != 0)
    return errno != ENOSYS || has_all_by_mapping(descriptor, offset, size);
  return state.cached >= pages_of(offset, size, page_size()).count;
}

bool has_all_by_mapping(int descriptor, std::uint64_t offset, std::size_t size) {
  const Pages pages = pages_of(offset, size, page_size());
  const std::size_t length = pages.count * page_size();
  void* const place =
      ::mmap(nullptr, length, PROT_READ, MAP_SHARED, descriptor, static_cast<off_t>(pages.first * page_size()));
  if (place == MAP_FAILED) return true;
  std::vector<unsigned char> states(pages.count);
  const bool is_known = ::mincore(place, length, states.data()) == 0;
  ::munmap(place, length);
  return !is_known || std::all_of(states.begin(), states.end(), [](unsigned char state) { return (state & 1) != 0; });
}

}  // namespace mendfs::page_cache

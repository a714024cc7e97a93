// What the kernel's page cache has of a file, found out without making it fetch anything. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>

namespace mendfs::page_cache {

/// The kernel's: 4 KiB, and on some machines 16 or 64.
std::size_t page_size();

struct Pages {
  std::uint64_t first;
  std::size_t count;
};
/// Those that [offset, offset + size) touches. Pure.
constexpr Pages pages_of(std::uint64_t offset, std::size_t size, std::size_t page_size) {
  const std::uint64_t first = offset / page_size;
  return {first, static_cast<std::size_t>((offset + size + page_size - 1) / page_size - first)};
}

/// Whether all of [offset, offset + size) is there. Requires: size > 0. An error counts as yes.
bool has_all(int descriptor, std::uint64_t offset, std::size_t size);

/// The same by a mapping, which costs five times as much: for kernels without cachestat(2), before Linux 6.5.
bool has_all_by_mapping(int descriptor, std::uint64_t offset, std::size_t size);

}  // namespace mendfs::page_cache

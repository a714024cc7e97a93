// XXH3 with the widest instructions of the CPU at hand, for checksum.h and copy_sum.h.
#pragma once

#ifdef __x86_64__
#include <immintrin.h>
#include <xxh_x86dispatch.h>
#else
#include <xxhash.h>
#endif

#include <cstdint>

namespace mendfs {

/// To be called behind each call of XXH3. Debian's leaves the upper halves of the vector registers in use, and as long
/// as they are, SSE instructions wait for each other: SHA-256 takes twice as long (docs/internals/costs.md).
#ifdef __x86_64__
__attribute__((target("avx"))) inline void zero_upper_halves() { _mm256_zeroupper(); }
inline std::uint64_t after_xxh3(std::uint64_t sum) {
  if (__builtin_cpu_supports("avx")) zero_upper_halves();
  return sum;
}
#else
inline std::uint64_t after_xxh3(std::uint64_t sum) { return sum; }
#endif

}  // namespace mendfs

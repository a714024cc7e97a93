// Decides how long a file is whose writer died before it had reported all that it wrote. The parts of a write travel to
// several dataservers, and any of them may be missing. So the size never reaches over a byte that was not written.
// Pure.
//
// A gap that the writer left on purpose looks the same. But close and fsync report the size of such a file, so only
// bytes are given up for which nobody has waited.
#pragma once

#include <algorithm>
#include <cstdint>

namespace mendfs::metaserver {

struct DeadWritersFile {
  std::uint64_t reported = 0;  // the size that the metaserver knows
  std::uint32_t block_size = 1;
  bool is_owed = false;       // it may have been closed without a report
  bool was_appended = false;  // the writer had the right to append
  bool had_strays = false;    // a writer that died earlier has left bytes beyond the size

  // These two come from the dataservers.
  std::uint64_t stored_end = 0;          // of the last byte
  std::uint64_t first_gap = UINT64_MAX;  // the first byte from `reported` on that was never written
};

inline std::uint64_t recovered_size(const DeadWritersFile& file) {
  // The earlier writer's bytes cannot be told from this one's. They would make a file longer that was synced since.
  if (file.had_strays && !file.is_owed) return file.reported;
  const std::uint64_t end = std::min(file.stored_end, file.first_gap);
  // An append is whole or absent. Bytes that end within a block end where a write did. At the border of a block, the
  // rest of the write may be missing.
  const bool may_be_torn = file.was_appended && end % file.block_size == 0;
  // If the file may have been closed, keeping its bytes matters more than avoiding a torn append.
  return may_be_torn && !file.is_owed ? file.reported : std::max(file.reported, end);
}

}  // namespace mendfs::metaserver

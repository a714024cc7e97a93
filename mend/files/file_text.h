// What `mend info`, `verify` and `heal` print about a file. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "mend/files/file_check.h"

namespace mendfs::mend {

struct CopyCounts {
  std::uint64_t blocks = 0;          // without holes
  std::uint64_t blocks_unknown = 0;  // nobody says anything of them
  std::uint64_t blocks_bad = 0;      // with a wrong copy, and no good one to mend it from
  std::uint64_t good = 0;
  std::uint64_t wrong = 0;     // damaged, missing or old
  std::uint64_t unknown = 0;   // their server does not answer, or is still being filled
  std::uint64_t unplaced = 0;  // no dataserver has been given them
};
CopyCounts count_copies(const CheckedFile& checked);

/// The file, and each dataserver with its copies; each block too, if wanted.
std::string describe(const CheckedFile& checked, bool with_blocks);
/// A line for each run of blocks with a copy that is not good.
std::string describe_wrong(const CheckedFile& checked);
nlohmann::ordered_json to_json(const CheckedFile& checked, bool with_blocks);

}  // namespace mendfs::mend

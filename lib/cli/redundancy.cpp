#include "cli/redundancy.h"

#include <CLI/Validators.hpp>
#include <bit>
#include <string>

#include "block/types.h"
#include "cli/quantities.h"

namespace mendfs::cli {
namespace {

std::string take_block_size(std::string& text) {
  const Result<std::uint64_t> size = parse_binary_size(text);
  if (!size.ok() || !std::has_single_bit(*size) || *size < kBlockSizeMin || *size > kBlockSizeMax)
    return "the block size is 512, 1K, 2K, 4K, ... up to 1M";
  text = std::to_string(*size);
  return "";
}

}  // namespace

void add_redundancy(CLI::App& app, Redundancy& target) {
  app.add_option("--copies", target.copies,
                 "Number of copies of each block, 1 to 5. An installed cluster keeps 3 from the third host on, and the "
                 "original layout 2")
      ->type_name("N")
      ->check(CLI::Range(1U, kCopyCountMax));
  app.add_option("--write-min", target.write_min,
                 "The write minimum (write quorum): writes wait while fewer copies than this can be stored. It is 2 in "
                 "an installed cluster, and equal to --copies in the original layout")
      ->type_name("N")
      ->check(CLI::Range(1U, kCopyCountMax));
  app.add_option("--block-size", target.block_size,
                 "Size of the blocks, each of which has its own checksum: a power of two from 512 to 1M. It is 4K in "
                 "an installed cluster, and 512 in the original layout")
      ->type_name("SIZE")
      ->transform(CLI::Validator(take_block_size, ""));
}

}  // namespace mendfs::cli

#include "block/run.h"

#include "block/placement.h"

namespace mendfs {
namespace {

Error malformed(const char* why) { return Error{ErrorCode::Malformed, std::string("impossible run: ") + why}; }

}  // namespace

Result<void> check_run(const RunHeader& header, std::size_t digest_count) {
  if (Result<void> layout = check_layout(header.layout); !layout) return malformed(layout.error().message.c_str());
  const BlockRun& blocks = header.blocks;
  if (blocks.count == 0 || blocks.step != header.layout.striping()) return malformed("count or step");
  const std::uint64_t block_index_max = kFileSizeMax / header.layout.block_size;
  if (blocks.first > block_index_max || blocks.last() > block_index_max) return malformed("block index");
  if (header.copy >= header.layout.copy_count) return malformed("copy");
  if (header.version.is_zero()) return malformed("version");
  if (header.kind == RunKind::Data) {
    if (header.last_size == 0 || header.last_size > header.layout.block_size) return malformed("last block");
    if (digest_count != blocks.count) return malformed("digest count");
  } else if (header.kind == RunKind::Lost) {
    // From level 18 on it may say where its bytes ended. A file's size is found from that.
    if (header.last_size > header.layout.block_size || digest_count != 0) return malformed("lost data");
  } else if (header.last_size != 0 || digest_count != 0) {
    return malformed("a hole with data");
  }
  return {};
}

}  // namespace mendfs

// Bytes of segments, from a device that may be unable to read every place of them.
//
// Such a place is damage like any other: in its stead come bytes that fit no checksum, so that it costs the blocks that
// lie in it, and these are mended from the other holder. A device that has failed altogether is no damage: whoever
// fetches blocks from here would take them for lost. The two are told apart by a write, because reads may be answered
// from the page cache: a device that takes one, durably, is alive.
#pragma once

#include <memory>
#include <vector>

#include "base/buffer.h"
#include "base/error.h"
#include "dataserver/store/store_parts.h"
#include "env/disk.h"
#include "env/task.h"

namespace mendfs::store {

/// As File::read(). Io: the device has failed. Unavailable: it cannot be told now whether it has.
Task<Result<Buffer>> read_segment(StoreParts& parts, Extent extent);
/// The same for several, side by side. Those that lie close together take one request.
Task<Result<std::vector<Buffer>>> read_segments(StoreParts& parts, std::vector<Extent> extents);

/// Makes it possible to write at [offset, offset + size), or to cut off from there: of a page that cannot be read no
/// part can be written. Requires: what is in such pages may go.
Task<Result<void>> make_writable(std::shared_ptr<File> file, std::uint64_t offset, std::size_t size);

/// Makes the next sync write out [begin, end). After a sync that failed, Linux calls the pages clean and still shows
/// them, although the device lacks them.
Task<Result<void>> write_again(std::shared_ptr<File> file, std::uint64_t begin, std::uint64_t end);

}  // namespace mendfs::store

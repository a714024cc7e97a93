// What a file consists of now, from what old metadata says of it and what the dataservers have recorded since
// (newer_data.h). Pure.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "protocol/block/ring_data.h"

namespace mendfs::metaserver {

/// By number: all that any dataserver knows. A number that was asked for has an entry, if an empty one.
using KnownRecords = std::map<InodeNumber, protocol::CutRecord>;

void add_known(KnownRecords& known, const protocol::CutRecord& record);

struct NewestLayers {
  protocol::FileRef file;  // if it is deleted: only a number that is
  bool is_deleted = false;
  /// If its top was merged into a lower number, whose cuts are not its truncates: it has at least this size.
  std::optional<std::uint64_t> merged_size = std::nullopt;
};

/// Nothing: the dataservers must be asked for more numbers first, which are added to `missing`.
std::optional<NewestLayers> find_newest_layers(const protocol::Attributes& old, const KnownRecords& known,
                                               std::set<InodeNumber>& missing);

}  // namespace mendfs::metaserver

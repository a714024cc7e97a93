// What a file consists of now, from what old metadata says of it and what the dataservers have recorded since
// (newer_data.h). If nothing has happened to the file since, the answer is what the metadata says. Pure.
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
  /// Its data may reach further. Up to here, a hole at its end belongs to it.
  std::uint64_t least_size = 0;
};

/// Nothing: the dataservers must be asked for more numbers first, which are added to `missing`. `last_given`: as
/// Namespace::last_given().
std::optional<NewestLayers> find_newest_layers(const protocol::Attributes& old, const KnownRecords& known,
                                               const std::set<InodeNumber>& last_given, std::set<InodeNumber>& missing);

/// Whether it has other layers now, or sees less of one, or one of those below its top has a newer cut.
bool has_other_layers(const protocol::Attributes& old, const protocol::FileRef& now);

}  // namespace mendfs::metaserver

// What a file consists of now, from what old metadata says of it and what the dataservers have recorded since
// (newer_data.h). If nothing has happened to the file since, the answer is what the metadata says. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "protocol/block/ring_data.h"

namespace mendfs::metaserver {

/// Maps each number to all that any dataserver knows of it. A number that was asked for has an entry, if an empty one.
using KnownRecords = std::map<InodeNumber, protocol::CutRecord>;

void add_known(KnownRecords& known, const protocol::CutRecord& record);

/// Returns whether this metadata has given the number out. `last_given` comes from Namespace::last_given().
bool was_given(const std::set<InodeNumber>& last_given, InodeNumber number);

struct NewestLayers {
  protocol::FileRef file;  // of a deleted file, only the layer that was found deleted
  bool is_deleted = false;
  /// The file has at least this size, even if it ends with a hole. Its data may reach further.
  std::uint64_t least_size = 0;
  /// The dataservers know a newer top, which lies on bytes that are gone. Unless the file is deleted, it has its own
  /// layers instead.
  bool has_broken_top = false;
};

/// Returns nothing if the dataservers must be asked for more numbers first, and adds those to `missing`.
std::optional<NewestLayers> find_newest_layers(const protocol::Attributes& old, const KnownRecords& known,
                                               const std::set<InodeNumber>& last_given, std::set<InodeNumber>& missing);

/// Returns whether it has other layers now, or sees less of one, or one of those below its top has a newer cut.
bool has_other_layers(const protocol::Attributes& old, const protocol::FileRef& now);

}  // namespace mendfs::metaserver

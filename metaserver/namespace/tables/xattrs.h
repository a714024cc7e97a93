// One inode's extended attributes as they are stored. Its record counts them, and its mode marks some of them
// (protocol/meta/mode.h): the caller stores the record afterwards.
#pragma once

#include <optional>
#include <string>

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

Result<std::optional<std::string>> find_xattr(State& state, const InodeRecord& record, const std::string& name);
/// NoSpace: beyond what one inode may have.
Result<void> put_xattr(State& state, InodeRecord& record, const std::string& name, const std::string& value);
/// Whether it was there.
Result<bool> remove_xattr(State& state, InodeRecord& record, const std::string& name);

}  // namespace mendfs::metaserver

// Who may do what with an inode: its mode, its owner, its ACLs and what it may do as a program, which change together.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

/// chmod and chown; what is absent stays. A new owner takes a program's privileges away, a new mode may give them back.
/// The access ACL follows the mode.
Result<void> set_mode_and_owner(State& state, InodeRecord& record, std::optional<std::uint32_t> mode,
                                std::optional<std::uint32_t> uid, std::optional<std::uint32_t> gid);
/// What chown and the writing of strangers do to a program: set-user-id goes, set-group-id where it is no mark for
/// mandatory locks (group execute is set), and its capabilities.
Result<void> take_privileges(State& state, InodeRecord& record);

/// Sets the ACL that an extended attribute of this name stands for. The mode follows the access ACL, which is kept only
/// if it says more than the mode.
Result<void> set_acl(State& state, InodeRecord& record, const std::string& name, const std::string& value);
/// Of a new inode: the default ACL of its directory, or else the umask, decides what is left of its mode.
Result<void> inherit_rights(State& state, const InodeRecord& parent, std::uint32_t umask, InodeRecord& record);

}  // namespace mendfs::metaserver

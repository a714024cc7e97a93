#include "metaserver/namespace/records/touched.h"

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state_keys.h"

namespace mendfs::metaserver {
namespace {

Result<void> add_inode(State& state, protocol::Touched& touched, const std::string& key,
                       const std::optional<std::string>& value, bool with_layers) {
  if (!value) {
    touched.gone.push_back(keys::big_endian_at(key, 1));
    return {};
  }
  MENDFS_TRY(InodeRecord record, unpack<InodeRecord>(*value));
  if (record.deleting) {
    touched.gone.push_back(record.inode());
  } else {
    if (with_layers) MENDFS_TRY_VOID(resolve_layers(state, record));
    touched.inodes.push_back(std::move(record.attributes));
  }
  return {};
}

Result<void> add_name(protocol::Touched& touched, const std::string& key, const std::optional<std::string>& value) {
  protocol::NameState name;
  name.parent = keys::big_endian_at(key, 1);
  name.name = key.substr(keys::kDentryNameOffset);
  if (value) {
    MENDFS_TRY(const DentryRecord record, unpack<DentryRecord>(*value));
    name.inode = record.inode;
  }
  touched.names.push_back(std::move(name));
  return {};
}

}  // namespace

Result<protocol::Touched> touched_by_command(State& state, bool with_layers) {
  protocol::Touched touched;
  for (const auto& [key, value] : state.command_changes()) {
    if (key.front() == keys::kInodeTag) MENDFS_TRY_VOID(add_inode(state, touched, key, value, with_layers));
    if (key.front() == keys::kDentryTag) MENDFS_TRY_VOID(add_name(touched, key, value));
    if (key.front() == keys::kSnapshotSlotTag) touched.inodes.emplace_back().inode = protocol::kAllSnapshots;
  }
  return touched;
}

}  // namespace mendfs::metaserver

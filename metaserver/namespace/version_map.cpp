// A map of names to versions with lists of hashes, for clients of another kind (docs/internals/protocol.md,
// "surfstore"). It has nothing to do with the files of the namespace.
#include <cstdint>

#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/operations.h"

namespace mendfs::metaserver {

/// A request that comes again, since nobody knew what became of it, is answered as the first time.
Body apply_body(Context& context, const UpdateVersion& command) {
  const std::string key = keys::version_of(command.name);
  MENDFS_TRY(const std::optional<VersionRecord> known, context.state.get_record<VersionRecord>(key));
  if (known && known->request == command.record.request) return pack(UpdateVersionReply{true});
  // A client chooses the first version of a name, and none follows the greatest.
  if (known && known->version == INT64_MAX) return pack(UpdateVersionReply{false});
  if (known && command.record.version != known->version + 1) return pack(UpdateVersionReply{false});
  context.state.put_record(key, command.record);
  return pack(UpdateVersionReply{true});
}

Body apply_body(Context& context, const KeepBytes& command) {
  context.state.put(keys::kept_bytes(command.hash), command.bytes);
  return done();
}

Result<std::optional<VersionRecord>> Namespace::version_of(const std::string& name) {
  return state_.get_record<VersionRecord>(keys::version_of(name));
}

Result<std::map<std::string, VersionRecord>> Namespace::versions() {
  std::map<std::string, VersionRecord> versions;
  Result<void> readable;
  const std::string prefix(1, keys::kVersionTag);
  MENDFS_TRY_VOID(state_.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view value) {
    Result<VersionRecord> record = unpack<VersionRecord>(value);
    if (!record.ok()) readable = state_.damaged("the metadata store holds a record that cannot be read");
    if (record.ok()) versions.emplace(key.substr(1), std::move(*record));
    return record.ok();
  }));
  MENDFS_TRY_VOID(readable);
  return versions;
}

Result<std::optional<std::string>> Namespace::kept_bytes(const std::string& hash) {
  return state_.get(keys::kept_bytes(hash));
}

}  // namespace mendfs::metaserver

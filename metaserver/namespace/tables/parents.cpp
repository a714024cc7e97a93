#include "metaserver/namespace/tables/parents.h"

#include <set>
#include <utility>

#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"

namespace mendfs::metaserver {
namespace {

Result<bool> is_name_counted(State& state, InodeNumber directory, const std::string& name) {
  MENDFS_TRY(const CountedNames counted, load_counted_names(state));
  if (counted.is_done || counted.up_to.empty()) return counted.is_done;
  MENDFS_TRY(const Dentries dentries, Dentries::open(state, directory));
  return dentries.key(name) <= counted.up_to;
}

Result<void> set_folder_parent(State& state, InodeNumber directory, InodeNumber parent) {
  MENDFS_TRY(FolderRecord folder, load_folder(state, directory));
  if (std::exchange(folder.parent, parent) != parent) store_folder(state, directory, folder);
  return {};
}

bool has_first_name(const InodeRecord& file, InodeNumber directory, const std::string& name) {
  return file.parent == directory && file.name == name;
}

/// Visits the keys of the file's other names.
Result<void> scan_other_names(State& state, InodeNumber file, const State::ScanVisit& visit) {
  const std::string prefix = keys::other_names(file);
  return state.scan(prefix, keys::after_prefix(prefix), visit);
}

}  // namespace

Result<FolderRecord> load_folder(State& state, InodeNumber directory) {
  MENDFS_TRY(const std::optional<FolderRecord> folder, state.get_record<FolderRecord>(keys::folder(directory)));
  return folder.value_or(FolderRecord());
}

void store_folder(State& state, InodeNumber directory, const FolderRecord& folder) {
  state.put_record(keys::folder(directory), folder);
}

Result<CountedNames> load_counted_names(State& state) {
  MENDFS_TRY(std::optional<CountedNames> counted, state.get_record<CountedNames>(keys::counted_names()));
  return std::move(counted).value_or(CountedNames());
}

Result<void> add_name(State& state, InodeRecord& record, InodeNumber directory, const std::string& name) {
  if (record.layering.below != 0) {
    MENDFS_TRY(const std::optional<std::string> unsettled,
               state.get(keys::queued(keys::kUnsettledTag, record.inode())));
    if (unsettled)
      return Error{ErrorCode::Busy,
                   "this version was being written, and its size is known once all its dataservers answer"};
  }
  MENDFS_TRY(const bool is_counted, is_name_counted(state, directory, name));
  if (!is_counted) return {};
  if (record.is_directory()) return set_folder_parent(state, record.inode(), directory);
  if (record.parent != 0) {
    state.put(keys::other_name(record.inode(), directory, name), {});
    return {};
  }
  record.parent = directory;
  record.name = name;
  return {};
}

Result<void> remove_name(State& state, InodeRecord& record, InodeNumber directory, const std::string& name) {
  if (record.is_directory()) return set_folder_parent(state, record.inode(), 0);
  if (!has_first_name(record, directory, name)) {
    if (record.parent != 0) state.remove(keys::other_name(record.inode(), directory, name));
    return {};
  }
  record.parent = 0;
  record.name.clear();
  if (record.attributes.link_count == 1) return {};
  MENDFS_TRY_VOID(scan_other_names(state, record.inode(), [&](std::string_view key, std::string_view) {
    record.parent = keys::big_endian_at(key, keys::kOtherNameDirectoryOffset);
    record.name = key.substr(keys::kOtherNameOffset);
    return false;
  }));
  if (record.parent != 0) state.remove(keys::other_name(record.inode(), record.parent, record.name));
  return {};
}

Result<void> move_name(State& state, InodeRecord& record, InodeNumber directory, const std::string& name,
                       InodeNumber new_directory, const std::string& new_name) {
  MENDFS_TRY(const bool is_counted, is_name_counted(state, new_directory, new_name));
  if (is_counted && record.is_directory()) return set_folder_parent(state, record.inode(), new_directory);
  if (is_counted && has_first_name(record, directory, name)) {
    record.parent = new_directory;
    record.name = new_name;
    return {};
  }
  MENDFS_TRY_VOID(remove_name(state, record, directory, name));
  return add_name(state, record, new_directory, new_name);
}

Result<std::set<InodeNumber>> directories_of(State& state, const InodeRecord& record) {
  std::set<InodeNumber> directories{record.parent};
  if (record.is_directory() || record.attributes.link_count == 1) return directories;
  MENDFS_TRY_VOID(scan_other_names(state, record.inode(), [&](std::string_view key, std::string_view) {
    directories.insert(keys::big_endian_at(key, keys::kOtherNameDirectoryOffset));
    return true;
  }));
  return directories;
}

Result<std::vector<Ancestor>> folders_from(State& state, InodeNumber directory) {
  std::vector<Ancestor> folders;
  for (InodeNumber at = directory; at != 0; at = folders.back().folder.parent) {
    if (folders.size() > kDirectoryDepthMax) return state.damaged("the metadata store holds a circle of directories");
    MENDFS_TRY(const FolderRecord folder, load_folder(state, at));
    folders.push_back({at, folder});
  }
  return folders;
}

Result<std::vector<Ancestor>> ancestors_of(State& state, const InodeRecord& record) {
  if (record.is_orphan() || record.inode() == kRootInode) return std::vector<Ancestor>();
  MENDFS_TRY(std::vector<Ancestor> ancestors, folders_from(state, record.parent));
  if (record.is_directory() || record.attributes.link_count == 1) return ancestors;
  MENDFS_TRY(const std::set<InodeNumber> directories, directories_of(state, record));
  std::set<InodeNumber> seen;
  for (const Ancestor& ancestor : ancestors) seen.insert(ancestor.inode);
  for (const InodeNumber directory : directories) {
    for (InodeNumber at = directory; at != 0 && seen.insert(at).second; at = ancestors.back().folder.parent) {
      MENDFS_TRY(const FolderRecord folder, load_folder(state, at));
      ancestors.push_back({at, folder});
    }
  }
  return ancestors;
}

}  // namespace mendfs::metaserver

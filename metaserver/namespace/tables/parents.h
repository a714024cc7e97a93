// In which directories an inode has its names.
//
// One name of a file is in its record (`parent`, `name`), and the file counts in the sums of that directory. Its other
// names have keys of their own. Nothing is known of names that CountNames has not passed yet.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "metaserver/namespace/records/folder_records.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

Result<FolderRecord> load_folder(State& state, InodeNumber directory);
void store_folder(State& state, InodeNumber directory, const FolderRecord& folder);
Result<CountedNames> load_counted_names(State& state);

// To be called for each name that is given, taken or moved. They change `record`, which the caller stores.
Result<void> add_name(State& state, InodeRecord& record, InodeNumber directory, const std::string& name);
/// Call this before the link count falls. A file that counted here goes on to count in its oldest other directory.
Result<void> remove_name(State& state, InodeRecord& record, InodeNumber directory, const std::string& name);
Result<void> move_name(State& state, InodeRecord& record, InodeNumber directory, const std::string& name,
                       InodeNumber new_directory, const std::string& new_name);

/// Returns the directories in which the inode has its names. Requires: it has a name.
Result<std::set<InodeNumber>> directories_of(State& state, const InodeRecord& record);

struct Ancestor {
  InodeNumber inode = 0;
  FolderRecord folder;
};
/// Returns this directory and those above it, the nearest first. The list is empty for 0.
Result<std::vector<Ancestor>> folders_from(State& state, InodeNumber directory);
/// Returns all directories that the inode lies below, by any of its names, each once. It is not among them itself.
Result<std::vector<Ancestor>> ancestors_of(State& state, const InodeRecord& record);

}  // namespace mendfs::metaserver

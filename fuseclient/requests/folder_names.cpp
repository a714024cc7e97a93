#include "fuseclient/requests/folder_names.h"

namespace mendfs::fuse {

InodeNumber FolderNames::take(const Name& name) {
  const auto taken = by_name_.extract(name);
  if (taken.empty()) return 0;
  folders_.at(taken.mapped()).name.reset();
  return taken.mapped();
}

void FolderNames::give(InodeNumber folder, const Name& name) {
  std::optional<Name>& known = folders_.at(folder).name;
  if (known == name) return;
  if (known) by_name_.erase(*known);
  (void)take(name);
  known = name;
  by_name_[name] = folder;
}

void FolderNames::record_entry(InodeNumber folder, const Name& name) {
  ++folders_[folder].count;
  if (name.name != "." && name.name != "..") give(folder, name);
}

void FolderNames::forget(InodeNumber folder, std::uint64_t count) {
  const auto found = folders_.find(folder);
  if (found == folders_.end()) return;
  Folder& known = found->second;
  if (known.count > count) {
    known.count -= count;
    return;
  }
  if (known.name) by_name_.erase(*known.name);
  folders_.erase(found);
}

void FolderNames::record_rename(const Name& from, const Name& to, bool is_exchange) {
  const InodeNumber source = take(from);
  const InodeNumber target = take(to);
  if (source != 0) give(source, to);
  if (target != 0 && is_exchange) give(target, from);
}

std::optional<FolderNames::Name> FolderNames::name_of(InodeNumber folder) const {
  const auto found = folders_.find(folder);
  return found == folders_.end() ? std::nullopt : found->second.name;
}

}  // namespace mendfs::fuse

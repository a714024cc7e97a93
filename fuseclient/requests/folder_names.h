// Tracks under which name the kernel has each folder.
//
// The kernel has a folder under one name only, and moves that when a lookup finds the folder elsewhere. From one parent
// to another this takes the lock of all renames between folders (fs/dcache.c, __d_unalias()). So such a rename gets
// ESTALE for a folder that another mount has moved, unless the old name is taken from the kernel first. Pure; loop
// thread only.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include "block/types.h"

namespace mendfs::fuse {

class FolderNames {
 public:
  struct Name {
    InodeNumber parent = 0;
    std::string name;
    auto operator<=>(const Name&) const = default;
  };

  /// Notes that the kernel is told of the folder, which raises its lookup count. "." and ".." do not count as names.
  void record_entry(InodeNumber folder, const Name& name);
  /// Notes that the kernel has lowered the folder's lookup count by `count`.
  void forget(InodeNumber folder, std::uint64_t count);
  /// Notes that the kernel no longer has this name.
  void forget_name(const Name& name) { (void)take(name); }
  /// Notes a rename by the kernel. What was renamed need not be a folder.
  void record_rename(const Name& from, const Name& to, bool is_exchange);

  std::optional<Name> name_of(InodeNumber folder) const;

 private:
  struct Folder {
    std::uint64_t count = 0;
    std::optional<Name> name;
  };

  /// Removes the name. Returns the folder that had it, or 0.
  InodeNumber take(const Name& name);
  void give(InodeNumber folder, const Name& name);

  std::unordered_map<InodeNumber, Folder> folders_;
  std::map<Name, InodeNumber> by_name_;
};

}  // namespace mendfs::fuse

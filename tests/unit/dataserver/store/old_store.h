// Makes the directory of a stopped store look as if an earlier release had left it. The real stores of earlier releases
// are in tests/compat.
#pragma once

#include <catch2/catch.hpp>
#include <string>
#include <utility>

#include "dataserver/store/format/segment_contents.h"
#include "dataserver/store/format/superblock.h"
#include "tests/sim/world/world.h"

namespace mendfs::store::test {

/// Requires: the disk's process is alive, and its store is closed.
inline void set_stored_level(sim::SimWorld& world, Disk& disk, Level level) {
  Result<Superblock> superblock = load_superblock(disk);
  REQUIRE(superblock.ok());
  superblock->level = level;
  REQUIRE(sim::run(world, write_superblock(disk, std::move(*superblock))).ok());
}

/// Also removes the inventory and the tables of contents, which a store of level 17 does not have.
inline void rewind_to_level_17(sim::SimWorld& world, sim::SimDisk& disk) {
  (void)disk.remove_now("inventory");
  for (const std::string& name : disk.file_names()) {
    if (!name.starts_with("segments/")) continue;
    const std::string bytes = disk.content(name).value();
    const std::size_t table_size = ContentsReader::size_by_trailer(bytes_of(bytes));
    if (table_size > 0) disk.put(name, bytes.substr(0, bytes.size() - table_size));
  }
  set_stored_level(world, disk, 17);
}

}  // namespace mendfs::store::test

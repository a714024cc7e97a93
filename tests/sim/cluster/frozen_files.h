// LayeredFiles, and short ways to snapshots of the root.
#pragma once

#include <string>
#include <utility>

#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim {

struct FrozenFiles : LayeredFiles {
  /// The write mark of "base" has gone.
  explicit FrozenFiles(std::uint64_t disk_size = Cluster::Seat::kLargeDisk) : LayeredFiles(2, disk_size) {
    world.run_for(1s);
  }

  Result<protocol::FolderReply> attempt(protocol::FolderRequest request) {
    return run(world, filesystem->ask_folder(std::move(request)));
  }
  /// Whether it is shown.
  bool take(const std::string& name) {
    return !ask_folder(folder_request(folder_op::CreateSnapshot{name})).snapshots.at(0).is_pending;
  }
  void drop(const std::string& name) { ask_folder(folder_request(folder_op::DeleteSnapshot{name})); }
  Result<protocol::Attributes> find(const std::string& path) { return run(world, find_path(*filesystem, path)); }
  bool is_shown_soon(const std::string& name) {
    for (int i = 0; i < 60 && !find("/.snap/" + name).ok(); ++i) world.run_for(1s);
    return find("/.snap/" + name).ok();
  }
  /// All files get three copies, in larger blocks.
  void migrate() {
    human.set_redundancy(3, 2 * kBlock);
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
    human.await_followers();
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
    REQUIRE(attributes("base").layout.copy_count == 3);
  }
  /// `path`: from ".snap".
  InodeNumber number_of(const std::string& path) {
    const Result<protocol::Attributes> found = find("/.snap/" + path);
    REQUIRE(found.ok());
    return found->inode;
  }
  std::string frozen(const std::string& path) { return content(number_of(path)); }
  client::HandleId open_frozen(client::Filesystem& mount, const std::string& path) {
    const Result<client::Opened> opened = run(world, mount.open_found(number_of(path), client::OpenFlags()));
    REQUIRE(opened.ok());
    return opened->handle;
  }
};

}  // namespace mendfs::sim

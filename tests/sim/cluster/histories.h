// FrozenFiles, random things that people do to them, and a picture of all that people can see of them.
#pragma once

#include <fmt/core.h>

#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "protocol/meta/mode.h"
#include "tests/sim/cluster/frozen_files.h"
#include "tests/sim/world/random.h"

namespace mendfs::sim {

struct SeenFile {
  InodeNumber inode = 0;
  std::string bytes;
  std::vector<std::uint64_t> borders;  // between data and holes
  WallTime mtime = 0;
  InodeNumber top = 0;
  bool shows_holes = true;  // else its gaps are so small that nobody has asked the dataservers
};
/// By path. Those of snapshots begin with "/.snap/", and those of the trash with "trash ".
using Picture = std::map<std::string, SeenFile>;

struct Histories : FrozenFiles {
  /// What it has done, for the message of a failure.
  std::string story;

  Picture picture() {
    Picture all;
    const auto add_tree = [&](const std::string& prefix, InodeNumber top) {
      const auto tree = run(world, list_tree(*filesystem, top));
      REQUIRE(tree.ok());
      for (const auto& [path, found] : *tree)
        if (S_ISREG(found.mode)) all[prefix + path] = look_at(found.inode);
    };
    add_tree("", kRootInode);
    for (const std::string& name : snapshot_names()) add_tree("/.snap/" + name, number_of(name));
    for (const protocol::TrashEntry& entry : trash_entries())
      if (S_ISREG(entry.mode)) all[fmt::format("trash {} {}", entry.id, entry.path)] = look_at(entry.inode);
    return all;
  }
  SeenFile look_at(InodeNumber inode) {
    const Result<client::Opened> opened = run(world, filesystem->open_found(inode, client::OpenFlags()));
    INFO("inode " << inode);
    REQUIRE(opened.ok());
    SeenFile seen{
        inode, read_all(*filesystem, opened->handle), {}, opened->attributes.mtime, opened->attributes.data()};
    seen.shows_holes = protocol::may_have_holes(opened->attributes.mode);
    for (std::uint64_t at = 0; at < seen.bytes.size();) {
      const auto what = seen.borders.size() % 2 == 0 ? client::SeekTo::Data : client::SeekTo::Hole;
      const Result<std::optional<std::uint64_t>> next = run(world, filesystem->seek(opened->handle, at, what));
      REQUIRE(next.ok());
      seen.borders.push_back(at = next->value_or(seen.bytes.size()));
    }
    filesystem->release(opened->handle);
    return seen;
  }
  std::vector<std::string> snapshot_names() {
    std::vector<std::string> names;
    for (const auto& snapshot : ask_folder(folder_request(folder_op::ListSnapshots{})).snapshots)
      names.push_back(snapshot.name);
    return names;
  }
  std::vector<protocol::TrashEntry> trash_entries() {
    return ask_folder(folder_request(folder_op::ListTrash{}, "/")).entries;
  }

  /// One random step. Some are refused, as they may be for people.
  void live(SimRandom& random) {
    const std::string name = std::string(1, static_cast<char>('a' + random.below(3)));
    const std::uint64_t kind = random.below(20);
    if (kind < 11)
      change_file(random, name, kind);
    else if (kind < 18)
      save_or_undo(random, name, kind);
    else
      rest(kind == 18 ? 1500ms : 25s);
  }
  /// All files get other copies and blocks.
  void migrate_all(bool is_large) {
    story += "migrate; ";
    human.set_redundancy(is_large ? 3 : 2, is_large ? 2 * kBlock : kBlock);
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
    human.await_followers();
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
  }

 private:
  void rest(Duration duration) {
    story += fmt::format("rest {} ms; ", duration / 1ms);
    world.run_for(duration);
  }
  std::string some_bytes(SimRandom& random) {
    std::string bytes(random.between(1, 5 * kBlock), static_cast<char>('A' + step_count_++ % 26));
    return bytes;
  }
  void change_file(SimRandom& random, const std::string& name, std::uint64_t kind) {
    const std::uint64_t place = random.below(kSize);
    if (!find("/" + name).ok()) {
      story += fmt::format("make {}; ", name);
      REQUIRE(run(world, make_path(*filesystem, "/" + name, S_IFREG | 0644, some_bytes(random))).ok());
    } else if (kind < 4) {
      const std::string bytes = some_bytes(random);
      story += fmt::format("write {} {}+{}; ", name, place, bytes.size());
      change(name, place, bytes);
    } else if (kind < 6) {
      story += fmt::format("truncate {} {}; ", name, place);
      truncate(name, place);
    } else if (kind < 8) {
      story += fmt::format("> {}; ", name);
      REQUIRE(run(world, overwrite_path(*filesystem, "/" + name, some_bytes(random))).ok());
    } else if (kind < 9) {
      const bool extends = random.one_in(3);
      story += fmt::format("{} {} {}; ", extends ? "fallocate" : "punch", name, place);
      const auto mode = extends ? client::AllocateMode::Extend : client::AllocateMode::PunchHole;
      const client::HandleId handle = open(*filesystem, name, true);
      REQUIRE(run(world, filesystem->allocate(handle, mode, place, 3 * kBlock)).ok());
      sync_and_close(*filesystem, handle);
    } else {
      story += fmt::format("rm {}; ", name);
      remove(name);
    }
  }
  void copy_over(const std::string& source, const std::string& target) {
    if (source == target || !find("/" + source).ok()) return;
    story += fmt::format("cp {} {}; ", source, target);
    const bool is_there = find("/" + target).ok();
    if (is_there) truncate(target, 0);
    const client::HandleId handle = is_there ? open(*filesystem, target, true) : make(target);
    (void)clone_into(source, handle);
    sync_and_close(*filesystem, handle);
  }
  void save_or_undo(SimRandom& random, const std::string& name, std::uint64_t kind) {
    const std::vector<std::string> snapshots = snapshot_names();
    if (kind < 14) {
      copy_over(random.one_in(4) ? "base" : std::string(1, static_cast<char>('a' + random.below(3))), name);
    } else if (kind < 16 && snapshots.size() < 3) {
      const std::string snapshot = fmt::format("s{}", step_count_++);
      story += fmt::format("snapshot {}; ", snapshot);
      // After a restore it is refused until the mounts of the checkpoint have called, or are gone.
      const ErrorCode code = attempt(folder_request(folder_op::CreateSnapshot{snapshot})).code();
      REQUIRE((code == ErrorCode::Busy || (code == ErrorCode::Ok && is_shown_soon(snapshot))));
    } else if (kind < 17 && !snapshots.empty()) {
      const std::string& snapshot = snapshots[random.below(snapshots.size())];
      story += fmt::format("delete {}; ", snapshot);
      drop(snapshot);
    } else {
      const std::vector<protocol::FolderOperation> operations{folder_op::EmptyTrash{}, folder_op::RestoreTrash{},
                                                              folder_op::RestoreVersion{1}};
      const std::size_t which = random.below(operations.size());
      protocol::FolderRequest request = folder_request(operations[which], "/" + name);
      if (attempt(std::move(request)).ok()) story += fmt::format("undo{} {}; ", which, name);
    }
  }

  std::uint64_t step_count_ = 0;
};

}  // namespace mendfs::sim

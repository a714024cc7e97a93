// SmallFiles, and short ways to clone, change and look at them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "block/placement.h"
#include "rpc/client.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {

struct LayeredFiles : SmallFiles {
  static constexpr std::uint64_t kBlock = kBlockSizeDefault;
  static constexpr const char* kUnreadable = "(EIO)";

  /// There is a file "base" with the bytes `base`.
  explicit LayeredFiles(std::uint32_t write_min = 2, std::uint64_t disk_size = Cluster::Seat::kLargeDisk)
      : SmallFiles(1, 3, {.copy_count = 2, .write_min = write_min, .replace_after = 600s}, disk_size) {
    for (std::uint64_t i = 0; i < kSize; ++i) base += static_cast<char>('a' + i % 23);
    filesystem->release(make("base"));
    change("base", 0, base);
  }

  static std::string with(std::string bytes, std::size_t offset, const std::string& written) {
    bytes.resize(std::max(bytes.size(), offset + written.size()));
    return bytes.replace(offset, written.size(), written);
  }

  client::HandleId open(client::Filesystem& mount, const std::string& name, bool write) {
    const Result<protocol::Attributes> found = run(world, mount.lookup(kRootInode, name));
    REQUIRE(found.ok());
    client::OpenFlags flags;
    flags.write = write;
    const Result<client::Opened> opened = run(world, mount.open_found(found->inode, flags));
    REQUIRE(opened.ok());
    return opened->handle;
  }
  void write_at(client::Filesystem& mount, client::HandleId handle, std::uint64_t offset, const std::string& bytes) {
    client::PreparedWrite prepared =
        client::prepare_write(offset, Buffer::copy_of(bytes_of(bytes)), client::block_size_of(handle));
    const Result<std::uint32_t> written = run(world, mount.write(handle, std::move(prepared)));
    REQUIRE(written.ok());
  }
  void sync_and_close(client::Filesystem& mount, client::HandleId handle) {
    REQUIRE(run(world, mount.fsync(handle, false)).ok());
    mount.release(handle);
  }
  void change(const std::string& name, std::uint64_t offset, const std::string& bytes) {
    const client::HandleId handle = open(*filesystem, name, true);
    write_at(*filesystem, handle, offset, bytes);
    sync_and_close(*filesystem, handle);
  }
  Result<void> clone_into(const std::string& source, client::HandleId target) {
    const client::HandleId from = open(*filesystem, source, false);
    Result<void> cloned = run(world, filesystem->clone(*filesystem->offer(from), target));
    filesystem->release(from);
    return cloned;
  }
  void clone(const std::string& source, const std::string& target) {
    const client::HandleId to = make(target);
    const Result<void> cloned = clone_into(source, to);
    INFO((cloned.ok() ? "" : cloned.error().message));
    REQUIRE(cloned.ok());
    sync_and_close(*filesystem, to);
  }
  Task<Result<protocol::Attributes>> truncating(const std::string& name, std::uint64_t size) {
    protocol::SetAttributesRequest request;
    request.inode = attributes(name).inode;
    request.size = size;
    return filesystem->set_attributes(request);
  }
  void truncate(const std::string& name, std::uint64_t size) { REQUIRE(run(world, truncating(name, size)).ok()); }
  void remove(const std::string& name) {
    protocol::RemoveRequest request;
    request.parent = kRootInode;
    request.name = name;
    REQUIRE(run(world, filesystem->remove(request)).ok());
  }

  /// As the metaserver has them now.
  protocol::Attributes attributes(const std::string& name) {
    const Result<protocol::Attributes> found = run(world, filesystem->lookup(kRootInode, name));
    REQUIRE(found.ok());
    const Result<client::Opened> opened = run(world, filesystem->open_found(found->inode, client::OpenFlags()));
    REQUIRE(opened.ok());
    filesystem->release(opened->handle);
    return opened->attributes;
  }
  std::string read_all(client::Filesystem& mount, client::HandleId handle) {
    const Result<Buffer> bytes = run(world, mount.read(handle, 0, 1u << 20));
    if (bytes.code() == ErrorCode::Io) return kUnreadable;
    INFO((bytes.ok() ? "" : bytes.error().message));
    REQUIRE(bytes.ok());
    return std::string(text_of(bytes->view()));
  }
  /// By a mount that knows nothing.
  std::string content(InodeNumber inode) {
    const auto reader = mount(cluster.new_client());
    const Result<client::Opened> opened = run(world, reader->open_found(inode, client::OpenFlags()));
    REQUIRE(opened.ok());
    std::string bytes = read_all(*reader, opened->handle);
    reader->release(opened->handle);
    run(world, reader->unmount(world.now() + 5s));
    return bytes;
  }
  std::string content(const std::string& name) { return content(attributes(name).inode); }
  /// Whether all its layers become one within a minute.
  bool is_merged(const std::string& name) {
    for (int i = 0; i < 30 && !attributes(name).below.empty(); ++i) world.run_for(2s);
    return attributes(name).below.empty();
  }

  /// The data numbers of which some dataserver has blocks.
  std::set<InodeNumber> stored() {
    std::set<InodeNumber> numbers;
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
      const Result<std::vector<store::FileCount>> files = cluster.store(slot)->list_files(0, 100);
      for (const store::FileCount& file : *files) numbers.insert(file.inode);
    }
    return numbers;
  }
  std::vector<Slot> holders(const std::string& name, BlockIndex block) {
    return cluster.lists().find(range_of(block, attributes(name).layout))->slots();
  }
  void damage_top(const std::string& name, BlockIndex block, Slot slot, store::DamageMode mode) {
    const protocol::Attributes file = attributes(name);
    REQUIRE(run(world, cluster.store(slot)->damage(file.data(), {block, file.layout.striping(), 1}, mode, 1)).ok());
  }
  void cut_power_of_dataservers() {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).power_cut();
    cluster.start_all();
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  }

  protocol::FolderReply ask_folder(protocol::FolderRequest request) {
    const Result<protocol::FolderReply> reply = run(world, filesystem->ask_folder(std::move(request)));
    REQUIRE(reply.ok());
    return *reply;
  }
  void keep_trash(Duration duration) { ask_folder(folder_request(folder_op::Set{{.trash = duration.count()}})); }
  /// The newest first.
  std::vector<protocol::TrashEntry> versions(const std::string& name) {
    return ask_folder(folder_request(folder_op::ListVersions{}, name)).entries;
  }

  std::string make_checkpoint() {
    std::string name = *ask("checkpoint.create", {}).get<std::string>();
    // As a copy of a store is a directory on a real disk.
    REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + name).ok());
    return name;
  }
  void restore_under_mounts(const std::string& checkpoint) {
    ask("checkpoint.restore", {rpc::Value(checkpoint)});
    REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 200s));
  }
  /// `filesystem` is another mount afterwards.
  void restore(const std::string& checkpoint) {
    run(world, filesystem->unmount(world.now() + 5s));
    restore_under_mounts(checkpoint);
    filesystem = mount(cluster.new_client());
  }
  rpc::Value ask(const std::string& method, std::vector<rpc::Value> parameters) {
    const Result<rpc::Value> answer = run(world, rpc::call(cluster.new_client().env().network, cluster.meta_address(),
                                                           method, std::move(parameters), world.now() + 20s));
    REQUIRE(answer.ok());
    return *answer;
  }

  std::string base;
};

}  // namespace mendfs::sim

// A healthy cluster, whoever looks after it, and a mount with a few small files: for scenarios that are written out
// step by step.
#pragma once

#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"

namespace mendfs::sim {

struct SmallFiles {
  /// Some blocks for each dataserver.
  static constexpr std::uint64_t kSize = 12 * kBlockSizeDefault;

  SmallFiles(std::uint64_t seed, std::uint32_t server_count, Cluster::Redundancy redundancy = {},
             std::uint64_t disk_size = Cluster::Seat::kLargeDisk)
      : world(seed),
        cluster(world, std::vector<Cluster::Seat>(server_count, {0, disk_size}), 1, redundancy),
        human(cluster) {
    cluster.start_all();
    filesystem = mount(cluster.new_client());
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }

  std::unique_ptr<client::Filesystem> mount(SimProcess& machine) {
    return run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
  }
  client::HandleId make(const std::string& name) {
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = name;
    request.mode = S_IFREG | 0644;
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> made = run(world, filesystem->create(std::move(request), flags));
    REQUIRE(made.ok());
    return made->handle;
  }
  void write(client::HandleId handle, char content) {
    const std::string bytes(kSize, content);
    client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
    REQUIRE(run(world, filesystem->write(handle, std::move(prepared))).ok());
  }
  std::string read(client::Filesystem& reader, const std::string& name) {
    const Result<protocol::Attributes> found = run(world, reader.lookup(kRootInode, name));
    REQUIRE(found.ok());
    const Result<client::Opened> opened = run(world, reader.open(found->inode, client::OpenFlags()));
    REQUIRE(opened.ok());
    const Result<Buffer> bytes = run(world, reader.read(opened->handle, 0, kSize));
    REQUIRE(bytes.ok());
    reader.release(opened->handle);
    return std::string(text_of(bytes->view()));
  }
  /// By a mount that knows nothing.
  std::string read(const std::string& name) { return read(*mount(cluster.new_client()), name); }

  SimWorld world;
  Cluster cluster;
  Operator human;
  std::unique_ptr<client::Filesystem> filesystem;
};

}  // namespace mendfs::sim

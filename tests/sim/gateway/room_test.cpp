// The checks that refuse a file before its first byte is written.
#include "gateway/files/room.h"

#include <fmt/core.h>

#include "tests/sim/undo_lab.h"

namespace mendfs::sim::undo_test {
namespace {

TEST_CASE("an upload and fallocate count on the trash while a repair waits for room", "[room]") {
  constexpr std::uint64_t kFileSize = 100 << 10;
  Lab lab(std::vector<Cluster::Seat>(3, {.disk_size = 2U << 20}));
  lab.keep_for(24h);
  for (int i = 0; i < 21; ++i) lab.file(fmt::format("/lab/{}", i), std::string(kFileSize, 'x'));
  const InodeNumber empty = lab.file("/lab/empty", "");
  lab.cluster.data(2).kill();
  lab.world.run_for(15min);
  const protocol::Attributes folder = lab.done(find_path(*lab.files, "/lab"));
  const client::HandleId handle = lab.done(lab.files->open(empty, {.write = true})).handle;
  gateway::Tree tree(lab.machine.env().loop, lab.machine.env().random, *lab.files, {});
  const auto check_upload = [&](std::uint64_t size) {
    return run(lab.world, gateway::check_room_for_file(tree, folder, size));
  };
  const auto allocate = [&](std::uint64_t size) {
    return run(lab.world, lab.files->allocate(handle, client::AllocateMode::Extend, 0, size));
  };

  // These disks are so full that the file is purged within a second, so no time may pass from here on.
  lab.remove("/lab/0");
  const std::uint64_t shown = lab.done(lab.files->statfs()).free_bytes;
  CHECK(check_upload(shown + 2 * kFileSize).code() == ErrorCode::NoSpace);
  CHECK(allocate(shown + 2 * kFileSize).code() == ErrorCode::NoSpace);
  CHECK(check_upload(shown + kFileSize / 2).ok());
  CHECK(allocate(shown + kFileSize / 2).ok());
  CHECK(lab.trash().size() == 1);
}

TEST_CASE("the trash gives an upload no room beyond a quota while a repair waits for room", "[room]") {
  constexpr std::uint64_t kFileSize = 100 << 10;
  constexpr std::uint64_t kQuota = 4096;
  Lab lab(std::vector<Cluster::Seat>(3, {.disk_size = 2U << 20}));
  lab.keep_for(24h);
  for (int i = 0; i < 21; ++i) lab.file(fmt::format("/lab/{}", i), std::string(kFileSize, 'x'));
  lab.folder("/limited");
  lab.set("/limited", {.quota_bytes = kQuota});
  lab.cluster.data(2).kill();
  lab.world.run_for(15min);
  const protocol::Attributes folder = lab.done(find_path(*lab.files, "/limited"));
  gateway::Tree tree(lab.machine.env().loop, lab.machine.env().random, *lab.files, {});

  lab.remove("/lab/0");
  CHECK(run(lab.world, gateway::check_room_for_file(tree, folder, kQuota)).ok());
  CHECK(run(lab.world, gateway::check_room_for_file(tree, folder, kQuota + 1)).code() == ErrorCode::OverQuota);
  CHECK(lab.done(lab.files->statfs()).contested_bytes > 0);
}

}  // namespace
}  // namespace mendfs::sim::undo_test

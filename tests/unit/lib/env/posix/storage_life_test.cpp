#include "env/posix/disk/storage_life.h"

#include <fcntl.h>

#include <catch2/catch.hpp>
#include <fstream>

#include "env/posix/system/file_descriptor.h"
#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {
namespace {

namespace fs = std::filesystem;

/// Block devices as sysfs shows them.
struct Devices {
  fs::path add(const std::string& name, int number) const {
    const fs::path device = fs::path(root.path()) / name;
    fs::create_directories(device / "slaves");
    std::ofstream(device / "diskseq") << number << "\n";
    return device;
  }
  static fs::path add_partition(const fs::path& disk, const std::string& name) {
    fs::create_directories(disk / name);
    std::ofstream(disk / name / "partition") << "1\n";
    return disk / name;
  }
  static void put_on(const fs::path& upper, const fs::path& lower) {
    fs::create_symlink(lower, upper / "slaves" / lower.filename());
  }

  TemporaryDirectory root;
};

DiskNumbers disks_below(const fs::path& device) {
  DiskNumbers disks;
  REQUIRE(add_disks(device, disks));
  return disks;
}

}  // namespace

TEST_CASE("a partition lives as long as its disk", "[posix]") {
  const Devices devices;
  CHECK(disks_below(Devices::add_partition(devices.add("sda", 7), "sda1")) == DiskNumbers{7});
}

TEST_CASE("a volume lives as long as it and every disk below it", "[posix]") {
  const Devices devices;
  const fs::path volume = devices.add("dm-1", 20);
  const fs::path mirror = devices.add("md0", 12);
  Devices::put_on(volume, mirror);
  Devices::put_on(mirror, Devices::add_partition(devices.add("sda", 7), "sda1"));
  Devices::put_on(mirror, Devices::add_partition(devices.add("sdb", 9), "sdb2"));
  CHECK(disks_below(volume) == DiskNumbers{7, 9, 12, 20});
}

TEST_CASE("of a disk without a number nothing is known", "[posix]") {
  const Devices devices;
  const fs::path volume = devices.add("dm-1", 20);
  const fs::path old = devices.add("sda", 7);
  fs::remove(old / "diskseq");
  Devices::put_on(volume, old);
  DiskNumbers disks;
  CHECK_FALSE(add_disks(volume, disks));
  CHECK_FALSE(add_disks(devices.root.path() + "/gone", disks));
}

TEST_CASE("an overlay says where it keeps what is written", "[posix]") {
  const std::string mounts =
      "27 1 254:0 / / rw,relatime - ext4 /dev/vda rw,discard\n"
      "271 27 0:45 / /box rw,relatime shared:9 - overlay overlay rw,lowerdir=/l,upperdir=/disk/upper,workdir=/w\n";
  CHECK(upper_directory(mounts, "271") == "/disk/upper");
  CHECK(upper_directory(mounts, "27").empty());
  CHECK(upper_directory(mounts, "2").empty());
  CHECK(upper_directory(mounts, "").empty());
}

TEST_CASE("a directory's life is the same for as long as nothing happens", "[posix]") {
  const TemporaryDirectory directory;
  const FileDescriptor opened(::open(directory.path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const FileDescriptor again(::open(directory.path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const std::string life = storage_life(opened.get());
  CHECK(life == storage_life(again.get()));
  CHECK(machine_boot_id().size() == 36);
  // Old kernels know nothing of filesystems without a device.
  if (!life.empty()) CHECK(life.starts_with(machine_boot_id() + " "));
}

}  // namespace mendfs

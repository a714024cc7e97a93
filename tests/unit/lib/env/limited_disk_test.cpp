#include "env/limited_disk.h"

#include <array>
#include <catch2/catch.hpp>

#include "tests/sim/world/world.h"

namespace mendfs {
namespace {

constexpr std::uint64_t kPage = 4096;

struct LimitedWorld {
  sim::SimWorld world{1};
  sim::SimProcess& process = world.process("a");
  Disk& below = process.env().disk;

  std::unique_ptr<LimitedDisk> limited(std::uint64_t pages, const std::string& name = "one") {
    return LimitedDisk::over(process.env().loop, below, {pages * kPage, name, "index"}).value();
  }
  static ErrorCode write(Disk& disk, const std::string& name, std::uint64_t size) {
    const std::string bytes(size, 'x');
    const std::array<ByteView, 1> pieces{bytes_of(bytes)};
    return disk.open(name, OpenMode::OpenOrCreate).value()->write(0, pieces).code();
  }
};

TEST_CASE_METHOD(LimitedWorld, "a limited disk counts what is written, replaced and removed", "[limited_disk]") {
  REQUIRE(below.make_directory("segments"));
  REQUIRE(write(below, "segments/old", 2 * kPage + 1) == ErrorCode::Ok);
  const std::unique_ptr<LimitedDisk> disk = limited(10);
  const auto free_pages = [&] { return disk->space()->free_bytes / kPage; };
  CHECK(disk->space()->total_bytes == 10 * kPage);
  CHECK(free_pages() == 7);
  CHECK(write(*disk, "a", 8 * kPage) == ErrorCode::NoSpace);
  CHECK(write(*disk, "a", 5 * kPage) == ErrorCode::Ok);
  CHECK(write(*disk, "b", 2 * kPage) == ErrorCode::Ok);
  CHECK(free_pages() == 0);
  CHECK(write(*disk, "a", 5 * kPage) == ErrorCode::Ok);
  CHECK(disk->open("b", OpenMode::Existing).value()->preallocate(3 * kPage).code() == ErrorCode::NoSpace);
  REQUIRE(disk->rename("b", "a"));
  CHECK(free_pages() == 5);
  REQUIRE(disk->open("a", OpenMode::Existing).value()->truncate(1));
  REQUIRE(sim::run(world, disk->remove("segments/old")));
  CHECK(free_pages() == 9);
}

TEST_CASE_METHOD(LimitedWorld, "a limited disk loses space to its index, and to others below", "[limited_disk]") {
  const std::unique_ptr<LimitedDisk> disk = limited(10);
  REQUIRE(below.make_directory("index"));
  REQUIRE(write(below, "index/table", 4 * kPage) == ErrorCode::Ok);
  CHECK(disk->space()->free_bytes == 6 * kPage);
  CHECK(disk->space()->whole_id == below.space()->id);
  CHECK(disk->space()->whole_free_bytes == below.space()->free_bytes);
  process.disk().set_capacity(20 * kPage);
  REQUIRE(write(below, "other", 15 * kPage) == ErrorCode::Ok);
  CHECK(disk->space()->free_bytes == kPage);
  // Two parts do not share their space, unless they are as large as the disk.
  CHECK(disk->space()->id != limited(10, "two")->space()->id);
  CHECK(limited(30)->space()->id == below.space()->id);
  CHECK(limited(30)->space()->total_bytes == 20 * kPage);
}

}  // namespace
}  // namespace mendfs

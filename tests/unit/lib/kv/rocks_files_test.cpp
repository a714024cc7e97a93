#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "env/posix/system/file_descriptor.h"
#include "kv/rocks_kv.h"
#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {
namespace {

namespace fs = std::filesystem;

struct Stores {
  TemporaryDirectory directory;
  PosixLoop loop;
  RocksKvFactory factory{directory.path(), loop};

  std::unique_ptr<Kv> make(const std::string& name) {
    Result<std::unique_ptr<Kv>> kv = factory.open(name);
    REQUIRE(kv.ok());
    KvBatch batch;
    batch.put("name", name);
    REQUIRE((*kv)->apply(batch).ok());
    REQUIRE(run_to_end(loop, (*kv)->checkpoint()).ok());
    return std::move(*kv);
  }
  fs::path path(const std::string& name) { return fs::path(directory.path()) / name; }
  fs::path table_of(const std::string& name) {
    for (const fs::directory_entry& entry : fs::directory_iterator(path(name)))
      if (entry.path().extension() == ".sst") return entry.path();
    return {};
  }
  Result<void> copy(Kv& kv, const std::string& name) { return run_to_end(loop, kv.copy_to(name, Sharing::Nothing)); }
};

}  // namespace

TEST_CASE("a store loses its name before its first file, so a kill never leaves half of it", "[kv]") {
  Stores stores;
  stores.make("old");
  stores.make("new");
  const FileDescriptor events(::inotify_init1(IN_NONBLOCK));
  REQUIRE(::inotify_add_watch(events.get(), stores.path("old").c_str(), IN_DELETE | IN_MOVE_SELF) >= 0);
  REQUIRE(stores.factory.replace("new", "old").ok());
  std::array<std::uint32_t, 256> seen{};  // inotify_event: watch, mask, ...
  REQUIRE(::read(events.get(), seen.data(), sizeof seen) > 0);
  CHECK(seen[1] == IN_MOVE_SELF);
  CHECK(stores.factory.open("old").value()->get("name").value() == "new");
}

TEST_CASE("what a kill has left of a deleted store goes at the next start", "[kv]") {
  Stores stores;
  stores.make("store");
  fs::rename(stores.path("store"), stores.path("store.gone"));
  fs::remove(stores.path("store.gone/CURRENT"));
  const std::unique_ptr<Kv> kv = stores.make("store");
  CHECK_FALSE(fs::exists(stores.path("store.gone")));
  CHECK(stores.factory.destroy("store").code() == ErrorCode::Busy);
}

TEST_CASE("a copy that shares nothing is not made of a damaged store", "[kv]") {
  Stores stores;
  const std::unique_ptr<Kv> kv = stores.make("store");
  REQUIRE(stores.copy(*kv, "good").ok());
  std::fstream(stores.table_of("store")) << "rot";
  CHECK(stores.copy(*kv, "bad").code() == ErrorCode::Corruption);
  CHECK_FALSE(fs::exists(stores.path("bad")));
  CHECK_FALSE(fs::exists(stores.path("bad.new")));
  CHECK(stores.factory.open("good").value()->get("name").value() == "store");
}

}  // namespace mendfs

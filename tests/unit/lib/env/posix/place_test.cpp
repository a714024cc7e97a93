#include "env/posix/system/place.h"

#include <catch2/catch.hpp>
#include <filesystem>

namespace mendfs {

TEST_CASE("a copy of a directory is another place, another path to it is not", "[posix]") {
  const std::filesystem::path root = std::filesystem::temp_directory_path() / "mendfs-place-test";
  std::filesystem::create_directories(root / "one");
  std::filesystem::copy(root / "one", root / "two");
  std::filesystem::create_directory_symlink(root / "one", root / "link");
  CHECK(place_of((root / "one").string()) == place_of((root / "link").string()));
  CHECK(place_of((root / "new").string()) != place_of((root / "one").string()));
  CHECK(place_of((root / "one").string()) != place_of((root / "two").string()));
  std::filesystem::remove_all(root);
}

}  // namespace mendfs

#include "fuseclient/requests/folder_names.h"

#include <catch2/catch.hpp>

namespace mendfs::fuse::folder_names_test {

using Name = FolderNames::Name;

TEST_CASE("a folder has the name that the kernel was told last, until it has forgotten the folder", "[fuse]") {
  FolderNames names;
  names.record_entry(7, {1, "a"});
  names.record_entry(7, {2, "b"});
  names.record_entry(7, {9, ".."});
  CHECK(names.name_of(7) == Name{2, "b"});
  names.forget_name({1, "a"});
  names.forget(7, 2);
  CHECK(names.name_of(7) == Name{2, "b"});
  SECTION("all of it") { names.forget(7, 1); }
  SECTION("its name") { names.forget_name({2, "b"}); }
  SECTION("for another one") { names.record_entry(8, {2, "b"}); }
  CHECK_FALSE(names.name_of(7));
  names.record_rename({2, "b"}, {3, "c"}, false);
  CHECK_FALSE(names.name_of(7));
}

TEST_CASE("the names of folders follow the kernel's own renames", "[fuse]") {
  FolderNames names;
  names.record_entry(7, {1, "a"});
  names.record_entry(8, {2, "b"});
  const bool is_exchange = GENERATE(false, true);
  names.record_rename({1, "a"}, {2, "b"}, is_exchange);
  CHECK(names.name_of(7) == Name{2, "b"});
  CHECK(names.name_of(8) == (is_exchange ? std::optional(Name{1, "a"}) : std::nullopt));
}

}  // namespace mendfs::fuse::folder_names_test

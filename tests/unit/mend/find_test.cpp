#include "mend/base/find.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::mend;

namespace {

using Addresses = std::vector<Address>;

Result<std::optional<std::string>> no_mount(const std::string& /*path*/) { return std::optional<std::string>(); }
Result<std::optional<std::string>> some_mount(const std::string& path) {
  return std::optional<std::string>(path == "/proc/self/cwd" ? "here:1" : "there:2,too:2");
}

}  // namespace

TEST_CASE("the first clue counts", "[mend]") {
  Clues clues;
  CHECK(find_metaservers(clues, no_mount)->addresses == Addresses{{"127.0.0.1", 1111}});
  clues.known = {{"joined", 5}};
  CHECK(find_metaservers(clues, no_mount)->addresses == clues.known);
  CHECK(find_metaservers(clues, some_mount)->addresses == Addresses{{"here", 1}});
  clues.variable = "variable:3";
  CHECK(find_metaservers(clues, some_mount)->addresses == Addresses{{"variable", 3}});
  clues.path = "/mnt/file";
  CHECK(find_metaservers(clues, some_mount)->addresses == Addresses{{"there", 2}, {"too", 2}});
  clues.metaservers = {{"option", 4}, {"other", 5}};
  CHECK(find_metaservers(clues, some_mount)->addresses == clues.metaservers);
}

TEST_CASE("a path outside of mendfs, and a bad variable, are refused by name", "[mend]") {
  Clues clues;
  clues.path = "/etc";
  CHECK(find_metaservers(clues, no_mount).error().message == "/etc lies in no mount of mendfs");
  clues.path.clear();
  clues.variable = "nonsense";
  const auto found = find_metaservers(clues, no_mount);
  REQUIRE_FALSE(found.ok());
  CHECK_THAT(found.error().message, Catch::StartsWith("MENDFS_METASERVER: 'nonsense' is not a port"));
}

TEST_CASE("trouble with the current folder is nobody's trouble, with a named path it is", "[mend]") {
  const auto broken = [](const std::string&) -> Result<std::optional<std::string>> {
    return Error{ErrorCode::Io, "not connected"};
  };
  Clues clues;
  CHECK(find_metaservers(clues, broken)->addresses == Addresses{{"127.0.0.1", 1111}});
  clues.path = "/mnt";
  CHECK(find_metaservers(clues, broken).error().message == "not connected");
}

TEST_CASE("an ordinary folder names no metaserver", "[mend]") {
  const auto named = metaservers_of_mount("/");
  REQUIRE(named.ok());
  CHECK_FALSE(named->has_value());
  CHECK(metaservers_of_mount("/no/such/path").code() == ErrorCode::NotFound);
}

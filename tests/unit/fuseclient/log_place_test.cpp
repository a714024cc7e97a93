#include "fuseclient/system/log_place.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::fuse;

TEST_CASE("the log goes where the user's system keeps logs", "[fuse]") {
  CHECK(*default_log_file("/mnt/data", {.is_root = true}) == "/var/log/mendfs/fuseclient-mnt-data.log");
  CHECK(*default_log_file("/mnt", {.home = "/home/u"}) == "/home/u/.local/state/mendfs/fuseclient-mnt.log");
  CHECK(*default_log_file("/mnt", {.home = "/home/u", .state_home = "/s"}) == "/s/mendfs/fuseclient-mnt.log");
  CHECK(*default_log_file("/mnt", {.home = "/home/u", .state_home = "s"}) ==
        "/home/u/.local/state/mendfs/fuseclient-mnt.log");
}

TEST_CASE("without a home the user has to name a file", "[fuse]") {
  CHECK(default_log_file("/mnt", {}).code() == ErrorCode::InvalidArgument);
}

TEST_CASE("a long mountpoint still gives a name that a file can have", "[fuse]") {
  const std::string long_one = "/" + std::string(3000, 'x') + "/end";
  const std::string file = *default_log_file(long_one, {.is_root = true});
  CHECK(file.size() - file.rfind('/') - 1 <= 255);
  CHECK(file.ends_with("x-end.log"));
}

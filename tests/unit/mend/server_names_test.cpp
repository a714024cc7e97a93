#include "mend/base/server_names.h"

#include <catch2/catch.hpp>

namespace mendfs::mend {
namespace {

using Named = std::set<std::uint64_t>;

/// Dataserver i is at the address di:2222.
answers::ClusterStatus status_on(const std::vector<std::string>& hosts, const std::vector<std::string>& racks = {}) {
  answers::ClusterStatus status;
  for (std::uint32_t slot = 0; slot < hosts.size(); ++slot) {
    answers::Dataserver& server = status.slots.emplace_back();
    server.slot = slot;
    server.address = "d" + std::to_string(slot) + ":2222";
    server.host = hosts[slot];
    if (!racks.empty()) server.rack = racks[slot];
  }
  return status;
}

TEST_CASE("dataservers are named by number, host or address", "[mend]") {
  const answers::ClusterStatus status = status_on({"h1", "h1", "h10", ""});
  CHECK(find_servers(status, {"0", "d2"}).value() == Named{0, 2});
  CHECK(find_servers(status, {"d1:2222"}).value() == Named{1});
  CHECK(find_servers(status, {"h1"}).value() == Named{0, 1});
  CHECK(find_servers(status, {"4"}).error().message == "there is no dataserver, host or rack 4: mend status shows all");
  CHECK_FALSE(find_servers(status, {""}).ok());
  CHECK(find_servers(status, {"1", "d1"}).error().message == "dataserver d1 is named twice");
}

TEST_CASE("a rack stands for all its dataservers, unless its name means others too", "[mend]") {
  const answers::ClusterStatus status =
      status_on({"h1", "h2", "lab", "h4", "attic", "h6"}, {"r1", "r1", "lab", "lab", "attic", ""});
  CHECK(find_servers(status, {"r1"}).value() == Named{0, 1});
  CHECK(find_servers(status, {"attic", "h6"}).value() == Named{4, 5});
  CHECK_THAT(find_servers(status, {"lab"}).error().message,
             Catch::StartsWith("lab is the rack of dataserver 2, 3, but also stands for dataserver 2:"));
  CHECK_FALSE(find_servers(status, {""}).ok());
}

TEST_CASE("a name that fits different dataservers is refused", "[mend]") {
  const answers::ClusterStatus status = status_on({"d0", "d0", "1", "lab/aa", "lab/bb"});
  CHECK(find_servers(status, {"d0"}).value() == Named{0, 1});
  CHECK_THAT(find_servers(status, {"1"}).error().message,
             Catch::StartsWith("1 is the host of dataserver 2, but also stands for dataserver 1"));
  CHECK(find_servers(status, {"lab"}).error().message == "2 hosts are called lab: name one of lab/aa, lab/bb");
  CHECK(find_servers(status, {"lab/bb"}).value() == Named{4});
}

}  // namespace
}  // namespace mendfs::mend

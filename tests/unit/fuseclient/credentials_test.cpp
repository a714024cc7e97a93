#include "fuseclient/system/credentials.h"

#include <catch2/catch.hpp>
#include <string>

namespace mendfs::fuse {
namespace {

constexpr Caller kAlice{.thread = 100, .uid = 1000, .gid = 1000};

std::string status_with(const std::string& filesystem_uid, const std::string& capabilities) {
  return "Name:\tsmbd\nUid:\t0\t0\t0\t" + filesystem_uid + "\nGroups:\t20 30 \nNSpid:\t40\nCapEff:\t" + capabilities +
         "\n";
}

TEST_CASE("a caller is in its primary and supplementary groups, and in no other", "[fuse]") {
  const Credentials alice(kAlice, {.status = status_with("1000", "000001ffffffffef")});
  CHECK_FALSE(alice.has_fsetid());
  for (const gid_t group : {1000U, 20U, 30U}) CHECK(alice.is_in_group_or_capable(0, group));
  CHECK_FALSE(alice.is_in_group_or_capable(1000, 40));
}

TEST_CASE("CAP_FSETID in a user namespace counts only for files that the namespace maps", "[fuse]") {
  const std::string status = status_with("1000", "0000000000000010");
  CHECK(Credentials(kAlice, {.status = status}).has_fsetid());
  const Credentials nested(kAlice, {.status = status, .uid_map = "0 1000 1\n", .gid_map = "0 1000 1\n1 5000 10\n"});
  CHECK_FALSE(nested.has_fsetid());
  CHECK(nested.is_in_group_or_capable(1000, 5009));
  CHECK_FALSE(nested.is_in_group_or_capable(1000, 5010));
  CHECK_FALSE(nested.is_in_group_or_capable(1001, 5009));
}

TEST_CASE("a caller that /proc does not describe is privileged only as root", "[fuse]") {
  for (const std::string& status : {std::string(), status_with("0", "000001ffffffffff")}) {
    const Credentials alice(kAlice, {.status = status});
    CHECK_FALSE(alice.has_fsetid());
    CHECK(alice.is_in_group_or_capable(0, 1000));
    CHECK_FALSE(alice.is_in_group_or_capable(0, 20));
  }
  CHECK(Credentials(Caller(), {.status = ""}).has_fsetid());
}

}  // namespace
}  // namespace mendfs::fuse

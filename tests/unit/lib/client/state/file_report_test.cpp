#include "client/state/file_report.h"

#include <sys/stat.h>

#include <catch2/catch.hpp>

namespace mendfs::client {
namespace {

using protocol::SetAttributesRequest;

SetAttributesRequest chmod_to(std::uint32_t mode) {
  SetAttributesRequest request;
  request.mode = mode;
  return request;
}

TEST_CASE("what was reported is forgotten, and a write that came meanwhile is not", "[client]") {
  Unreported unreported;
  unreported.change_content(100);
  unreported.set(chmod_to(0600), 101);
  const Unreported reported = unreported;
  SECTION("without a write") {
    unreported.remove(reported);
    CHECK_FALSE(unreported.mtime);
    CHECK_FALSE(unreported.ctime);
  }
  SECTION("with one") {
    unreported.change_content(200);
    unreported.remove(reported);
    CHECK(unreported.mtime == 200);
    CHECK(unreported.ctime == 200);
  }
  CHECK_FALSE(unreported.mode);
}

TEST_CASE("a chmod that was sent by itself leaves the time of a write to be reported", "[client]") {
  Unreported unreported;
  unreported.change_content(100);
  unreported.set(chmod_to(0600), 101);
  unreported.remove(chmod_to(0640), 110);
  CHECK(unreported.mtime == 100);
  CHECK(unreported.ctime == 110);
  CHECK_FALSE(unreported.mode);
  SetAttributesRequest utimes;
  utimes.mtime = {false, 5};
  unreported.remove(utimes, 120);
  CHECK_FALSE(unreported.mtime);
}

TEST_CASE("others must see another mode or owner, and what a chown takes from a program", "[client]") {
  protocol::Attributes known;
  known.mode = S_IFREG | 0755;
  known.uid = 7;
  Unreported unreported;
  unreported.set(chmod_to(0755), 1);
  unreported.uid = 7;
  CHECK_FALSE(unreported.changes_mode_or_owner(known));
  known.mode = S_IFREG | 04755;
  CHECK(unreported.changes_mode_or_owner(known));
  unreported.mode = 04755;
  CHECK(unreported.changes_mode_or_owner(known));
  unreported.uid.reset();
  CHECK_FALSE(unreported.changes_mode_or_owner(known));
  unreported.gid = 1;
  CHECK(unreported.changes_mode_or_owner(known));
}

}  // namespace
}  // namespace mendfs::client

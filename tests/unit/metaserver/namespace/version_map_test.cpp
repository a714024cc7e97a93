#include <cstdint>

#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

TEST_CASE_METHOD(NamespaceFixture, "versions of a name rise by one, and a repeated request counts once",
                 "[namespace]") {
  std::uint64_t requests = 0;
  const auto update = [&](const std::string& name, std::int64_t version, std::uint64_t request) {
    return unpack<UpdateVersionReply>(apply(UpdateVersion{name, {version, {{false, "x"}}, {1, request}}}).body)
        ->is_taken;
  };
  CHECK(update("a", 7, ++requests));  // a new name begins anywhere
  CHECK(update("a", 7, requests));
  CHECK_FALSE(update("a", 7, ++requests));
  CHECK_FALSE(update("a", 9, ++requests));
  CHECK(update("a", 8, ++requests));
  CHECK(update("b", 1, ++requests));
  CHECK((*names->version_of("a"))->version == 8);
  CHECK_FALSE(names->version_of("c")->has_value());
  const auto versions = *names->versions();
  REQUIRE(versions.size() == 2);
  CHECK(versions.at("b").hashes.at(0).text == "x");
  // Versions do not wrap around.
  CHECK(update("c", INT64_MAX - 1, ++requests));
  CHECK(update("c", INT64_MAX, ++requests));
  CHECK_FALSE(update("c", INT64_MIN, ++requests));
}

}  // namespace
}  // namespace mendfs::metaserver

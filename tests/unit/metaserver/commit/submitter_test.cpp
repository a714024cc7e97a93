#include "metaserver/commit/submitter.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {

TEST_CASE("each command that may cut a file is durable before dataservers hear of it", "[submitter]") {
  CHECK(must_be_durable_first(SetAttributes{{}, true}));
  CHECK(must_be_durable_first(protocol::AbandonRequest{}));
  CHECK(must_be_durable_first(RecoverSize{.has_strays = true}));
  CHECK_FALSE(must_be_durable_first(SetAttributes{{}, false}));
  CHECK_FALSE(must_be_durable_first(RecoverSize{.has_strays = false}));
}

}  // namespace mendfs::metaserver

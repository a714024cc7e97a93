#include "gateway/compat/text_protocol.h"

#include <catch2/catch.hpp>

namespace mendfs::gateway {

TEST_CASE("Only the text of a write has colons of its own", "[gateway]") {
  const std::optional<TextRequest> write = parse_text_request("WRITE_FILE:a.txt:12:30:");
  REQUIRE(write);
  CHECK(write->verb == "WRITE_FILE");
  CHECK(write->name == "a.txt");
  CHECK(write->text == "12:30:");
  CHECK(parse_text_request("READ_FILE:a:b")->name == "a:b");
  CHECK(parse_text_request("FIND_PRIMARY_SERVER")->verb == "FIND_PRIMARY_SERVER");
}

TEST_CASE("A write without a text is no write of an empty one", "[gateway]") {
  CHECK(parse_text_request("WRITE_FILE:a:")->text.empty());
  CHECK_FALSE(parse_text_request("WRITE_FILE:a"));
  CHECK_FALSE(parse_text_request("WRITE_FILE"));
}

}  // namespace mendfs::gateway

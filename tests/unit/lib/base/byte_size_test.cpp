#include "base/byte_size.h"

#include <catch2/catch.hpp>

namespace mendfs {

TEST_CASE("sizes are read as people write them", "[byte_size]") {
  CHECK(parse_byte_size("512M").value() == 512ULL << 20);
  CHECK(parse_byte_size("512m").value() == 512ULL << 20);
  CHECK(parse_byte_size("1.5T").value() == 1536ULL << 30);
  CHECK(parse_byte_size("500GB").value() == 500'000'000'000);
  CHECK(parse_byte_size(" 2 GiB ").value() == 2ULL << 30);
  CHECK(parse_byte_size("4096").value() == 4096);
  for (const char* wrong : {"0.5", "1.5B", "0.0001K", "", "M", "-1G", "1,5G", "1.2.3G", "1e9", "5X", "5GG", "50%",
                            "inf", "99999999P", "5G\n"}) {
    CAPTURE(wrong);
    CHECK(parse_byte_size(wrong).code() == ErrorCode::InvalidArgument);
  }
}

TEST_CASE("a size is written so that it can be read again", "[byte_size]") {
  CHECK(byte_size_text((512ULL << 20) + 5) == "512M");
  CHECK(byte_size_text(1536ULL << 30) == "1536G");
  CHECK(byte_size_text(2ULL << 40) == "2T");
  CHECK(byte_size_text(5) == "0M");
}

}  // namespace mendfs

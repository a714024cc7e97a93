#include "gateway/http/date.h"

#include <catch2/catch.hpp>

namespace mendfs::gateway {

TEST_CASE("Dates as RFC 9110 has them", "[gateway]") {
  CHECK(write_date(784111777) == "Sun, 06 Nov 1994 08:49:37 GMT");
  for (const char* text :
       {"Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"})
    CHECK(parse_date(text) == 784111777);
  for (const char* text : {"", "yesterday", "Sun, 06 Nov 1994 08:49:37 GMT, Mon, 07 Nov 1994 08:49:37 GMT"})
    CHECK_FALSE(parse_date(text));
  CHECK(write_date(second_of(-1)) == "Wed, 31 Dec 1969 23:59:59 GMT");
}

}  // namespace mendfs::gateway

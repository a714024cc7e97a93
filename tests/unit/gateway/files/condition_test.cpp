#include "gateway/files/condition.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::gateway;

TEST_CASE("a tag changes with the content, even within one tick of the clock, and not with a read", "[gateway]") {
  protocol::Attributes file;
  file.inode = 7;
  file.change = 100;
  file.size = 5;
  const std::string tag = tag_of(file);
  protocol::Attributes read = file;
  read.atime = 12;
  CHECK(tag_of(read) == tag);
  protocol::Attributes written = file;
  written.change = 101;
  CHECK(tag_of(written) != tag);
  protocol::Attributes other = file;
  other.inode = 8;
  CHECK(tag_of(other) != tag);
}

namespace {

Condition asked(std::vector<Field> fields) {
  Request request;
  request.fields = std::move(fields);
  return condition_of(request);
}

const Validators kNow{"\"1-3\"", 784111777};

}  // namespace

TEST_CASE("what a request wants a file to be", "[gateway]") {
  for (const char* tags : {R"("1-2", "1-3")", R"("1-3","1-4")", "*"}) {
    CHECK(asked({{"If-Match", tags}}).check(kNow).ok());
    CHECK(asked({{"If-Match", tags}}).check(std::nullopt).code() == ErrorCode::Stale);
    CHECK(asked({{"If-None-Match", tags}}).check(kNow).code() == ErrorCode::Stale);
    CHECK(asked({{"If-None-Match", tags}}).check(std::nullopt).ok());
  }
  for (const char* tags : {R"("1-4")", R"(W/"1-3")", R"("a, *, b")", R"("x"1-3")", "\"", "W/", ""})
    CHECK(asked({{"If-Match", tags}}).check(kNow).code() == ErrorCode::Stale);
  CHECK(*asked({{"If-None-Match", "\"1-2\""}, {"If-None-Match", "W/\"1-3\""}}).is_known(kNow));
  CHECK(asked({{"If-None-Match", "*"}}).wants_new());
  CHECK_FALSE(asked({{"If-None-Match", kNow.tag}}).wants_new());
}

TEST_CASE("a date counts only where no tag is named", "[gateway]") {
  const std::string then = "Sun, 06 Nov 1994 08:49:37 GMT";
  const std::string before = "Sun, 06 Nov 1994 08:49:36 GMT";
  CHECK(asked({{"If-Unmodified-Since", then}}).check(kNow).ok());
  CHECK(asked({{"If-Unmodified-Since", before}}).check(kNow).code() == ErrorCode::Stale);
  CHECK(asked({{"If-Unmodified-Since", before}, {"If-Match", kNow.tag}}).check(kNow).ok());
  CHECK(*asked({{"If-Modified-Since", then}}).is_known(kNow));
  CHECK_FALSE(*asked({{"If-Modified-Since", before}}).is_known(kNow));
  CHECK_FALSE(*asked({{"If-Modified-Since", then}, {"If-None-Match", "\"1-2\""}}).is_known(kNow));
}

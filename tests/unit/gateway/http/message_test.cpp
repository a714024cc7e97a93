#include "gateway/http/message.h"

#include <catch2/catch.hpp>

#include "base/name_size.h"

namespace mendfs::gateway {

TEST_CASE("Paths lead down only, however they are written", "[gateway]") {
  CHECK(*names_in("/a/b%20c//d/") == std::vector<std::string>{"a", "b c", "d"});
  CHECK(names_in("/")->empty());
  for (const char* path : {"/..", "/a/../b", "/a/%2e%2E/b", "/a/.", "/a%2Fb", "/a%00b", "/a%", "/a%4", "/a%4g"})
    CHECK_FALSE(names_in(path).ok());
  CHECK(names_in("/...")->size() == 1);
  CHECK(names_in("/" + std::string(255, 'x')).ok());
  CHECK(names_in("/" + std::string(kNameSizeMax + 1, 'x')).code() == ErrorCode::NameTooLong);
}

TEST_CASE("Every name comes back from its encoded form", "[gateway]") {
  std::string all;
  for (int byte = 1; byte < 256; ++byte) all.push_back(static_cast<char>(byte));
  CHECK(decode_percent(encode_percent(all)) == all);
  CHECK(encode_percent("a/b?c") == "a%2Fb%3Fc");
}

TEST_CASE("Ranges as RFC 9110 has them", "[gateway]") {
  const auto part = [](std::uint64_t offset, std::uint64_t size) { return Wanted{RangeKind::Part, {offset, size}}; };
  const Wanted whole{RangeKind::Whole, {0, 100}};
  CHECK(wanted_range("bytes=0-0", 100) == part(0, 1));
  CHECK(wanted_range("bytes=10-19", 100) == part(10, 10));
  CHECK(wanted_range("bytes=90-", 100) == part(90, 10));
  CHECK(wanted_range("bytes=90-18446744073709551615", 100) == part(90, 10));
  CHECK(wanted_range("bytes=-5", 100) == part(95, 5));
  CHECK(wanted_range("bytes=-500", 100) == part(0, 100));
  CHECK(wanted_range("bytes=100-", 100).kind == RangeKind::Unsatisfiable);
  CHECK(wanted_range("bytes=-0", 100).kind == RangeKind::Unsatisfiable);
  CHECK(wanted_range("bytes=0-", 0).kind == RangeKind::Unsatisfiable);
  for (const char* range : {"bytes=", "bytes=-", "bytes=5-4", "bytes=a-b", "bytes=0-1,5-6", "items=0-1", "bytes=1"})
    CHECK(wanted_range(range, 100) == whole);
  CHECK(wanted_range(std::nullopt, 100) == whole);
}

TEST_CASE("No value leaves its line in a head", "[gateway]") {
  CHECK(write_head(200, {{"X", "a\r\nSet-Cookie: b"}}) == "HTTP/1.1 200 OK\r\nX: a  Set-Cookie: b\r\n\r\n");
  CHECK(attachment("caf\xe9") == "attachment; filename=\"caf_\"");
  CHECK(attachment("plain.txt") == "attachment; filename=\"plain.txt\"");
  CHECK(attachment("a\"b\n\xc3\xa9") == "attachment; filename=\"a_b___\"; filename*=UTF-8''a%22b%0A%C3%A9");
}

TEST_CASE("A target is a path or a whole URL", "[gateway]") {
  CHECK(split_target("/a://b?c?d") == Target{std::nullopt, "/a://b", "c?d"});
  CHECK(split_target("HTTPS://host:1/a") == Target{"host:1", "/a", ""});
  CHECK(split_target("http://host?a/b") == Target{"host", "/", "a/b"});
}

TEST_CASE("Values in a query", "[gateway]") {
  CHECK(query_value("a=1&b=x%20y&c", "b") == "x y");
  CHECK(query_value("a=1&b=x%20y&c", "c") == "");
  CHECK(query_value("ab=1", "a") == std::nullopt);
}

}  // namespace mendfs::gateway

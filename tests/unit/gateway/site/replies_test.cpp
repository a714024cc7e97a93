#include "gateway/site/replies.h"

#include <catch2/catch.hpp>

#include "gateway/compat/pages.h"
#include "gateway/site/json_text.h"
#include "gateway/site/metrics.h"

namespace mendfs::gateway {

TEST_CASE("JSON from outside is bounded, and what goes out is UTF-8", "[gateway]") {
  CHECK(parse_json("{\"a\": [1]}") == Json{{"a", {1}}});
  CHECK(parse_json("[1").is_discarded());
  CHECK(parse_json(std::string("[1]\0x", 5)).is_discarded());
  CHECK(parse_json(std::string(100, '[') + std::string(100, ']')).is_array());
  CHECK(parse_json(std::string(1000000, '[') + std::string(1000000, ']')).is_discarded());
  CHECK(json_reply({{"name", "a\xff"}}).body == "{\"name\":\"a\xef\xbf\xbd\"}\n");
}

TEST_CASE("A member keeps its own text", "[gateway]") {
  const auto value = [](const std::string& object) {
    return std::string(json_of_member(object, "value").value_or("none"));
  };
  for (const char* other : {"", "{}", R"(["value", 1])", R"("value")", R"({"a": {"value": 1}})", R"({"value": 1)"})
    CHECK(value(other) == "none");
  CHECK(value("{\"value\": 12345678901234567890123 }") == "12345678901234567890123");
  CHECK(value("{\"a\": {\"value\": 1, \"b\": [2, {}]}, \"value\" : \"x\\\"}, \", \"c\": 3}") == "\"x\\\"}, \"");
  CHECK(value("{\"\\u0076alue\":[1, {\"value\": 2}]}") == "[1, {\"value\": 2}]");
  CHECK(value("{\"value\":1,\"value\":0.10}") == "0.10");
  CHECK(value("{\"text\":\"value\",\"value\":true}") == "true");
}

TEST_CASE("What another program leaves away is missing, not fatal", "[gateway]") {
  CHECK(text_in(Json{{"a", 1}}, "a").empty());
  CHECK(text_in(Json("text"), "a").empty());
  CHECK(member_of(Json(), "a").is_null());
  CHECK_THAT(write_metrics(Error{ErrorCode::Unavailable, "away"}, {}), Catch::Contains("\nmendfs_metaserver_up 0\n"));
}

TEST_CASE("Names stay text on pages and in metrics", "[gateway]") {
  CHECK(escape_html("<a href=\"x\">&'") == "&#60;a href=&#34;x&#34;&#62;&#38;&#39;");
  answers::StatusReport status;
  status.slots.emplace_back().address = "a\"b\n";
  CHECK(write_metrics(status, {}).find("mendfs_dataserver_up{node_id=\"node1\",address=\"a\\\"b\\n\"} 1\n") !=
        std::string::npos);
}

}  // namespace mendfs::gateway

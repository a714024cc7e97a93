#include "metaserver/group/cluster_file.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {

TEST_CASE("a configuration file names the metaservers of a group", "[cluster_file]") {
  const std::vector<std::string> three{"localhost:9001", "127.0.0.1:9002", "m2:9003"};
  CHECK(*parse_cluster_file("M: 3\nmetadata0: localhost:9001\nmetadata1: 9002\nmetadata2: m2:9003\n") == three);
  CHECK(*parse_cluster_file("\nM:3\r\n\nmetadata0 : localhost:9001\n\nmetadata1: 9002\nmetadata2: m2:9003") == three);
  CHECK(*parse_cluster_file("M: 1\nmetadata0: m:1") == std::vector<std::string>{"m:1"});
  CHECK(is_cluster_file("\n M: 1"));
  CHECK(is_cluster_file("metadata0: m:1"));  // though the number of them is missing
  CHECK_FALSE(is_cluster_file("port = 1111\n"));
  CHECK_FALSE(is_cluster_file("port = m:1111\n"));
  CHECK_FALSE(is_cluster_file("# M: 1\nport = 1111\n"));
  CHECK_FALSE(is_cluster_file(""));
}

TEST_CASE("it may have comments, a BOM and names in any case", "[cluster_file]") {
  const std::string text = "\xEF\xBB\xBF# a = b\r\nm: 2 # two\r\n; x\r\nMetadata0: \"m:1\"\r\n// y\r\nmetadata1: m:2#z";
  CHECK(is_cluster_file(text));
  CHECK(*parse_cluster_file(text) == std::vector<std::string>{"m:1", "m:2"});
  CHECK(parse_cluster_file("# one\nM: 1\n# two\nmetadata0: m").error().message.starts_with("line 4: "));
}

TEST_CASE("it may have the markers of a YAML document", "[cluster_file]") {
  const std::string text = "---\nM: 1\nmetadata0: m:1\n...\n";
  CHECK(is_cluster_file(text));
  CHECK(parse_cluster_file(text).value() == std::vector<std::string>{"m:1"});
}

TEST_CASE("what is wrong in it is said with the line", "[cluster_file]") {
  const auto complaint = [](const std::string& text) {
    const auto parsed = parse_cluster_file(text);
    REQUIRE(parsed.code() == ErrorCode::InvalidArgument);
    return parsed.error().message;
  };
  CHECK(complaint("M: 2\nmetadata0: m:1\nmetadata1: m:1") == "line 3: m:1 is named twice");
  CHECK(complaint("M: 3\nmetadata0: m:1\nmetadata1: m:2") == "line 1: M is 3, but 2 metaservers are named");
  CHECK(complaint("M: x\n").starts_with("line 1: \"x\" is no number"));
  CHECK(complaint("M: 1\nmetadata1: m:1") == "line 2: \"metadata1\" where metadata0 was expected");
  CHECK(complaint("M: 1\nmetadata0: m").starts_with("line 2: "));
  CHECK(complaint("metadata0: m:1").starts_with("the first line"));
  CHECK(complaint("").starts_with("the first line"));
}

}  // namespace mendfs::metaserver

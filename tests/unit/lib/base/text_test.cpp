#include "base/text.h"

#include <catch2/catch.hpp>

namespace mendfs {
namespace {

using namespace std::string_literals;

/// "1:a|3:b|"
std::string numbered(std::string_view file) {
  std::string text;
  for (const TextLine& line : content_lines(file)) text += std::to_string(line.number) + ":" + line.text + "|";
  return text;
}

TEST_CASE("a file reads the same however an editor saves it", "[text]") {
  for (const std::string& file :
       {"a\n\nb\n"s, "a\r\n\r\nb"s, "a\r\rb\r"s, "\xEF\xBB\xBF"s + "a\n\nb\n", " a\t\n \nb\xC2\xA0\n\n"s,
        "\xFF\xFE"s + "a\0\n\0\n\0b\0"s, "\xFE\xFF\0a\0\n\0\n\0b"s, "a\0\n\0\n\0b\0"s})
    CHECK(numbered(file) == "1:a|3:b|");
  CHECK(numbered("\xFF\xFE\xE9\0\xAC\x20\x3D\xD8\x00\xDE"s) == "1:\u00E9\u20AC\U0001F600|");
  CHECK(numbered("").empty());
}

TEST_CASE("comments are left out, but not what only looks like one", "[text]") {
  CHECK(numbered("# a\n ; b\n//c\nd#e\nf ;g\nh // i") == "4:d|5:f|6:h|");
  CHECK(numbered("dir = \"/a #b\" # c") == "1:dir = \"/a #b\"|");
  CHECK(numbered("dir = /o'neil # it's his") == "1:dir = /o'neil|");
  CHECK(numbered("dir = //a;b") == "1:dir = //a;b|");
}

TEST_CASE("any bytes become one line of text", "[text]") {
  CHECK(as_one_line("a \"b\" \u00E9\u20AC\U0001F600") == "a \"b\" \u00E9\u20AC\U0001F600");
  CHECK(as_one_line("a\r\n\x1B[2J\0\x7F"s) == "a\\x0D\\x0A\\x1B[2J\\x00\\x7F");
  CHECK(as_one_line("\xC2\x9B\xE2\x80\xA8") == "\\xC2\\x9B\\xE2\\x80\\xA8");
  // Latin-1, too long, a surrogate, beyond Unicode, cut short.
  CHECK(as_utf8("\xE9 \xC0\xAF \xED\xA0\x80 \xF4\x90\x80\x80 \xE2\x82") ==
        "\\xE9 \\xC0\\xAF \\xED\\xA0\\x80 \\xF4\\x90\\x80\\x80 \\xE2\\x82");
  CHECK(as_utf8("a\n") == "a\n");
}

}  // namespace
}  // namespace mendfs

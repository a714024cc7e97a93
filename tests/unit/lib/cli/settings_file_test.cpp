#include "cli/settings_file.h"

#include <fmt/format.h>

#include <catch2/catch.hpp>

#include "cli/command_line.h"

namespace mendfs::cli {
namespace {

/// "name=one|two;"
std::string settings_of(std::string_view file) {
  CLI::App app;
  std::vector<Address> addresses;
  add_address_list(app, "--join", addresses, "");
  std::string text;
  for (const CLI::ConfigItem& item : read_settings(file, app))
    text += fmt::format("{}={};", item.name, fmt::join(item.inputs, "|"));
  return text;
}

TEST_CASE("a setting may be written as people do", "[cli]") {
  for (const char* file :
       {"write-min = 2", "write_min=2\r\n", "\xEF\xBB\xBFWrite-Min = \"2\" # two\n", "write-min =\u00A0\u201C2\u201D"})
    CHECK(settings_of(file) == "write-min=2;");
  CHECK(settings_of("dir = \"/My_Disk #2\"") == "dir=/My_Disk #2;");
}

TEST_CASE("a list may take several lines", "[cli]") {
  for (const char* list : {"[\"a:1\", \"[::1]:2\"]", "[\n \"a:1\", # first\n\n \"[::1]:2\",\n]",
                           "[\"a:1\",\r\n\"[::1]:2\"]", "[\n\"a:1\"\n\"[::1]:2\"\n]"})
    CHECK(settings_of(fmt::format("ports = {}\ndir = d", list)) == "ports=a:1|[::1]:2;dir=d;");
  CHECK_THROWS_WITH(settings_of("\nports = [\n\"a:1\",\ndir = d"), Catch::Contains("line 2"));
}

TEST_CASE("the members of a group are a list or one word", "[cli]") {
  for (const char* list : {"\"a:1,b:2\"", "\"a:1, b:2\"", "a:1,b:2", "[\"a:1\", \"b:2\"]"})
    CHECK(settings_of(fmt::format("join = {}", list)) == "join=a:1,b:2;");
}

}  // namespace
}  // namespace mendfs::cli

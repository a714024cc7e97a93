#include "cli/settings_file.h"

#include <fmt/format.h>

#include <catch2/catch.hpp>

#include "cli/command_line.h"
#include "cli/known_metaservers.h"

namespace mendfs::cli {
namespace {

/// "name=one|two;"
std::string settings_of(std::string_view file) {
  CLI::App app;
  std::vector<Address> addresses;
  add_address_list(app, "--join", addresses, "");
  std::string word;
  std::vector<std::string> words;
  app.add_option("--rack", word);
  app.add_option("--name", words)->allow_extra_args(false);
  app.add_option("ports", words);
  app.add_flag("--open")->excludes("--rack");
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

TEST_CASE("a single value needs no quotes", "[cli]") {
  for (const char* value : {"Room 12", "500 MB", "[::1]:80", "Bob's room, left"})
    CHECK(settings_of(fmt::format("rack = {} # comment", value)) == fmt::format("rack={};", value));
  CHECK(settings_of("name = a b") == "name=a|b;");
}

TEST_CASE("lines of an option that can be repeated add up", "[cli]") {
  CHECK(settings_of("name = a\nrack = r\nName = [b, c]") == "name=a|b|c;rack=r;");
  CHECK(settings_of("join = a:1\nrack = r\njoin = b:2") == "join=a:1,b:2;rack=r;");
  CHECK(settings_of("ports = 1\nports = 2") == "ports=1|2;");
}

TEST_CASE("any other option that is set to two values is refused", "[cli]") {
  for (const char* file : {"rack = a\n\nrack = b", "rack = a\nname = n\nRack = b",
                           "open = true\nname = n\nopen = false", "ports = [1, 2]\nname = n\nports = [3, 4]"})
    CHECK_THROWS_WITH(settings_of(file), Catch::Contains("lines 1 and 3"));
  CHECK(settings_of("rack = a\nname = n\nrack = \"a\"") == "rack=a;name=n;");
}

TEST_CASE("a flag that is false excludes nothing", "[cli]") {
  CHECK(settings_of("open = False\nrack = r") == "rack=r;");
  CHECK(settings_of("open = true\nrack = r") == "open=true;rack=r;");
}

TEST_CASE("a line of the metaservers file may have several addresses", "[cli]") {
  for (const char* list : {"h1:1111,h2:1111", "h1:1111, h2:1111", "h1:1111\th2:1111", "\"h1:1111\"\nh2:1111,"}) {
    const KnownMetaservers known = KnownMetaservers::parse(fmt::format("Hosts of 2027\nfilesystem\tid\n{}", list));
    CHECK(known.filesystem == "id");
    CHECK(known.addresses == std::vector<Address>{{"h1", 1111}, {"h2", 1111}});
  }
}

}  // namespace
}  // namespace mendfs::cli

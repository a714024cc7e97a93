#include "cli/command_line.h"

#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

namespace mendfs::cli {
namespace {

struct Parsed {
  std::optional<int> exit_code;
  LogLevel log_level;
  std::string log_file;
  Address address;
  std::vector<Address> others;
};

Parsed parse(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "program");
  CommandLine line("program", "Does things.");
  Parsed parsed{};
  add_address(line.app(), "port", parsed.address, "Where to listen")->required();
  add_addresses(line.app(), "others", parsed.others, "The others");
  parsed.exit_code = line.parse(static_cast<int>(arguments.size()), arguments.data());
  parsed.log_level = line.log_level();
  parsed.log_file = line.log_file();
  return parsed;
}

TEST_CASE("addresses are ports or host:port, in order", "[cli]") {
  const Parsed parsed = parse({"1111", "host:2", "[::1]:3"});
  CHECK_FALSE(parsed.exit_code);
  CHECK(parsed.address == Address{"127.0.0.1", 1111});
  CHECK(parsed.others == std::vector<Address>{{"host", 2}, {"::1", 3}});
  CHECK(parsed.log_level == LogLevel::Info);
  CHECK(parsed.log_file.empty());
}

TEST_CASE("a list of addresses is one word", "[cli]") {
  const auto parse_list = [](const char* text, std::vector<Address>& addresses) {
    CommandLine line("program", "Does things.");
    add_address_list(line.app(), "metaservers", addresses, "Any of them")->required();
    const std::vector<const char*> arguments{"program", text};
    return line.parse(2, arguments.data());
  };
  std::vector<Address> addresses;
  CHECK_FALSE(parse_list("1111,m1:2,[::1]:3", addresses));
  CHECK(addresses == std::vector<Address>{{"127.0.0.1", 1111}, {"m1", 2}, {"::1", 3}});
  for (const char* wrong : {"1111,", ",1111", "m0:1,m0:1", "1111,x"}) CHECK(parse_list(wrong, addresses) == kExitUsage);
}

TEST_CASE("log level and file are common to all programs", "[cli]") {
  const Parsed parsed = parse({"--log-level", "debug", "--log-file=x.log", "1"});
  CHECK_FALSE(parsed.exit_code);
  CHECK(parsed.log_level == LogLevel::Debug);
  CHECK(parsed.log_file == "x.log");
}

TEST_CASE("a wrong command line is exit code 2", "[cli]") {
  CHECK(parse({}).exit_code == kExitUsage);
  CHECK(parse({"0"}).exit_code == kExitUsage);
  CHECK(parse({"70000"}).exit_code == kExitUsage);
  CHECK(parse({"1111", "x"}).exit_code == kExitUsage);
  CHECK(parse({"--log-level", "loud", "1"}).exit_code == kExitUsage);
  CHECK(parse({"--no-such", "1"}).exit_code == kExitUsage);
}

TEST_CASE("a misspelt option in a settings file is refused", "[cli]") {
  const std::filesystem::path file =
      std::filesystem::temp_directory_path() / ("mendfs-settings-" + std::to_string(::getpid()));
  for (const auto& [text, exit_code] : {std::pair{"log-level = \"warn\"\n", std::optional<int>()},
                                        std::pair{"log-levl = \"warn\"\n", std::optional<int>(kExitUsage)}}) {
    std::ofstream(file) << text;
    CHECK(parse({"--config", file.c_str(), "1"}).exit_code == exit_code);
  }
  std::filesystem::remove(file);
}

TEST_CASE("counts are decimal in every subcommand, and a unit may be a word of its own", "[cli]") {
  unsigned count = 0;
  std::string time;
  std::vector<std::string> rest;
  const auto run = [&](std::vector<const char*> words) {
    CommandLine line("program", "Does things.");
    CLI::App& command = *line.app().add_subcommand("keep");
    command.add_option("--daily", count)->check(CLI::Range(1, 200'000));
    command.add_option("--for", time)->type_name("TIME");
    command.add_option("rest", rest);
    words.insert(words.begin(), {"program", "keep"});
    return line.parse(static_cast<int>(words.size()), words.data());
  };
  for (const auto& [text, number] : {std::pair{"030", 30U}, std::pair{"08", 8U}, std::pair{"100k", 100'000U}}) {
    CHECK_FALSE(run({"--daily", text}));
    CHECK(count == number);
  }
  for (const char* wrong : {"0x10", "1.5", "many", "300k"}) CHECK(run({"--daily", wrong}) == kExitUsage);
  CHECK_FALSE(run({"--for", "30", "days", "lab"}));
  CHECK((time == "30 days" && rest == std::vector<std::string>{"lab"}));
  CHECK_FALSE(run({"--for", "30d", "days", "1w"}));
  CHECK((time == "30d" && rest == std::vector<std::string>{"days", "1w"}));
}

TEST_CASE("help and version end with 0", "[cli]") {
  CHECK(parse({"--help"}).exit_code == kExitOk);
  CHECK(parse({"--version"}).exit_code == kExitOk);
}

TEST_CASE("what listens beyond this machine, or does not although others are told so, is warned of", "[cli]") {
  for (const std::string host : {"127.0.0.1", "127.1.2.3", "localhost", "::1"})
    CHECK_FALSE(listening_warning({host, 1}, {"127.0.0.1", 1}));
  for (const std::string host : {"0.0.0.0", "192.168.1.2", "::"})
    CHECK(listening_warning({"m", 1}, {host, 1})->find("can read and change everything") != std::string::npos);
  // As Debian's /etc/hosts has it.
  CHECK(listening_warning({"m", 1111}, {"127.0.1.1", 1111})->starts_with("no other machine reaches m:1111"));
  CHECK(listening_warning({"0.0.0.0", 1}, {"0.0.0.0", 1})->find("cannot call 0.0.0.0:1") != std::string::npos);
}

TEST_CASE("--listen takes a host, a port or both", "[cli]") {
  const Address known_as{"m", 1111};
  CHECK(*listening_address("", known_as) == known_as);
  CHECK(*listening_address("0.0.0.0", known_as) == Address{"0.0.0.0", 1111});
  CHECK(*listening_address("::", known_as) == Address{"::", 1111});
  CHECK(*listening_address("[::1]", known_as) == Address{"::1", 1111});
  CHECK(*listening_address("[::1]:5", known_as) == Address{"::1", 5});
  CHECK(*listening_address("0.0.0.0:5", known_as) == Address{"0.0.0.0", 5});
  CHECK(*listening_address("5", known_as) == Address{"127.0.0.1", 5});
  CHECK(listening_address("m:", known_as).code() == ErrorCode::InvalidArgument);
}

TEST_CASE("what a program ends with says whose fault it was", "[cli]") {
  CHECK(report("program", {ErrorCode::InvalidArgument, "no"}) == kExitUsage);
  CHECK(report("program", {ErrorCode::Busy, "no"}) == kExitFailure);
}

}  // namespace
}  // namespace mendfs::cli

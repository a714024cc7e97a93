#include "cli/command_line.h"

#include <fmt/core.h>

#include <CLI/Config.hpp>
#include <CLI/Error.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "base/release.h"
#include "base/text.h"
#include "cli/help.h"
#include "cli/option_values.h"
#include "cli/settings_file.h"
#include "env/addresses.h"

namespace mendfs::cli {
namespace {

const std::map<std::string, LogLevel> kLogLevels{
    {"debug", LogLevel::Debug}, {"info", LogLevel::Info}, {"warn", LogLevel::Warn}, {"error", LogLevel::Error}};

/// What CLI11 says of an option in the configuration file that does not exist.
constexpr std::string_view kUnknownOption = "INI was not able to parse ";

/// In one line.
std::string sentence_of(const CLI::Error& wrong, const CLI::App& app) {
  // CLI11 says only that a subcommand is required if one is misspelt.
  const CLI::App* last = &app;
  while (!last->get_subcommands().empty()) last = last->get_subcommands().front();
  const std::vector<std::string> unknown = app.remaining(true);
  if (last->get_require_subcommand_min() > 0 && !unknown.empty() && !unknown.front().starts_with('-'))
    return fmt::format("there is no command \"{}\"", as_one_line(unknown.front()));
  const std::string text = wrong.what();
  const std::string line = text.substr(0, text.find('\n'));
  if (!line.starts_with(kUnknownOption)) return line;
  return fmt::format("the configuration file has the unknown option \"{}\"", line.substr(kUnknownOption.size()));
}

/// "mend server move": with the subcommands that were chosen, whose --help says more.
std::string name_of(const CLI::App& app) {
  const std::vector<CLI::App*> chosen = app.get_subcommands();
  return chosen.empty() ? app.get_name() : app.get_name() + " " + name_of(*chosen.front());
}

template <class T>
T value_or_throw(Result<T> parsed) {
  if (!parsed.ok()) throw CLI::ValidationError(parsed.error().message);
  return std::move(*parsed);
}

/// Reads a file of another kind if `read` knows it, and else a file of settings.
class ConfigReader : public CLI::ConfigTOML {
 public:
  using Read = std::function<Result<std::optional<CommandLine::Options>>(const std::string& text)>;
  ConfigReader(const CLI::App& app, Read read) : app_(app), read_(std::move(read)) {}

  std::vector<CLI::ConfigItem> from_config(std::istream& input) const override {
    const std::string text{std::istreambuf_iterator<char>(input), {}};
    const Result<std::optional<CommandLine::Options>> options = read_(text);
    if (!options.ok()) throw CLI::ConfigError("the configuration file is wrong: " + options.error().message);
    if (!*options) return read_settings(text, app_);
    std::vector<CLI::ConfigItem> read;
    for (const auto& [name, values] : **options) read.push_back({.parents = {}, .name = name, .inputs = values});
    return read;
  }

 private:
  const CLI::App& app_;
  Read read_;
};

}  // namespace

CommandLine::CommandLine(std::string program, const std::string& description)
    : program_(std::move(program)), app_(description, program_) {
  app_.formatter_fn(
      [](const CLI::App* app, const std::string& name, CLI::AppFormatMode) { return help_text(*app, name); });
  app_.set_version_flag("--version", program_ + " " + own_release().version, "Print the version and exit");
  app_.set_help_flag("-h,--help", "Print this help and exit");
  app_.set_config("--config", "", "Read options from this file, one NAME = VALUE per line")->type_name("FILE");
  accept_config([](const std::string&) { return std::optional<Options>(); });
  app_.allow_config_extras(CLI::config_extras_mode::error);  // a misspelt option would be ignored
  app_.add_option_function<std::string>(
          "--log-level", [this](const std::string& name) { log_level_ = kLogLevels.at(name); },
          "How much is logged: debug, info, warn or error (default: info)")
      ->transform(CLI::IsMember({"debug", "info", "warn", "error"}, CLI::ignore_case))
      ->type_name("LEVEL");
  app_.add_option("--log-file", log_file_,
                  "Log to this file instead of standard error. It is rotated, and at most 3 files of 8 MiB are kept")
      ->type_name("FILE");
  app_.add_option_function<std::string>(
          "--key", [this](const std::string& file) { key_file_ = std::filesystem::absolute(file).string(); },
          "The cluster key, which is the same file on every host (default: /etc/mendfs/key, if it exists)")
      ->type_name("FILE");
  for (CLI::Option* option : app_.get_options()) option->group(kCommonOptions);
}

void CommandLine::accept_config(std::function<Result<std::optional<Options>>(const std::string& text)> read) {
  app_.config_formatter(std::make_shared<ConfigReader>(app_, std::move(read)));
}

std::optional<int> CommandLine::parse(int argc, const char* const* argv) {
  try {
    read_counts_as_decimal(app_);
    const std::vector<std::string> words = with_joined_values(app_, {argv, argv + argc});
    std::vector<const char*> pointers;
    for (const std::string& word : words) pointers.push_back(word.c_str());
    app_.parse(static_cast<int>(pointers.size()), pointers.data());
    return std::nullopt;
  } catch (const CLI::Success& wanted) {
    return app_.exit(wanted);
  } catch (const CLI::Error& wrong) {
    std::fprintf(stderr, "%s: %s (see %s --help)\n", program_.c_str(), sentence_of(wrong, app_).c_str(),
                 name_of(app_).c_str());
    return kExitUsage;
  }
}

CLI::Option* add_address(CLI::App& app, const std::string& name, Address& target, const std::string& description) {
  return app
      .add_option_function<std::string>(
          name, [&target](const std::string& text) { target = value_or_throw(parse_address(text)); }, description)
      ->type_name("[HOST:]PORT");
}

CLI::Option* add_addresses(CLI::App& app, const std::string& name, std::vector<Address>& targets,
                           const std::string& description) {
  return app
      .add_option_function<std::vector<std::string>>(
          name,
          [&targets](const std::vector<std::string>& texts) {
            targets.clear();
            for (const std::string& text : texts) targets.push_back(value_or_throw(parse_address(text)));
          },
          description)
      ->type_name("[HOST:]PORT");
}

CLI::Option* add_address_list(CLI::App& app, const std::string& name, std::vector<Address>& targets,
                              const std::string& description) {
  return app
      .add_option_function<std::string>(
          name, [&targets](const std::string& text) { targets = value_or_throw(parse_addresses(text)); }, description)
      ->type_name(kAddressListType);
}

int report(const std::string& program, const Error& error) {
  std::fprintf(stderr, "%s: %s\n", program.c_str(), error.message.c_str());
  return error.code == ErrorCode::InvalidArgument ? kExitUsage : kExitFailure;
}

CLI::Option* add_listen(CLI::App& app, std::string& target) {
  return app
      .add_option("--listen", target,
                  "Listen at this address instead of the one that other hosts call. 0.0.0.0 stands for all addresses "
                  "of this machine")
      ->type_name("HOST[:PORT]");
}

CLI::Option* add_plain(CLI::App& app, std::optional<Address>& target) {
  return app
      .add_option_function<std::string>(
          "--plain", [&target](const std::string& text) { target = value_or_throw(parse_address(text)); },
          "Open an unauthenticated port at this address. It serves only /health, /ready, /metrics and, on a "
          "metaserver, surfstore.*")
      ->type_name("[HOST:]PORT");
}

Result<Address> listening_address(const std::string& text, const Address& known_as) {
  if (text.empty()) return known_as;
  const bool is_host_alone = text.find_first_not_of("0123456789") != std::string::npos &&
                             (text.find(':') == std::string::npos || text.back() == ']' || text.find("::") == 0);
  if (!is_host_alone) return parse_address(text);
  const bool is_in_brackets = text.front() == '[' && text.back() == ']';
  return Address{is_in_brackets ? text.substr(1, text.size() - 2) : text, known_as.port};
}

namespace {

bool is_wildcard(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

}  // namespace

std::optional<std::string> listening_warning(const Address& known_as, const Address& bound, LetsIn lets_in) {
  if (is_loopback(bound.host)) {
    if (is_loopback(known_as.host)) return std::nullopt;
    return fmt::format(
        "no other machine reaches {}: here, {} is {}, which is this machine only (see /etc/hosts). Add --listen "
        "0.0.0.0",
        to_string(known_as), known_as.host, bound.host);
  }
  std::string warning;
  if (lets_in == LetsIn::Everybody)
    warning = fmt::format(
        "listening on {}: whoever reaches this port can read and change everything, as there is no key (see --key)",
        to_string(bound));
  if (is_wildcard(known_as.host))
    warning += fmt::format("{}Other machines cannot call {}: name this one, as in HOST:{} --listen {}",
                           warning.empty() ? "" : ". ", to_string(known_as), known_as.port, known_as.host);
  return warning.empty() ? std::nullopt : std::optional(warning);
}

}  // namespace mendfs::cli

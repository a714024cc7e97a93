// What the command lines of all programs have in common: --help, --version, --log-level, --log-file, addresses, exit
// codes, and errors of one line that begin with the program's name.
//
//   cli::CommandLine line("metaserver", "Keeps the names of a mendfs filesystem.");
//   cli::add_address(line.app(), "port", options.address, "Port, or host:port, to listen on")->required();
//   if (std::optional<int> exit_code = line.parse(argc, argv)) return *exit_code;
#pragma once

// Leave CLI/Config.hpp and CLI/Formatter.hpp to lib/cli: each file that includes them compiles all of their code.
#include <CLI/App.hpp>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/logger.h"
#include "env/network.h"

namespace mendfs::cli {

constexpr int kExitOk = 0;
constexpr int kExitFailure = 1;
constexpr int kExitUsage = 2;

class CommandLine {
 public:
  CommandLine(std::string program, const std::string& description);

  CLI::App& app() { return app_; }
  /// Options by name, with their values.
  using Options = std::vector<std::pair<std::string, std::vector<std::string>>>;
  /// The file of --config may also be of another kind: `read` gives the options that it stands for, or nothing if it is
  /// not of that kind.
  void accept_config(std::function<Result<std::optional<Options>>(const std::string& text)> read);
  /// Nothing: go on. An exit code: end with it (help or version was printed: 0; the command line is wrong, which was
  /// said on standard error: 2).
  std::optional<int> parse(int argc, const char* const* argv);

  LogLevel log_level() const { return log_level_; }
  /// Empty: standard error.
  const std::string& log_file() const { return log_file_; }
  /// Absolute; empty: not named (WorldOptions::key_file).
  const std::string& key_file() const { return key_file_; }

 private:
  std::string program_;
  CLI::App app_;
  LogLevel log_level_ = LogLevel::Info;
  std::string log_file_;
  std::string key_file_;
};

/// `target` outlives the app.
CLI::Option* add_address(CLI::App& app, const std::string& name, Address& target, const std::string& description);
CLI::Option* add_addresses(CLI::App& app, const std::string& name, std::vector<Address>& targets,
                           const std::string& description);
/// The same in one word: "m0:1111,m1:1111".
CLI::Option* add_address_list(CLI::App& app, const std::string& name, std::vector<Address>& targets,
                              const std::string& description);

/// Says "program: sentence" on standard error; returns the exit code (kExitUsage for InvalidArgument, else
/// kExitFailure).
int report(const std::string& program, const Error& error);

/// --listen: `target` outlives the app, and is for listening_address().
CLI::Option* add_listen(CLI::App& app, std::string& target);
/// Where to listen, if others call the server at `known_as` and `text` was given for --listen: nothing, HOST, PORT or
/// HOST:PORT.
Result<Address> listening_address(const std::string& text, const Address& known_as);

/// --plain: `target` outlives the app (WorldOptions::open_address).
CLI::Option* add_plain(CLI::App& app, std::optional<Address>& target);

/// Whether whoever reaches a server may do everything there.
enum class LetsIn { Everybody, WhoHasTheKey };
/// What to log once a server listens on `bound`, as the kernel has it, and tells others to call it at `known_as`.
std::optional<std::string> listening_warning(const Address& known_as, const Address& bound,
                                             LetsIn lets_in = LetsIn::Everybody);

}  // namespace mendfs::cli

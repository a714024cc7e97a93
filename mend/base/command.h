// What the subcommands of `mend` have in common. Each is a file with one function, which declares the subcommand and
// says what to run when it is chosen; commands.h lists them all:
//
//   void add_server_move(CLI::App& group, Choice& choice) {
//     auto options = std::make_shared<MoveOptions>();
//     CLI::App& app = add_command(group, "move", "Tells ...", choice);
//     app.add_option("slot", options->slot, "...")->required();
//     run_on_choice(app, choice, options, move_server);
//   }
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cli/command_line.h"
#include "env/env.h"
#include "env/task.h"
#include "mend/base/find.h"
#include "mend/base/mounted_path.h"
#include "mend/base/servers.h"

namespace mendfs::mend {

// Exit codes of all subcommands.
constexpr int kExitDone = 0;      // done; of `status`: all is well
constexpr int kExitNotWell = 1;   // a server refused, and said why; of `status`: degraded
constexpr int kExitNoAnswer = 2;  // no metaserver answers, or the command line is wrong

int exit_code_of(const Error& error);

struct Outcome {
  int exit_code = kExitDone;
  std::string output;     // for standard output
  std::string complaint;  // a sentence for standard error
};
Outcome complain(const Error& error);
/// The same, but a refusal names the file or folder that it is about.
Error about(const std::string& path, const Error& error);

/// What the command line asks for.
struct Choice {
  Clues clues;
  std::function<Task<Outcome>(Servers&)> run;
  std::function<Outcome()> run_alone;  // instead: it asks no server
  std::string key_file;                // --key; empty: not given
  bool has_key = false;                // that one, or the host's
  std::string* path = nullptr;         // what add_path() has found; run() gets it as the metaserver knows it
  // For a command that opens a session. They are set before run() is called.
  Env* env = nullptr;
  std::vector<Address> metaservers;
};

/// What the metaserver calls a path in a mount, of all of the filesystem or of a folder. Any other path is taken for
/// one from the root already. Says so if no metaserver leads: the mount would only wait.
Task<Result<std::string>> path_from_root(Servers* servers, std::string path);
/// Finds the path that was named, and runs the command.
Task<Outcome> run_choice(Choice* choice, Servers* servers);

/// The options that say to which metaserver: before a subcommand or behind it.
void add_clues(CLI::App& app, Choice& choice);
/// What a command is about: a file or folder, in a mount or from the root of the filesystem. A mount also says
/// which metaserver to ask. `target` outlives the choice.
CLI::Option* add_path(CLI::App& app, const std::string& name, std::string& target, const std::string& description,
                      Choice& choice);
/// A subcommand that talks to a metaserver, with the options that say to which.
CLI::App& add_command(CLI::App& group, const std::string& name, const std::string& description, Choice& choice);

/// Has `run` called with the options if the command line chooses `app`.
template <class Options>
void run_on_choice(CLI::App& app, Choice& choice, const std::shared_ptr<Options>& options,
                   Task<Outcome> (*run)(Servers*, Options)) {
  app.callback(
      [options, run, &choice] { choice.run = [options, run](Servers& servers) { return run(&servers, *options); }; });
}

/// Adds an option whose value `parse` reads or refuses. `target` outlives the app.
template <class Into, class T>
CLI::Option* add_parsed(CLI::App& app, const std::string& name, Into& target, Result<T> (*parse)(std::string_view),
                        const std::string& description) {
  const auto check = [parse](const std::string& text) {
    const Result<T> parsed = parse(text);
    return parsed.ok() ? std::string() : parsed.error().message;
  };
  const auto take = [&target, parse](const std::string& text) { target = *parse(text); };
  return app.add_option_function<std::string>(name, take, description)->check(CLI::Validator(check, ""));
}

}  // namespace mendfs::mend

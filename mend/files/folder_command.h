// The frame of a command that asks about a path and all below it: it takes the path and --json.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/folder_calls.h"

namespace mendfs::mend {

struct FolderCommand {
  Servers* servers = nullptr;
  Target target;
  bool as_json = false;

  Task<Result<protocol::FolderReply>> ask(protocol::FolderOperation operation) const {
    return ask_folder(servers, target, std::move(operation));
  }
  /// Prints `json`, which is a struct of folder_json.h, or else `lines`.
  template <class View>
  Outcome done(const View& json, std::string lines) const {
    return {kExitDone, as_json ? print(to_json(rpc::to_value(json))) : std::move(lines), ""};
  }
};

/// An option for a time like 90d, in nanoseconds.
CLI::Option* add_hold_time(CLI::App& app, const char* flag, std::int64_t& length, const char* description);

/// Returns the arguments with which `run` will be called, so that the caller can bind options to them. `app` owns them.
template <class Arguments>
Arguments& add_folder_options(CLI::App& app, Task<Outcome> (*run)(FolderCommand, Arguments),
                              const std::string& about_path, Choice& choice) {
  auto command = std::make_shared<FolderCommand>();
  auto arguments = std::make_shared<Arguments>();
  add_target(app, command->target, about_path, choice);
  app.add_flag("--json", command->as_json, "Print JSON");
  app.callback([run, command, arguments, &choice] {
    choice.run = [run, command, arguments](Servers& servers) {
      command->servers = &servers;
      return run(*command, *arguments);
    };
  });
  return *arguments;
}

}  // namespace mendfs::mend

#include "mend/base/command.h"

#include <utility>

#include "answers/events.h"
#include "cli/help.h"
#include "mend/base/answer.h"

namespace mendfs::mend {

int exit_code_of(const Error& error) { return error.code == ErrorCode::Refused ? kExitNotWell : kExitNoAnswer; }

Outcome complain(const Error& error) { return {exit_code_of(error), "", error.message}; }

Error about(const std::string& path, const Error& error) {
  return error.code == ErrorCode::Refused ? Error{error.code, error.reason, path + ": " + error.message} : error;
}

Task<Result<std::string>> path_from_root(Servers* servers, std::string path) {
  const std::string mount = mount_around(path);
  if (!mount.empty()) MENDFS_CO_TRY_VOID(co_await servers->ask("ring.status"));
  const PathInMount found = path_in_mount(path, mount);
  if (found.top == kRootInode) co_return found.path;
  // The folder may have been renamed since it was mounted.
  const std::string top = std::to_string(found.top);
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(rpc::Array(1, top));
  MENDFS_CO_TRY(const auto paths,
                rpc::from_answer<answers::InodePaths>(co_await servers->ask("ns.paths", std::move(parameters))));
  if (!paths.contains(top)) co_return Error(ErrorCode::Refused, "the folder that " + mount + " shows is gone");
  const std::string& folder = paths.at(top);
  co_return found.path == "/" ? folder : folder + found.path;
}

Task<Outcome> run_choice(Choice* choice, Servers* servers) {
  if (choice->path != nullptr) {
    const Result<std::string> path = co_await path_from_root(servers, *choice->path);
    if (!path.ok()) co_return complain(path.error());
    *choice->path = *path;
  }
  co_return co_await choice->run(*servers);
}

void add_clues(CLI::App& app, Choice& choice) {
  CLI::Option* metaserver = cli::add_address_list(app, "--metaserver", choice.clues.metaservers,
                                                  "The metaserver to ask, or several members of the metaserver group");
  metaserver->multi_option_policy(CLI::MultiOptionPolicy::TakeLast)->group(cli::kCommonOptions);
  app.add_option("--at", choice.clues.path, "Use the filesystem of the mount that contains PATH")
      ->type_name("PATH")
      ->group(cli::kCommonOptions)
      ->excludes(metaserver);
}

CLI::Option* add_path(CLI::App& app, const std::string& name, std::string& target, const std::string& description,
                      Choice& choice) {
  return app
      .add_option_function<std::string>(
          name,
          [&target, &choice](const std::string& path) {
            target = path;
            choice.path = &target;
          },
          description)
      ->type_name("PATH");
}

CLI::App& add_command(CLI::App& group, const std::string& name, const std::string& description, Choice& choice) {
  CLI::App& app = *group.add_subcommand(name, description);
  add_clues(app, choice);
  return app;
}

}  // namespace mendfs::mend

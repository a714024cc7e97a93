#include <cstdio>
#include <cstdlib>
#include <utility>

#include "cli/command_line.h"
#include "cli/known_metaservers.h"
#include "env/posix/posix_world.h"
#include "mend/base/commands.h"
#include "mend/host/tokens.h"

namespace {

using namespace mendfs;

int say(const mend::Outcome& outcome) {
  std::fputs(outcome.output.c_str(), stdout);
  if (!outcome.complaint.empty()) std::fprintf(stderr, "mend: %s\n", outcome.complaint.c_str());
  return outcome.exit_code;
}

Task<void> run(mend::Choice* choice, mend::Servers* servers, PosixLoop* loop, mend::Outcome* outcome) {
  *outcome = co_await mend::run_choice(choice, servers);
  loop->stop();
}

}  // namespace

int main(int argc, char** argv) {
  cli::CommandLine line("mend", "Set up, monitor and administer a mendfs filesystem.");
  mend::Choice choice;
  mend::add_commands(line.app(), choice);
  if (std::optional<int> exit_code = line.parse(argc, argv)) return *exit_code;
  mend::hide_tokens({argv + 1, argv + argc});
  choice.key_file = line.key_file();
  if (choice.run_alone) return say(choice.run_alone());
  choice.clues.known = cli::KnownMetaservers::read().addresses;
  if (const char* variable = std::getenv(mend::kVariable)) choice.clues.variable = variable;
  if (choice.path != nullptr && choice.clues.path.empty()) choice.clues.path = mend::mount_around(*choice.path);
  auto found = mend::find_metaservers(choice.clues, mend::metaservers_of_mount);
  if (!found.ok()) return say(mend::complain(found.error()));

  WorldOptions options;
  options.log_level = line.log_level();
  options.log_file = line.log_file();
  options.key_file = line.key_file();
  auto world = PosixWorld::make(options);
  if (!world.ok()) return say(mend::complain(world.error()));
  choice.has_key = (*world)->has_key();
  Env env = (*world)->env();
  choice.env = &env;
  choice.metaservers = found->addresses;
  mend::Servers servers(env.loop, env.network, std::move(*found));
  mend::Outcome outcome;
  Scope scope;
  // On the loop: a command may end without waiting, and only a loop that runs can be stopped.
  env.loop.post([&] { scope.spawn(run(&choice, &servers, &(*world)->loop(), &outcome)); });
  (*world)->loop().run();
  return say(outcome);
}

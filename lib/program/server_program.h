// The life of a server process: a world around it, started, served until a signal or until it cannot go on, stopped.
//
//   return run_server<MetaServer>({.name = "metaserver", .world = ..., .known_as = ...}, server_options);
//
// Server has start(), failed() and stop(), as MetaServer and DataServer do.
#pragma once

#include <string>
#include <utility>

#include "cli/command_line.h"
#include "env/future.h"
#include "env/posix/posix_world.h"
#include "env/posix/system/service_manager.h"
#include "kv/disk_kv.h"

namespace mendfs {

struct ServerProgram {
  std::string name;
  WorldOptions world;
  DiskKvOptions kv;
  Address known_as;  // where others call it
  /// What stop() waits for survives anyway, as it survives a kill: it gets this long.
  Duration stop_max = std::chrono::milliseconds(1500);
};

namespace detail {

template <class Server>
Task<void> serve(Server* server, PosixWorld* world, const ServerProgram* program, int* exit_code) {
  Error error;
  const Result<void> started = co_await server->start();
  if (started.ok()) {
    tell_service_manager();
    const cli::LetsIn lets_in = world->has_key() ? cli::LetsIn::WhoHasTheKey : cli::LetsIn::Everybody;
    if (const auto warning = cli::listening_warning(program->known_as, server->address(), lets_in))
      world->log().warn("{}", *warning);
    error = co_await server->failed();
  } else {
    error = started.error();
  }
  *exit_code = cli::report(program->name, error);
  world->loop().stop();
}

template <class Server>
Task<void> stop(Server* server, PosixLoop* loop) {
  co_await server->stop();
  loop->stop();
}

struct NoWatchdog {
  NoWatchdog(PosixWorld& /*world*/, auto& /*server*/) {}
};

}  // namespace detail

/// The exit code. A Watchdog is made of the world and the server, and lives while the loop runs.
template <class Server, class Watchdog = detail::NoWatchdog, class Options>
int run_server(const ServerProgram& program, const Options& options) {
  WorldOptions world_options = program.world;
  world_options.is_server = true;
  auto world = PosixWorld::make(world_options);
  if (!world.ok()) return cli::report(program.name, world.error());
  PosixLoop& loop = (*world)->loop();
  DiskKvFactory kv(program.world.directory, loop, program.kv);
  Env env = (*world)->env(kv);

  int exit_code = cli::kExitOk;
  Server server(env, options);
  const Watchdog watchdog(**world, server);
  Scope scope;
  bool stopping = false;
  loop.on_terminate([&] {
    if (stopping) return loop.stop();  // the second signal waits for nothing
    stopping = true;
    loop.call_at(loop.now() + program.stop_max, [&loop] { loop.stop(); });
    scope.spawn(detail::stop(&server, &loop));
  });
  loop.post([&] { scope.spawn(detail::serve(&server, world->get(), &program, &exit_code)); });
  loop.run();
  return exit_code;
}

}  // namespace mendfs

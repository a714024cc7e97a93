#include <fmt/core.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <utility>
#include <variant>

#include "cli/command_line.h"
#include "env/posix/posix_world.h"
#include "fuseclient/mount.h"
#include "fuseclient/options.h"
#include "fuseclient/system/background.h"
#include "fuseclient/system/log_place.h"
#include "fuseclient/system/preflight.h"

namespace {

using namespace mendfs;

/// A server that is asked runs at once on the core that the mount offers it meanwhile.
constexpr Duration kLookFor = std::chrono::microseconds(50);

std::string client_name(const std::string& mountpoint) {
  char host[256] = {};
  if (::gethostname(host, sizeof host - 1) != 0) host[0] = '\0';
  return fmt::format("{}:{}:{}", host, ::getpid(), mountpoint);
}

fuse::MountPlan make_plan(const fuse::Options& options, std::string mountpoint, PosixWorld& world) {
  fuse::MountPlan plan;
  plan.options = options.mount;
  plan.client.metaservers = options.metaservers;
  plan.client.dataservers = options.dataservers;
  plan.client.root_uid = ::getuid();
  plan.client.root_gid = ::getgid();
  plan.client.client_name = client_name(mountpoint);
  plan.client.timeout = options.mount.timeout;
  plan.client.sync = options.mount.sync;
  plan.client.dirsync = options.mount.dirsync;
  // The kernel refuses changes itself, until it is told otherwise (mount -o remount,rw).
  plan.client.noatime = options.mount.noatime || options.mount.read_only;
  plan.client.keep_pages = options.mount.auto_cache;
  plan.client.audit = options.mount.audit;
  plan.client.clones = options.mount.clones;
  plan.client.verifiers = world.spare_threads();
  plan.mountpoint = std::move(mountpoint);
  return plan;
}

int run(const fuse::Options& options, std::string mountpoint, fuse::Background background) {
  WorldOptions world_options;
  world_options.log_level = options.log_level;
  world_options.log_file = options.log_file;
  world_options.key_file = options.key_file;
  world_options.look_for = kLookFor;
  world_options.thread_count = options.mount.thread_count;
  auto made = PosixWorld::make(world_options);
  if (!made.ok()) {
    background.failed(made.error().message);
    return cli::kExitFailure;
  }
  PosixWorld& world = **made;
  int exit_code = cli::kExitOk;
  fuse::MountEvents events;
  events.on_ready = [&] { background.ready(options.pid_file); };
  events.on_failed = [&](const std::string& sentence) {
    background.failed(sentence);
    exit_code = cli::kExitFailure;
    world.loop().stop();
  };
  events.on_ended = [&] { world.loop().stop(); };
  fuse::Mount mount(world.env(), world.readiness(), world.threads(), make_plan(options, std::move(mountpoint), world),
                    std::move(events));
  world.loop().on_terminate([&] { mount.end(); });
  mount.start();
  world.loop().run();
  // Threads may still wait in the kernel and use what destructors would take from them.
  std::_Exit(exit_code);
}

}  // namespace

int main(int argc, char** argv) {
  auto parsed = fuse::parse_options(argc, argv);
  if (const int* exit_code = std::get_if<int>(&parsed)) return *exit_code;
  fuse::Options& options = std::get<fuse::Options>(parsed);
  auto mountpoint = fuse::check_before_mount(options.mountpoint, options.mount);
  if (!mountpoint.ok()) return cli::report("fuseclient", mountpoint.error());
  if (options.log_file.empty() && !options.foreground) {
    const Result<std::string> file = fuse::default_log_file(*mountpoint, fuse::this_user());
    if (!file.ok()) return cli::report("fuseclient", file.error());
    if (auto made = fuse::make_folder_of(*file); !made.ok()) return cli::report("fuseclient", made.error());
    options.log_file = *file;
  }
  // Before any thread or loop exists: they would not survive the fork.
  fuse::Background background = options.foreground ? fuse::Background::none() : fuse::Background::fork();
  return run(options, std::move(*mountpoint), std::move(background));
}

#include <fmt/core.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <utility>
#include <variant>

#include "cli/command_line.h"
#include "env/addresses.h"
#include "env/posix/posix_world.h"
#include "env/posix/system/place.h"
#include "fuseclient/keeper/keeper.h"
#include "fuseclient/mount.h"
#include "fuseclient/options.h"
#include "fuseclient/system/background.h"
#include "fuseclient/system/log_place.h"
#include "fuseclient/system/own_descriptors.h"
#include "fuseclient/system/preflight.h"

namespace {

using namespace mendfs;

/// A server that is asked runs at once on the core that the mount offers it meanwhile.
constexpr Duration kLookFor = std::chrono::microseconds(50);

/// With the pid of the keeper, which stays.
std::string client_name(const std::string& mountpoint) {
  return fmt::format("{}:{}:{}", host_name(), ::getppid(), mountpoint);
}

Result<fuse::MountPlan> make_plan(const fuse::WorkerSetup& setup) {
  fuse::MountPlan plan;
  for (const std::string& list : setup.option_lists) MENDFS_TRY_VOID(fuse::add_mount_options(list, plan.options));
  plan.options.subdir = setup.subdir;
  MENDFS_TRY(plan.client.metaservers, parse_addresses(setup.metaservers));
  for (const std::string& dataserver : setup.dataservers) {
    MENDFS_TRY(plan.client.dataservers.emplace_back(), parse_address(dataserver));
  }
  plan.client.root_uid = ::getuid();
  plan.client.root_gid = ::getgid();
  plan.client.client_name = client_name(setup.mountpoint);
  plan.client.client_kind = answers::ClientKind::Mount;
  plan.client.timeout = plan.options.timeout;
  plan.client.sync = plan.options.sync;
  // The kernel refuses changes itself, until it is told otherwise (mount -o remount,rw).
  plan.client.noatime = plan.options.noatime || plan.options.read_only;
  plan.client.keep_pages = plan.options.auto_cache;
  plan.client.audit = plan.options.audit;
  plan.client.clones = plan.options.clones;
  plan.mountpoint = setup.mountpoint;
  plan.is_candidate = setup.is_candidate;
  return plan;
}

/// Returns only if it cannot begin.
Result<void> work_for(const fuse::Link& keeper) {
  MENDFS_TRY(const auto setup, fuse::unpack_setup(keeper.receive().value_or(fuse::LinkMessage()).text));
  MENDFS_TRY(fuse::MountPlan plan, make_plan(setup));
  WorldOptions options;
  options.log_level = setup.log_level;
  options.log_file = setup.log_file;
  options.key_file = setup.key_file;
  options.pid = ::getppid();
  options.look_for = kLookFor;
  options.thread_count = plan.options.thread_count;
  MENDFS_TRY(const std::unique_ptr<PosixWorld> world, PosixWorld::make(options));
  world->loop().on_terminate([&keeper] { keeper.send(fuse::Word::WantsEnd); });
  plan.loop_descriptors = fuse::open_descriptors();
  plan.client.verifiers = world->spare_threads();
  fuse::Mount mount(world->env(), world->readiness(), world->threads(), std::move(plan), keeper);
  mount.start();
  world->loop().run();
  std::abort();  // nobody stops the loop
}

int run_worker() {
  ::prctl(PR_SET_NAME, fuse::kWorkerName);
  const fuse::Link keeper{FileDescriptor(STDIN_FILENO)};
  keeper.send(fuse::Word::Failed, work_for(keeper).error().message);
  return cli::kExitFailure;
}

int run_keeper(const fuse::Options& options, const std::string& mountpoint) {
  fuse::WorkerSetup setup{.mountpoint = mountpoint,
                          .metaservers = to_string(options.metaservers),
                          .dataservers = {},
                          .option_lists = options.option_lists,
                          .subdir = options.mount.subdir,
                          .log_level = options.log_level,
                          .log_file = options.log_file,
                          .key_file = options.key_file};
  for (const Address& dataserver : options.dataservers) setup.dataservers.push_back(to_string(dataserver));
  fuse::Background background = options.foreground ? fuse::Background::none() : fuse::Background::fork();
  const int exit_code =
      fuse::Keeper({std::move(setup), options.mount, options.pid_file, options.foreground}, std::move(background))
          .run();
  std::_Exit(exit_code);  // libfuse never frees the name of the mountpoint, which a sanitizer would report
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 0 && std::string_view(argv[0]) == fuse::kWorkerName) return run_worker();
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
  return run_keeper(options, *mountpoint);
}

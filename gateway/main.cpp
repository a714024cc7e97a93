#include <fmt/core.h>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <utility>
#include <variant>

#include "cli/command_line.h"
#include "env/posix/network/byte_server.h"
#include "env/posix/network/proxied_network.h"
#include "env/posix/network/tls_network.h"
#include "env/posix/posix_world.h"
#include "env/posix/sockets/time_client.h"
#include "env/posix/system/kernel_clock.h"
#include "env/posix/system/place.h"
#include "env/posix/system/posix_threads.h"
#include "env/posix/system/service_manager.h"
#include "gateway/options.h"
#include "gateway/service/gateway.h"

namespace {

using namespace mendfs;

/// For unfinished uploads to be taken back.
constexpr Duration kStopMax = std::chrono::milliseconds(1500);

/// As a mount does: a server that is asked runs at once on the core that is offered meanwhile.
constexpr Duration kLookFor = std::chrono::microseconds(50);

constexpr Duration kTimeServerMax = std::chrono::seconds(5);

/// The gateway faces the internet, so the thread that reads requests gives up CAP_NET_BIND_SERVICE once the ports are
/// open. Other capabilities stay, because an operator may have granted one to read a certificate.
void give_up_low_ports() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::geteuid() == 0 || ::syscall(SYS_capget, &header, sets.data()) != 0) return;
  for (__u32* set : {&sets[0].effective, &sets[0].permitted, &sets[0].inheritable})
    *set &= ~(1U << CAP_NET_BIND_SERVICE);
  (void)::syscall(SYS_capset, &header, sets.data());
}

Task<void> start(gateway::Gateway* gateway, PosixLoop* loop, int* exit_code) {
  const Result<void> started = co_await gateway->start();
  give_up_low_ports();
  if (started) co_return tell_service_manager();
  *exit_code = cli::report("gateway", started.error());
  loop->stop();
}

Task<void> stop(gateway::Gateway* gateway, PosixLoop* loop) {
  co_await gateway->stop(loop->now() + kStopMax);
  loop->stop();
}

}  // namespace

int main(int argc, char** argv) {
  auto parsed = gateway::parse_options(argc, argv);
  if (const int* exit_code = std::get_if<int>(&parsed)) return *exit_code;
  gateway::Options& options = std::get<gateway::Options>(parsed);
  WorldOptions world_options;
  world_options.log_level = options.log_level;
  world_options.log_file = options.log_file;
  world_options.key_file = options.key_file;
  world_options.is_server = true;
  world_options.look_for = kLookFor;
  auto world = PosixWorld::make(world_options);
  if (!world.ok()) return cli::report("gateway", world.error());
  PosixLoop& loop = (*world)->loop();
  Logger& log = (*world)->log();
  options.gateway.client.client_name =
      fmt::format("{}:{}:gateway on {}", host_name(), ::getpid(), to_string(options.gateway.address));
  options.gateway.client.client_kind = answers::ClientKind::Gateway;
  // Their own threads, so that no download waits while a folder is sorted or a password is hashed.
  PosixThreads verifiers(loop, PosixThreads::default_count());
  options.gateway.client.verifiers = &verifiers;
  const gateway::GuardOptions& guard = options.gateway.guard;
  if (!options.is_for_owner && guard.password_hash.empty() &&
      guard.anonymous != gateway::GuardOptions::Anonymous::Never)
    if (const auto warning = cli::listening_warning(options.gateway.address, options.gateway.address))
      log.warn("{}", *warning);

  options.gateway.clock.ask_kernel = &kernel_clock_sync;
  options.gateway.clock.ask_server = [&loop](Address server) {
    return ask_time_server(loop, std::move(server), loop.now() + kTimeServerMax);
  };

  int exit_code = cli::kExitOk;
  // The gateway acts with the key, so it does not act for those who may not read it.
  std::optional<Key> key;
  if ((*world)->has_key() && !options.is_for_everybody) key = *(*world)->key();
  // A key that is in no file is for root and the gateway's user only.
  if (!key && options.is_for_owner && !options.is_for_everybody) key = Key(KeyLines());
  PosixByteNetwork byte_network(loop, log, std::move(key));
  std::unique_ptr<ByteNetwork> tls;
  if (!options.tls_certificate_file.empty() || !options.tls_key_file.empty()) {
    auto made = make_tls_network(loop, log, byte_network, options.tls_certificate_file, options.tls_key_file);
    if (!made.ok()) return cli::report("gateway", made.error());
    tls = std::move(*made);
    options.gateway.tls = tls.get();
  }
  auto proxied = make_proxied_network(byte_network, options.trusted_proxies);
  if (!proxied.ok()) return cli::report("gateway", proxied.error());
  options.gateway.proxied = proxied->get();
  gateway::Gateway gateway((*world)->env(), byte_network, (*world)->threads(), std::move(options.gateway));
  Scope scope;
  bool stopping = false;
  loop.on_terminate([&] {
    if (std::exchange(stopping, true)) return loop.stop();  // the second signal waits for nothing
    scope.spawn(stop(&gateway, &loop));
  });
  loop.post([&] { scope.spawn(start(&gateway, &loop, &exit_code)); });
  loop.run();
  return exit_code;
}

// The gateway: one session with the filesystem, and the ports that serve it. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "env/byte_stream.h"
#include "env/env.h"
#include "env/job.h"
#include "env/threads.h"
#include "gateway/compat/text_protocol.h"
#include "gateway/files/collection.h"
#include "gateway/files/tree.h"
#include "gateway/files/upload.h"
#include "gateway/s3/service/service.h"
#include "gateway/site/access.h"
#include "gateway/site/backend.h"
#include "gateway/site/clock_watch.h"
#include "gateway/site/cluster.h"
#include "gateway/site/history.h"
#include "gateway/site/known_accounts.h"
#include "gateway/site/site.h"
#include "gateway/site/sweeper.h"

namespace mendfs::gateway {

struct GatewayOptions {
  Address address;
  client::Options client;
  User user;  // with whose rights is done what comes without an account
  GuardOptions guard;
  ByteNetwork* tls = nullptr;             // for all ports of HTTP, instead of the plain network; outlives the gateway
  ByteNetwork* proxied = nullptr;         // the same without TLS
  Path folder;                            // of the files that have IDs
  std::vector<std::uint16_t> node_ports;  // the k-th stands for the k-th dataserver
  std::vector<std::uint16_t> text_ports;  // of the master, then one for each dataserver; empty: none
  std::uint16_t s3_port = 0;              // 0: none
  std::string url;                        // under which people reach the main port
  std::string s3_url;
  bool is_s3_url_given = false;  // otherwise s3_url is a guess
  ClockOptions clock;
  bool has_lab = false;  // the dashboard may damage blocks
};

class Gateway {
 public:
  Gateway(Env env, ByteNetwork& byte_network, Threads& threads, GatewayOptions options);
  ~Gateway();

  /// Opens the session and begins to serve. The error says what is missing.
  Task<Result<void>> start();
  /// Ends what is under way, and takes back unfinished uploads until `deadline`.
  Task<void> stop(Time deadline);

 private:
  void add_site(std::uint16_t port, const std::function<void(Routes&)>& fill);
  void add_main_site();
  ByteNetwork& http_network();
  Task<Result<void>> load_accounts();
  Result<void> listen_for_text();
  client::Options core_options();
  client::Hooks core_hooks();
  Answer tell_metrics();

  Env env_;
  ByteNetwork& byte_network_;
  const GatewayOptions options_;
  client::LoadMeter load_;
  client::Filesystem filesystem_;
  Tree tree_;
  Uploads uploads_;
  Collection files_;
  Cluster cluster_;
  KnownAccounts accounts_;
  History history_;
  ClockWatch clock_;
  JobRunner jobs_;
  std::optional<Sweeper> sweeper_;  // while the filesystem may be used
  Backend backend_;
  Guard guard_;
  struct Port {
    std::uint16_t number = 0;
    std::unique_ptr<Site> site;
  };
  std::vector<Port> sites_;  // the main one first
  std::optional<s3::Service> s3_;
  std::unique_ptr<MasterPort> master_;
  ChunkPort chunks_;
  std::vector<std::unique_ptr<Listener>> text_listeners_;  // before what they serve
};

}  // namespace mendfs::gateway

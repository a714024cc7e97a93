// The metaserver: takes calls over XML-RPC, keeps the namespace behind its log, calls the dataservers each second, and
// works off what dead sessions and deleted files leave. Decisions are made in metaserver/namespace and
// the folders of the features; here they are carried out.
//
//   MetaServer server(env, {.address = *parse_address("1111")});
//   if (Result<void> started = co_await server.start(); !started.ok()) ...
//   std::string why = co_await server.failed();     // or a signal: co_await server.stop()
//
// Destroying it is a kill: nothing is written any more. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "answers/referral.h"
#include "base/error.h"
#include "env/env.h"
#include "env/task.h"
#include "metaserver/placement/plan_options.h"
#include "metaserver/sessions/left_open.h"

namespace mendfs::metaserver {

struct MetaServerOptions {
  Address address;  // to listen on; port 0 takes a free one
  /// Where others call it; nothing: where it listens.
  std::optional<Address> known_as = {};
  /// The machine and the directory it runs in (protocol/control/leader.h).
  std::string place = {};
  /// The addresses of a new group, as its configuration file has them; none or one: it is alone.
  std::vector<std::string> founders = {};
  /// An empty directory waits until a group adds it.
  bool joins = false;
  /// Only callers with the key may use surfstore.*.
  bool hides_surfstore = false;
  /// The ID of the filesystem that this host belongs to, if any: an empty directory founds no other one.
  std::string filesystem = {};
  /// Returns what this host knows of its filesystem now. It is asked only while no leader is known.
  std::function<std::optional<answers::Referral>()> refer = [] { return std::nullopt; };
  std::uint64_t log_segment_size = 16u << 20;
  /// Of un-flushed state, or of log: a flush is due. A restart replays what came after the last one, at some 40 us
  /// a change, so this is about 20,000 changes and a second.
  std::size_t checkpoint_bytes = 8u << 20;
  /// A checkpoint is made so often, and so many are kept. Zero: only when somebody asks for one.
  Duration checkpoint_every = {};
  std::size_t checkpoints_kept = 24;
  /// Called before failed() ends because a checkpoint is to be restored: start another one then.
  std::function<void()> on_restore = [] {};
  /// Called when start() has read all metadata, but goes on to wait for dataservers.
  std::function<void()> on_waiting = [] {};
  /// Of a new filesystem. Without `write_min`, a write waits for all copies.
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t copy_count = kCopyCountDefault;
  std::optional<std::uint32_t> write_min = {};
  /// When others take the place of a dataserver.
  PlanOptions plan = {};
  /// Files without a name are kept so long for a client that has lapsed with them open.
  Duration keep_left_open = LeftOpen::kKeptFor;
  /// Whether surfstore.crash is allowed.
  bool has_lab = true;
  /// Whether `mend init` or `mend join` has set up this metaserver. The advice of the health status depends on that.
  bool is_installed = false;
};

class MetaServer {
 public:
  /// The parts of `env` outlive it.
  MetaServer(Env& env, MetaServerOptions options);
  ~MetaServer();
  MetaServer(const MetaServer&) = delete;
  MetaServer& operator=(const MetaServer&) = delete;

  /// Listens (Busy: the port is taken), recovers, and takes its place in its group. If it is alone in it, this ends
  /// when it serves. /health answers 503 until its own work is done, /ready until it serves or follows a leader.
  Task<Result<void>> start();
  Address address() const;
  /// Waits until it cannot go on (the disk failed, the store is damaged): why. Answers nothing but errors from then on.
  Task<Error> failed();
  /// Takes no more calls, and flushes the state if it is quick.
  Task<void> stop();

  /// Whether it leads, and answers mounts.
  bool is_serving() const;
  /// Whether it knows itself as a voter. With a new directory, that is so once it was added and has caught up.
  bool votes() const;
  /// Whether no dataserver takes writes any more of a session that was fenced under this number or a lower one.
  bool fence_enforced(std::uint64_t number) const;
  /// The answer to ring.status, for a caller in this process. An error unless it leads.
  Task<Result<answers::ClusterStatus>> status();

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace mendfs::metaserver

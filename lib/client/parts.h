// The parts of a Filesystem, wired together, and what they do by themselves. Only Filesystem sees this: each part is
// given the others that it needs. Loop thread only.
#pragma once

#include <vector>

#include "client/base/wait_log.h"
#include "client/cache/forgetting.h"
#include "client/cache/kernel_cache.h"
#include "client/cache/meta_cache.h"
#include "client/filesystem.h"
#include "client/ops/appends.h"
#include "client/ops/copier.h"
#include "client/ops/file_io.h"
#include "client/ops/handles.h"
#include "client/ops/locks.h"
#include "client/ops/metaserver_watch.h"
#include "client/ops/names.h"
#include "client/read/holes.h"
#include "client/read/kept_checks.h"
#include "client/read/read_ahead.h"
#include "client/read/reader.h"
#include "client/session/meta_client.h"
#include "client/state/metaserver_finder.h"
#include "client/state/servers.h"
#include "client/write/attribute_setter.h"
#include "client/write/reporter.h"
#include "client/write/sender.h"
#include "client/write/syncer.h"
#include "client/write/write_rollback.h"
#include "client/write/writer.h"
#include "env/background.h"

namespace mendfs::client {

struct Filesystem::Parts {
  Parts(Loop& its_loop, Network& its_network, Random& random, Logger& its_log, Options its_options, Hooks its_hooks);
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;
  ~Parts() { background.cancel_all(); }

  protocol::OpenSessionRequest opening() const;
  /// Call it once the session is open.
  void start(const protocol::OpenSessionRequest::Answer& session);
  /// Delivers what is queued and reports what is unreported. What is still queued at the deadline is dropped.
  Task<void> drain(Time deadline);
  /// Whether nothing is queued or unreported.
  bool is_drained() const;
  /// Begins the reports of all files that have nothing queued.
  void report_delivered();
  /// Puts `note` into the ledger, with the present session.
  void save();
  Task<Result<Opened>> open(InodeNumber inode, OpenFlags flags, Handles::Came came);

  Loop& loop;
  Network& network;
  Logger& log;
  const Options options;
  const Hooks hooks;
  bool is_started = false;
  std::uint64_t recall_count = 0;
  MountNote note;

  // Each part uses only those before it.
  Background background;
  WaitLog waits;
  Forgetting forgetting;
  MetaCache cache;
  KernelCache kernel;
  FirstVersions first_versions;
  MetaClient meta;
  Inodes inodes;
  ReadTimes read_times;
  Servers servers;
  Syncer syncer;
  Sender sender;
  Writer writer;
  Reporter reporter;
  AttributeSetter setter;
  WriteRollback rollback;
  MetaserverWatch watch;
  MetaserverFinder finder;
  Auditor auditor;
  Reader reader;
  KeptChecks kept_checks;
  ReadAhead read_ahead;
  Names names;
  Handles handles;
  LockTable lock_table;
  LockCalls lock_calls;
  LockFlusher lock_flusher;
  LockInvalidator lock_invalidator;
  LockDecider lock_decider;
  LockProtocol lock_protocol;
  Locks locks;
  Holes holes;
  Appends appends;
  FileIo io;
  Cloner cloner;
  Copier copier;

 private:
  MetaCache::Hooks cache_hooks();
  MetaClient::Hooks meta_hooks();
  std::vector<File> open_files() const;
  void follow(const protocol::RingInfo& ring);
  void on_server_return();
  void on_recalls(const std::vector<protocol::Recall>& recalls);
  void on_loss(const File& file, const Error& error);
  Task<void> run_housekeeping();
  Task<void> watch_waits();
};

}  // namespace mendfs::client

// A dataserver over the disk that its command line asks for: its directory or a Redis, with or without a limit. It is
// started, watched and stopped as a DataServer is. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "dataserver/process/redis_store.h"
#include "dataserver/service/data_server.h"
#include "dataserver/service/disk_wait.h"
#include "env/future.h"
#include "env/limited_disk.h"

namespace mendfs::dataserver {

struct ProcessOptions {
  DataServerOptions server;
  std::uint64_t max_size = 0;  // 0: no limit
  std::optional<RedisOptions> redis;
  /// Is told the filesystem's ID and its metaservers, at the start and when they change.
  std::function<void(const std::string&, const std::vector<Address>&)> on_metaservers = {};
};

class DataProcess {
 public:
  /// `env.disk` is the directory. The parts of `env` outlive it.
  DataProcess(Env& env, ProcessOptions options);

  Task<Result<void>> start();
  /// address() and failed() require that start() has succeeded.
  Address address() const { return server_->address(); }
  Task<Error> failed();
  Task<void> stop();
  /// What to tell the metaservers if the disk holds up the loop. Returns nothing until the store is open.
  std::optional<DiskWait> disk_wait();

 private:
  Task<Result<void>> open();
  Task<void> follow_store();
  Task<Result<void>> renew(Generation generation);
  Result<void> limit(Disk& disk);
  Task<void> watch(Task<Error> failure);

  Env& env_;
  ProcessOptions options_;
  std::unique_ptr<RedisStore> redis_;
  std::unique_ptr<LimitedDisk> limited_;
  std::unique_ptr<Env> server_env_;
  std::unique_ptr<DataServer> server_;
  std::pair<Promise<Error>, Future<Error>> failure_;
  bool is_stopping_ = false;
  std::optional<Scope> server_scope_;  // ends before `server_`
  Scope scope_;                        // last: its coroutines use all of the above
};

}  // namespace mendfs::dataserver

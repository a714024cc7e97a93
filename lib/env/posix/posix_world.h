// What a main() builds: the real loop, network, disk, random numbers and log, in the order they need one another; and,
// for who asks, other cores and the readiness of foreign descriptors.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "env/posix/system/posix_loop.h"
#include "env/readiness.h"
#include "env/threads.h"

namespace mendfs {

class Key;
struct KeyLines;
class TlsContext;

struct WorldOptions {
  LogLevel log_level = LogLevel::Info;
  std::string log_file;                  // empty: standard error
  Duration look_for = Duration::zero();  // before sleeping: PosixLoop
  std::string key_file;                  // empty: kKeyFile, if it is there and this user may read it
  bool is_server = false;                // it does not start if kKeyFile is there and it may not
  bool takes_tokens = false;             // it gives the key to who proves a token of this host
  std::optional<Address> open_address;   // Access::open_address
  int thread_count = 0;                  // of threads(); 0: as the cores allow
  std::string directory;         // where `disk` keeps its files, made if missing; empty: the program keeps nothing
  bool may_sync_on_loop = true;  // SyncPace
  int pid = 0;                   // as in the name of its session, which a key rotation compares; 0: its own
};

class PosixWorld {
 public:
  /// Busy when another process uses the directory.
  static Result<std::unique_ptr<PosixWorld>> make(const WorldOptions& options);
  ~PosixWorld();

  PosixLoop& loop() { return *loop_; }
  Logger& log() { return *log_; }
  /// Others have to show the same one.
  bool has_key() const { return tls_ != nullptr; }
  /// As it is now; null if there is none. Its file may be a pipe, which cannot be read again.
  const Key* key() const;
  /// Another network, which proves this key or token to every server. It is destroyed before the world.
  std::unique_ptr<Network> network_with(KeyLines key);
  /// `kv` keeps its stores under the same directory and outlives the Env.
  Env env(KvFactory& kv);
  /// For programs that keep nothing.
  Env env();

  /// Made when first asked for.
  Threads& threads();
  /// The same if their count was given, or if there are cores enough that the loop is a process's limit. Else null.
  Threads* spare_threads();
  Readiness& readiness() { return *readiness_; }

 private:
  PosixWorld() = default;
  void trim_memory_later();

  std::shared_ptr<TlsContext> tls_;
  std::vector<std::shared_ptr<TlsContext>> other_tls_;  // of network_with(): the loop may still hold their sessions
  int thread_count_ = 0;

  // Destroyed from the last to the first: the disk's threads post to the loop until they have ended.
  std::unique_ptr<Logger> log_;
  std::unique_ptr<PosixLoop> loop_;
  std::unique_ptr<Random> random_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<KvFactory> no_kv_;
  std::unique_ptr<Readiness> readiness_;
  std::unique_ptr<Threads> threads_;
};

}  // namespace mendfs

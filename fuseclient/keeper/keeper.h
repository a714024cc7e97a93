// The process that a mount lives and ends with (docs/decisions/0040-keeper-and-worker.md). It holds the device and the
// ledger, and sees to it that one worker serves. It has one thread, no network, and sees no request.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "fuseclient/keeper/crash_guard.h"
#include "fuseclient/keeper/device.h"
#include "fuseclient/keeper/shared_files.h"
#include "fuseclient/keeper/worker_process.h"
#include "fuseclient/system/background.h"

namespace mendfs::fuse {

struct KeeperPlan {
  WorkerSetup setup;
  MountOptions options;
  std::string pid_file;
  bool is_in_foreground = false;
};

class Keeper {
 public:
  Keeper(KeeperPlan plan, Background background) : plan_(std::move(plan)), background_(std::move(background)) {}

  /// Until the mount has ended. Returns the exit code.
  int run();

 private:
  /// From the request until the new worker serves.
  struct Upgrade {
    FileDescriptor asker;
    std::unique_ptr<WorkerProcess> candidate;  // until it is the worker
    std::string version;
  };

  Result<void> prepare();
  void wait_and_act();
  Result<void> start_worker();
  WorkerSetup next_setup();
  void give_turn();
  void hear_signal();
  void hear_worker();
  Result<void> give_device();
  void replace_worker();
  void record_crash(const std::string& how, bool was_killed);
  void end();
  void fail(const std::string& sentence);

  void listen();
  void hear_asker();
  Result<void> start_candidate();
  void hear_candidate();
  void end_upgrade(const Result<void>& outcome);

  void log(LogLevel level, const std::string& line) const;

  KeeperPlan plan_;
  Background background_;
  std::string installed_;  // the path of the program
  Program program_;        // that has served last
  WorkerProcess::Manner manner_;
  FileDescriptor signals_;
  FileDescriptor ledger_;
  SpareKey spare_key_;
  FileDescriptor listener_;
  std::optional<Device> device_;
  std::unique_ptr<WorkerProcess> worker_;  // null between two
  std::optional<LinkMessage> last_word_;   // of that worker
  std::optional<Upgrade> upgrade_;
  WorkerTurn turn_;
  CrashGuard guard_;
  bool is_mounted_ = false;
  bool is_served_ = false;
  bool is_ending_ = false;
  std::optional<int> exit_code_;
};

}  // namespace mendfs::fuse

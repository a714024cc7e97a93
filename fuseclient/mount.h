// The life of a mount: find the servers, mount, serve, and after the unmount bring home what is still queued.
//
// The mount lives for as long as anybody uses it: in another place (a bind mount, a container) or through an open file
// after `umount -l`. The kernel ends the session when the last user has left. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/filesystem.h"
#include "env/env.h"
#include "env/future.h"
#include "env/readiness.h"
#include "env/task.h"
#include "env/threads.h"
#include "fuseclient/metrics_port.h"
#include "fuseclient/requests/invalidator.h"
#include "fuseclient/requests/kernel_calls.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/session.h"
#include "fuseclient/system/mount_options.h"

namespace mendfs::fuse {

struct MountPlan {
  std::string mountpoint;  // absolute
  MountOptions options;
  client::Options client;
};

struct MountEvents {
  std::function<void()> on_ready;                              // the mount answers
  std::function<void(const std::string& sentence)> on_failed;  // before it was ready; nothing is mounted
  std::function<void()> on_ended;                              // after it was ready, and all is brought home or dropped
};

class Mount {
 public:
  Mount(Env env, Readiness& readiness, Threads& threads, MountPlan plan, MountEvents events);
  /// Begins. Once.
  void start() { scope_.spawn(live(this)); }
  /// Somebody wants the program to end: ends the mount for all its users, also those who have files open.
  void end();

 private:
  static Task<void> live(Mount* self);
  client::Options core_options();
  client::Hooks core_hooks();
  Invalidator::Token on_last_use(std::function<void()> work);
  Task<Result<void>> begin_session();
  Task<void> remember_metaservers();
  std::string metrics() const;
  void be_gone();

  Env env_;
  Readiness& readiness_;
  Threads& threads_;
  MountPlan plan_;
  MountEvents events_;
  KernelCalls calls_;
  std::unique_ptr<Session> session_;
  client::Filesystem filesystem_;
  Requests requests_;
  std::unique_ptr<MetricsPort> metrics_port_;
  Signal gone_;
  bool is_gone_ = false;
  Scope scope_;
};

}  // namespace mendfs::fuse

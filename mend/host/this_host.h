// Looks at this host for a plan, and changes it as the plan says. Each call waits for the disk, or for systemd.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "mend/setup/host_plan.h"

namespace mendfs::mend {

/// Others call this host by `address`. If that is empty, its earlier address or its name is used. `disks` are as the
/// command line has them.
Result<HostFacts> look_at_host(const std::string& address, const std::vector<std::string>& disks);
/// Returns the disks that were set up on this host.
Result<std::vector<HostDisk>> read_disks();
/// Returns nothing if the folder has no store that belongs to a filesystem. Its dataserver may run.
Result<std::optional<StoreFacts>> look_at_store(const std::string& folder);

/// Says each thing that is done, and with `is_dry_run` only says it.
class HostWorker {
 public:
  explicit HostWorker(bool is_dry_run) : is_dry_run_(is_dry_run) {}

  /// Makes the plan's folders and files.
  Result<void> prepare(const HostPlan& plan) const;
  /// Has systemd start them, now and at each boot. Without `waits`, it tries until they can start.
  Result<void> start(const std::vector<Service>& services, bool waits = true) const;
  /// Runs a program. If that fails, the error begins with `failure`.
  Result<void> run(std::vector<std::string> command, const char* failure) const;

 private:
  /// Makes all changes to the filesystems of these folders survive a power cut.
  Result<void> sync(const std::set<std::string>& folders) const;

  bool is_dry_run_;
};

/// Writes to standard output at once, because the next step may take a while.
void say_now(const std::string& text);

}  // namespace mendfs::mend

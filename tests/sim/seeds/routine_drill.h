// Routine events on an installed cluster, one at a time and without other faults, so that no excuse applies:
//
//  - A user who is no administrator cannot lower anybody's protection.
//  - A reboot or an upgrade of a host deletes nothing, not even from the trash.
//  - While the health status says that writes go on, writes that fit succeed.
//
// Each function that returns a string returns what went wrong, or an empty string.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "protocol/meta/metaservers.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

class RoutineDrill {
 public:
  /// The users have the IDs from kAdministrator to kAdministrator + kUserCount - 1. Only the first is an administrator.
  static constexpr std::uint32_t kAdministrator = 1000;
  static constexpr std::uint32_t kUserCount = 4;

  explicit RoutineDrill(Cluster& cluster);

  /// Mounts, and creates a shared folder in which each user has a folder with files.
  std::string prepare();
  /// This user owns the shared folder, and tries each way to weaken it.
  std::string meddle(std::uint32_t uid);
  /// This user moves a colleague's files into a folder with a single copy, and tries to restore others there.
  std::string move_files(std::uint32_t uid);
  /// Waits until the cluster has been idle for a while. Then the users delete their files.
  std::string delete_files();
  enum class Restart {
    PowerCut,
    ServersOnly,  // as in an upgrade: the machine stays up, and refuses connections
  };
  /// Restarts these hosts in turn. Each stays offline for `downtime`.
  std::string restart(const std::vector<std::size_t>& hosts, Restart how, Duration downtime);
  /// Notes the free space, and takes the host offline. It stays offline after this time has passed.
  std::string switch_off(std::size_t host, Duration length);
  /// Writes a part of the free space, unless the health status says that writes wait. Requires: switch_off().
  std::string write_what_fits();
  /// Starts all servers, removes the shared folder with its trash, and unmounts.
  std::string clear();

  /// Counts what the drill has checked, by its description.
  const std::map<std::string, std::uint64_t>& checked() const { return checked_; }

 private:
  /// Describes each file and each entry of the trash, by its path.
  using Inventory = std::map<std::string, std::string>;

  std::string finish(const char* what, Task<Result<void>> job);
  Task<Result<void>> run_on_machine(Task<Result<void>> job);
  std::string until_whole();
  void stop(std::size_t host, Restart how);
  Task<Result<void>> make_folders();
  Task<Result<void>> make_owned(std::string path, std::uint32_t mode, std::uint32_t uid);
  Task<Result<void>> try_to_weaken(std::uint32_t uid);
  Task<Result<void>> try_to_weaken_by_moves(std::uint32_t uid);
  Task<Result<std::string>> describe_protection();
  Task<Result<void>> remove_files();
  Task<Result<void>> take_inventory(Inventory* inventory);
  Task<Result<void>> note_free_space();
  Task<Result<bool>> do_writes_go_on();
  Task<Result<void>> write_files();
  Task<Result<void>> remove_folders();

  Cluster& cluster_;
  SimWorld& world_;
  SimProcess& machine_;
  protocol::Metaservers metaservers_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::uint64_t file_size_ = 0;
  std::uint64_t free_before_outage_ = 0;
  std::map<std::string, std::uint64_t> checked_;
};

}  // namespace mendfs::sim

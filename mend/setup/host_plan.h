// What `mend init` and `mend join` do on a host: which files they write, and which services they start. A plan has only
// what is still missing, so a command that is typed again goes on where it stopped, or does nothing. Pure.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "mend/setup/cluster_steps.h"
#include "mend/setup/host_facts.h"

namespace mendfs::mend {

/// Where `join` puts the key that it replaces.
constexpr const char* kUnusedKeyFile = "/etc/mendfs/key.unused";

/// What a host has learned with a token.
struct Invitation {
  KeyLines key;
  ClusterView cluster;
};

struct FileChange {
  std::string path;
  std::string content;
  bool is_secret = false;
};

struct Service {
  std::string unit;
  std::vector<std::string> command;  // that runs it without systemd
};

/// The members are in the order in which the plan is carried out.
struct HostPlan {
  std::vector<std::string> stopped;  // services, which are disabled too
  std::vector<std::string> removed;  // files
  std::vector<std::pair<std::string, std::string>> moved;
  std::vector<std::string> folders;  // are made if missing, and given to kServiceUser
  std::vector<std::string> stores;   // are given to kServiceUser with all their files: a new system has other user IDs
  std::vector<FileChange> files;
  std::vector<Service> servers;
  std::vector<HostDisk> disks;     // all of this host, which the filesystem is to have; none: it is not asked
  std::optional<Service> gateway;  // it needs the filesystem
  std::vector<std::string> notes;  // sentences

  bool changes_nothing() const { return folders.empty() && files.empty() && servers.empty() && !gateway; }
};

/// `fresh` becomes the key if the host has none. `cluster` is the filesystem that the host or its disks belong to
/// already, if any. Errors are refusals, with what to do. Busy: a server that has just ended may be the reason.
Result<HostPlan> plan_init(const HostFacts& host, const KeyLines& fresh, const ClusterView& cluster = {},
                           bool restores = false);
Result<HostPlan> plan_join(const HostFacts& host, const Invitation& invitation);

/// What starts the plan's services where systemd does not, for a shell.
std::vector<std::string> commands_by_hand(const HostFacts& host, const HostPlan& plan);

}  // namespace mendfs::mend

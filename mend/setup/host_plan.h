// What `mend init` and `mend join` do on a host: which files they write, and which services they start. A plan has only
// what is still missing, so a command that is typed again goes on where it stopped, or does nothing. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "cli/known_metaservers.h"
#include "env/posix/sockets/key_lines.h"
#include "mend/setup/host_files.h"

namespace mendfs::mend {

/// Where `join` puts the key that it replaces.
constexpr const char* kUnusedKeyFile = "/etc/mendfs/key.unused";

/// A disk that the command line names.
struct DiskFacts {
  enum class State { Missing, Empty, HasStore, HasFiles };
  std::string folder;  // absolute, and without links
  State state = State::Empty;
  std::string example = {};    // of its files
  std::string closed_by = {};  // a folder above it that the services' user may not enter
  std::uint64_t device = 0;
};

struct HostFacts {
  std::string name;                          // by which others call this host
  std::map<std::string, std::string> files;  // all that a plan may write, if they are there
  std::optional<KeyLines> key;
  cli::KnownMetaservers known;
  std::vector<HostDisk> disks;  // that were set up before
  std::vector<DiskFacts> named;
  std::uint64_t system_device = 0;
  std::string store;  // a directory in which a server keeps something; empty: none was found
  bool has_mounts = false;
  bool has_servers = false;  // that run
  bool has_gateway = false;  // that runs
  std::set<std::uint16_t> busy_ports;
  bool has_systemd = false;  // it runs, and has the package's services
  bool has_user = false;     // kServiceUser
  std::string programs;      // their folder

  /// Returns the file's text, which is empty if the file is missing.
  std::string file(const std::string& path) const;
};

/// What a host has learned with a token.
struct Invitation {
  KeyLines key;
  std::string filesystem;
  std::vector<Address> metaservers;
  std::set<std::string> hosts;  // that have dataservers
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
  std::vector<std::string> folders;  // are made if missing, and given to kServiceUser
  std::vector<FileChange> files;
  std::vector<Service> servers;
  std::vector<HostDisk> disks;     // all of this host, which the filesystem is to have; none: it is not asked
  std::optional<Service> gateway;  // it needs the filesystem
  std::vector<std::string> notes;  // sentences

  bool changes_nothing() const { return folders.empty() && files.empty() && servers.empty() && !gateway; }
};

/// `fresh` becomes the key if the host has none. Errors are refusals, with what to do.
Result<HostPlan> plan_init(const HostFacts& host, const KeyLines& fresh);
Result<HostPlan> plan_join(const HostFacts& host, const Invitation& invitation);

/// What starts the plan's services where systemd does not, for a shell.
std::vector<std::string> commands_by_hand(const HostFacts& host, const HostPlan& plan);

}  // namespace mendfs::mend

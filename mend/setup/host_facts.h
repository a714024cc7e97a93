// What is found on a host, before anything is changed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/known_metaservers.h"
#include "env/posix/sockets/key_lines.h"
#include "mend/setup/host_files.h"

namespace mendfs::mend {

/// What a store has last heard of its filesystem.
struct StoreFacts {
  std::string filesystem;
  std::uint64_t slot = 0;
  std::vector<std::string> dataservers = {};  // by their IDs; empty: that one has left
  std::vector<Address> metaservers = {};
  std::uint64_t epoch = 0;
  std::string renewal_file = {};  // its path: store::renewal_name()
  bool is_renewing = false;       // that file is there
};

/// A disk that the command line names.
struct DiskFacts {
  enum class State { Missing, Empty, HasStore, HasFiles };
  std::string folder;  // absolute, and without links
  State state = State::Empty;
  std::string example = {};    // of its files
  std::string closed_by = {};  // a folder above it that the services' user may not enter
  std::uint64_t device = 0;
  std::optional<StoreFacts> store = {};  // unless it belongs to no filesystem yet
  std::string damage = {};               // why its store cannot be read
};

struct HostFacts {
  std::string name;                          // by which others call this host
  std::map<std::string, std::string> files;  // all that a plan may write, if they are there
  std::optional<KeyLines> key;
  cli::KnownMetaservers known;
  std::vector<HostDisk> disks;  // that were set up before
  std::vector<DiskFacts> named;
  std::set<std::string> with_store;  // the folders of `disks` that have one
  std::uint64_t system_device = 0;
  std::string store;            // a directory in which a server keeps something; empty: none was found
  std::string metastore;        // the metaserver's directory
  std::string metastore_aside;  // a free name beside it; empty: it is a disk of its own
  bool has_metadata = false;    // there
  bool has_mounts = false;
  bool has_servers = false;  // that run
  bool has_gateway = false;  // that runs
  std::set<std::uint16_t> busy_ports;
  bool has_systemd = false;  // it runs, and has the package's services
  bool has_user = false;     // kServiceUser
  std::string programs;      // their folder

  /// Returns the file's text, which is empty if the file is missing.
  std::string file(const std::string& path) const {
    const auto found = files.find(path);
    return found == files.end() ? "" : found->second;
  }
};

}  // namespace mendfs::mend

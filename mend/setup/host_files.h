// The files that set a host up, as text: settings, the list of its disks, and what systemd is told of each. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "cli/host_disks.h"
#include "env/network.h"

namespace mendfs::mend {

using cli::dataserver_unit;
using cli::kDataserverSettings;
using cli::kDisksFile;

constexpr const char* kSettingsFolder = "/etc/mendfs";
constexpr const char* kMetaserverSettings = "/etc/mendfs/metaserver.conf";
constexpr const char* kGatewaySettings = "/etc/mendfs/gateway.conf";
constexpr const char* kUnfinishedFile = "/etc/mendfs/unfinished";
constexpr const char* kStateFolder = "/var/lib/mendfs";
constexpr const char* kLogFolder = "/var/log/mendfs";
/// The services run as this user.
constexpr const char* kServiceUser = "mendfs";
constexpr std::uint16_t kMetaserverPort = 1111;

/// Returns the value of an option in a file of settings, without its quotes.
std::optional<std::string> setting_in(std::string_view file, std::string_view name);
/// Returns the file with `name = value`: in the place of that option, or of its example. Everything else stays.
std::string with_setting(std::string_view file, std::string_view name, std::string_view value);
/// The option becomes a comment.
std::string without_setting(std::string_view file, std::string_view name);

/// A disk of this host.
struct HostDisk {
  Address address;  // of its dataserver
  std::string folder;
  bool operator==(const HostDisk&) const = default;
};
Result<std::vector<HostDisk>> parse_disks(std::string_view file);
std::string disks_text(const std::vector<HostDisk>& disks);

/// What is left to do once the host's servers run, and what cannot be seen any more by then. kUnfinishedFile has it.
struct Unfinished {
  bool restores = false;                    // the metadata, from the dataservers
  std::set<std::string> former_names = {};  // of this host

  static Unfinished parse(std::string_view file);
  /// Empty if nothing is left to do.
  std::string text() const;
};

/// Returns whether it can stand between quotes in all of these files.
bool is_plain_path(std::string_view path);
/// Quotes the text as one word for a shell.
std::string shell_word(std::string_view text);

std::string drop_in_path(const HostDisk& disk);
/// The service needs the disk's mount, and may write there. `programs` is the folder of the programs. Requires: plain
/// paths.
std::string drop_in_text(const HostDisk& disk, const std::string& programs);

}  // namespace mendfs::mend

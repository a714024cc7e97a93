#include "mend/setup/host_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text.h"
#include "cli/command_line.h"
#include "env/addresses.h"

namespace mendfs::mend {
namespace {

constexpr std::uint16_t kFirstDataserverPort = 2222;
constexpr std::uint16_t kGatewayPort = 5000;

template <class... Parts>
Error refusal(fmt::format_string<Parts...> sentence, Parts&&... parts) {
  return {ErrorCode::Refused, fmt::format(sentence, std::forward<Parts>(parts)...)};
}

std::string in_quotes(const std::string& text) { return "\"" + text + "\""; }

bool is_set_up(const HostFacts& host, const std::string& folder) {
  return std::ranges::any_of(host.disks, [&](const HostDisk& disk) { return disk.folder == folder; });
}

Result<void> check_disk(const HostFacts& host, const DiskFacts& disk) {
  const std::string shown = as_one_line(disk.folder);
  if (!is_plain_path(disk.folder))
    return refusal("a service cannot be told of {}: mount the disk at a path without quotes, \\ and $", shown);
  if (disk.state == DiskFacts::State::Missing)
    return refusal("there is no folder {}: make it, and mount the disk there", shown);
  if (is_set_up(host, disk.folder)) return {};
  if (disk.state == DiskFacts::State::HasStore)
    return refusal(
        "{} has the store of another dataserver: name another disk. Keep that store: it may be the only "
        "copy of some files. If this host was installed anew, see \"A host has lost its system disk\" in "
        "runbook.md",
        shown);
  if (disk.state == DiskFacts::State::HasFiles)
    return refusal("{0} has other files, such as {1}: name an empty disk, or an empty folder on it such as {0}/mendfs",
                   shown, as_one_line(disk.example));
  if (!disk.closed_by.empty())
    return refusal("the user {0} cannot reach {1}: mount the disk elsewhere, or type: chmod o+x {2}", kServiceUser,
                   shown, shell_word(disk.closed_by));
  if ((std::string(kStateFolder) + "/").starts_with(disk.folder + "/"))
    return refusal("the metadata is kept in {0}: name a folder within it, such as {0}/disk", kStateFolder);
  return {};
}

Result<void> check_disks(const HostFacts& host) {
  for (const DiskFacts& disk : host.named) {
    for (const DiskFacts& other : host.named)
      if (&other != &disk && (disk.folder + "/").starts_with(other.folder + "/"))
        return refusal("{} is named twice: name each disk once", as_one_line(other.folder));
    MENDFS_TRY_VOID(check_disk(host, disk));
  }
  std::vector<std::string> before;
  bool is_one_missing = false;
  for (const HostDisk& disk : host.disks) {
    before.push_back(shell_word(disk.folder));
    is_one_missing |= std::ranges::count(host.named, disk.folder, &DiskFacts::folder) == 0;
  }
  if (is_one_missing)
    return refusal("this host is a member already, with {}: to add a disk, name it behind these",
                   fmt::join(before, " "));
  return {};
}

std::uint16_t gateway_port(const HostFacts& host) {
  const Result<Address> address = parse_address(setting_in(host.file(kGatewaySettings), "port").value_or(""));
  return address.ok() ? address->port : kGatewayPort;
}

/// An existing `listen` setting stays, if it works for all servers.
Result<void> check_listen(const HostFacts& host, const char* file) {
  const std::optional<std::string> chosen = setting_in(host.file(file), "listen");
  if (!chosen) return {};
  const Result<Address> address = cli::listening_address(*chosen, {host.name, 0});
  if (address.ok() && address->port == 0 && (!is_loopback(address->host) || is_loopback(host.name))) return {};
  return refusal("{} has listen = \"{}\": give an address that other hosts reach, without a port, or take the line out",
                 file, as_one_line(*chosen));
}

/// A host must pass this check before it gets its first disks.
Result<void> check_blank(const HostFacts& host) {
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.' || letter == ':';
  };
  if (host.name.empty() || host.name.starts_with('-') || !std::ranges::all_of(host.name, is_allowed))
    return refusal("others cannot call this host \"{}\": give its name or IP address with --address",
                   as_one_line(host.name));
  if (!host.store.empty())
    return refusal(
        "this host has servers already, which keep their data in {}: add a dataserver to them with mend server add. To "
        "begin anew, move that directory away and keep it: it may be the only copy",
        host.store);
  if (host.has_servers || host.has_gateway)
    return refusal(
        "{} on this host already, and the settings in {} would change: add a dataserver with mend server add, or stop "
        "what runs if nobody needs it",
        host.has_servers ? "servers of mendfs run" : "a gateway of mendfs runs", kSettingsFolder);
  for (const char* file : {kMetaserverSettings, kDataserverSettings}) MENDFS_TRY_VOID(check_listen(host, file));
  if (host.busy_ports.contains(kMetaserverPort))
    return refusal("another program listens on port {}, which the metaserver needs: stop it", kMetaserverPort);
  if (host.busy_ports.contains(gateway_port(host)))
    return refusal("another program listens on port {}: stop it, or give the gateway another port in {}",
                   gateway_port(host), kGatewaySettings);
  return {};
}

class Planner {
 public:
  explicit Planner(const HostFacts& host) : host_(host) {}

  HostPlan plan;

  void write(const std::string& path, std::string content, bool is_secret = false) {
    if (host_.file(path) != content) plan.files.push_back({path, std::move(content), is_secret});
  }

  /// `metaservers` are those of the filesystem, and this host's own.
  Result<void> add_servers(const std::vector<Address>& metaservers, bool joins) {
    MENDFS_TRY_VOID(check_disks(host_));
    if (host_.disks.empty()) {
      MENDFS_TRY_VOID(check_blank(host_));
      plan.folders.emplace_back(kStateFolder);
      write_settings(in_quotes(to_string(metaservers)), joins);
    }
    add_disks();
    add_services();
    return {};
  }

 private:
  void write_settings(const std::string& metaservers, bool joins) {
    const std::string everywhere = in_quotes(host_.name.find(':') == std::string::npos ? "0.0.0.0" : "::");
    const auto listening = [&](const std::string& settings) {
      return setting_in(settings, "listen") ? settings : with_setting(settings, "listen", everywhere);
    };
    std::string text = without_setting(host_.file(kMetaserverSettings), "key");
    text = with_setting(text, "port", in_quotes(to_string(Address{host_.name, kMetaserverPort})));
    text = listening(text);
    if (!setting_in(text, "dir")) text = with_setting(text, "dir", in_quotes(std::string(kStateFolder) + "/metastore"));
    write(kMetaserverSettings, joins ? with_setting(text, "join", "true") : without_setting(text, "join"));

    text = host_.file(kDataserverSettings);
    for (const char* name : {"key", "ports", "metaserver"}) text = without_setting(text, name);
    // Hard disks are rated for some hundred TB of reads in a year.
    if (host_.disks.empty() && !setting_in(text, "scrub-every")) text = with_setting(text, "scrub-every", "14");
    write(kDataserverSettings, with_setting(listening(text), "join", metaservers));

    text = without_setting(without_setting(host_.file(kGatewaySettings), "key"), "dataservers");
    text = with_setting(text, "port", std::to_string(gateway_port(host_)));
    write(kGatewaySettings, with_setting(text, "metaserver", metaservers));
  }

  void add_disks() {
    plan.disks = host_.disks;
    std::uint16_t port = kFirstDataserverPort;
    for (const HostDisk& disk : host_.disks) port = std::max(port, static_cast<std::uint16_t>(disk.address.port + 1));
    std::map<std::uint64_t, std::string> on_device;
    for (const DiskFacts& disk : host_.named) {
      const auto [first, is_alone] = on_device.emplace(disk.device, disk.folder);
      if (is_set_up(host_, disk.folder)) continue;
      while (host_.busy_ports.contains(port) || port == gateway_port(host_)) ++port;
      plan.disks.push_back({{host_.name, port++}, disk.folder});
      plan.folders.push_back(disk.folder);
      if (disk.device == host_.system_device)
        plan.notes.push_back(fmt::format("{} is on the system disk: no other disk is mounted there.", disk.folder));
      else if (!is_alone)
        plan.notes.push_back(fmt::format("{} and {} are on one disk, and fail together.", first->second, disk.folder));
    }
    if (plan.disks != host_.disks) write(kDisksFile, disks_text(plan.disks));
    if (!host_.has_systemd) return;
    // An existing drop-in stays, since it may have been edited.
    for (const HostDisk& disk : plan.disks)
      if (!is_set_up(host_, disk.folder) || !host_.files.contains(drop_in_path(disk)))
        write(drop_in_path(disk), drop_in_text(disk, host_.programs));
  }

  void add_services() {
    const std::string& programs = host_.programs;
    if (!host_.busy_ports.contains(kMetaserverPort))
      plan.servers.push_back({"mendfs-metaserver", {programs + "/metaserver", "--config", kMetaserverSettings}});
    for (const HostDisk& disk : plan.disks)
      if (!host_.busy_ports.contains(disk.address.port))
        plan.servers.push_back({dataserver_unit(disk.address.port),
                                {programs + "/dataserver", "--config", kDataserverSettings, "--dir", disk.folder,
                                 to_string(disk.address)}});
    if (!host_.busy_ports.contains(gateway_port(host_)))
      plan.gateway = Service{"mendfs-gateway", {programs + "/gateway", "--config", kGatewaySettings}};
  }

  const HostFacts& host_;
};

/// Returns what uses the host's key, or nothing if no use is known.
std::string use_of_key(const HostFacts& host) {
  if (!host.disks.empty() || !host.known.addresses.empty()) return "this host has joined another filesystem with it";
  if (!host.store.empty()) return "a server keeps its data in " + host.store;
  if (host.has_servers) return "servers of mendfs run on this host";
  if (host.has_gateway) return "a gateway of mendfs runs on this host";
  return host.has_mounts ? "this host has a mount of mendfs" : "";
}

Result<void> add_key(Planner& planner, const HostFacts& host, const Invitation& invitation) {
  // A host that has more than the token gives is ahead of the one that made the token.
  if (host.key && host.key->find(invitation.key.last().name) != nullptr) return {};
  const auto is_given = [&](const SharedSecret& secret) { return invitation.key.find(secret.name) != nullptr; };
  const bool is_foreign =
      host.key && host.known.filesystem.empty() && std::ranges::none_of(host.key->secrets, is_given);
  if (is_foreign) {
    if (const std::string use = use_of_key(host); !use.empty())
      return refusal(
          "{} is another key, and in use: {}. If it is an earlier key of the same filesystem, move it away and type "
          "this again; nothing needs to stop. Otherwise end that use first",
          kKeyFile, use);
    planner.write(kUnusedKeyFile, host.file(kKeyFile), true);
  }
  planner.write(kKeyFile, invitation.key.text(), true);
  return {};
}

}  // namespace

std::string HostFacts::file(const std::string& path) const {
  const auto found = files.find(path);
  return found == files.end() ? "" : found->second;
}

Result<HostPlan> plan_init(const HostFacts& host, const KeyLines& fresh) {
  const bool has_joined =
      host.disks.empty() ? !host.known.addresses.empty() : setting_in(host.file(kMetaserverSettings), "join") == "true";
  if (has_joined)
    return refusal(
        "this host is a member of a filesystem already, which {} names. To add disks to it: mend join TOKEN DISK...",
        cli::kMetaserversFile);
  if (host.named.size() < 2 && host.disks.empty())
    return refusal("name two disks at least, as each block is kept twice: mend init /disk/a /disk/b");
  // A new key would not be the one that this host's servers use.
  if (!host.key && !host.disks.empty())
    return refusal("{} is missing: fetch it from another host, with mend join TOKEN", kKeyFile);
  Planner planner(host);
  if (!host.key) planner.write(kKeyFile, fresh.text(), true);
  const cli::KnownMetaservers known{"", {{host.name, kMetaserverPort}}};
  MENDFS_TRY_VOID(planner.add_servers(known.addresses, false));
  // Another filesystem's key must not be taken over: tokens would hand it out, and the first rotation would delete it.
  if (const std::string use = use_of_key(host); host.key && host.disks.empty() && !use.empty())
    return refusal("{} may be the key of another filesystem: {}. End that first, and move the key away", kKeyFile, use);
  if (host.known.addresses.empty()) planner.write(cli::kMetaserversFile, known.text());
  return std::move(planner.plan);
}

Result<HostPlan> plan_join(const HostFacts& host, const Invitation& invitation) {
  if (!host.known.filesystem.empty() && host.known.filesystem != invitation.filesystem)
    return refusal(
        "this host is a member of another filesystem already. To leave that one, take the host out with mend host "
        "remove if it has disks, and move {} away",
        kSettingsFolder);
  // The planner refuses such a disk, and says how it comes back.
  const bool has_store = std::ranges::count(host.named, DiskFacts::State::HasStore, &DiskFacts::state) > 0;
  if (!host.named.empty() && host.disks.empty() && !has_store && invitation.hosts.contains(host.name))
    return refusal(
        "a host called {0} is a member already. If this machine takes its place, type on another host first: mend host "
        "remove {0}. If it is another one, give its name with --address",
        as_one_line(host.name));
  Planner planner(host);
  MENDFS_TRY_VOID(add_key(planner, host, invitation));
  cli::KnownMetaservers known{invitation.filesystem, host.known.addresses};
  known.add(invitation.metaservers);
  if (!host.named.empty()) {
    known.add({{host.name, kMetaserverPort}});
    MENDFS_TRY_VOID(planner.add_servers(known.addresses, true));
  }
  // A host with disks can ask its own metaserver for the others, so new ones alone are no reason to change it.
  const bool needs_addresses = host.disks.empty() && known.addresses != host.known.addresses;
  if (host.known.filesystem.empty() || needs_addresses || !planner.plan.files.empty())
    planner.write(cli::kMetaserversFile, known.text());
  return std::move(planner.plan);
}

std::vector<std::string> commands_by_hand(const HostFacts& host, const HostPlan& plan) {
  const auto start = [&](const Service& service) {
    std::string line = "setsid -f";
    if (host.has_user) line += fmt::format(" setpriv --reuid={0} --regid={0} --init-groups", kServiceUser);
    for (const std::string& word : service.command) line += " " + shell_word(word);
    return fmt::format("{} >> {}/{}.log 2>&1", line, kLogFolder, service.unit);
  };
  std::vector<std::string> lines{fmt::format("mkdir -p {}", kLogFolder)};
  for (const Service& server : plan.servers) lines.push_back(start(server));
  lines.push_back(shell_word(host.programs + "/mend") + " host add");
  if (plan.gateway) lines.push_back(start(*plan.gateway));
  return lines;
}

}  // namespace mendfs::mend

#include "mend/setup/host_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text.h"
#include "cli/command_line.h"
#include "env/addresses.h"
#include "mend/setup/disk_plan.h"

namespace mendfs::mend {
namespace {

constexpr std::uint16_t kGatewayPort = 5000;
constexpr const char* kMetaserverService = "mendfs-metaserver";

std::string in_quotes(const std::string& text) { return "\"" + text + "\""; }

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
Result<void> check_blank(const HostFacts& host, bool is_back) {
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.' || letter == ':';
  };
  if (host.name.empty() || host.name.starts_with('-') || !std::ranges::all_of(host.name, is_allowed))
    return refusal("others cannot call this host \"{}\": give its name or IP address with --address",
                   as_one_line(host.name));
  if (!host.store.empty() && !is_back)
    return refusal(
        "this host has servers already, which keep their data in {}: name the disks that they had, and mount these "
        "first. To "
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

enum class Purpose { Init, Restore, Join };

class Planner {
 public:
  Planner(const HostFacts& host, const ClusterView& cluster) : host_(host), cluster_(cluster) {}

  HostPlan plan;

  void write(const std::string& path, std::string content, bool is_secret = false) {
    if (host_.file(path) != content) plan.files.push_back({path, std::move(content), is_secret});
  }

  /// `metaservers` are those of the filesystem, and this host's own.
  Result<void> add_servers(const std::vector<Address>& metaservers, Purpose purpose) {
    const BlankDisk blank = cluster_.is_served() || purpose == Purpose::Init ? BlankDisk::IsNew : BlankDisk::TakesPlace;
    MENDFS_TRY(DiskPlan disks, plan_disks(host_, cluster_, blank, gateway_port(host_)));
    plan.notes = disks.notes;
    if (host_.disks.empty()) {
      MENDFS_TRY_VOID(check_blank(host_, has_served(host_, cluster_)));
      MENDFS_TRY_VOID(take_metastore(disks.former_names));
      write_settings(in_quotes(to_string(metaservers)), purpose == Purpose::Join);
    } else if (purpose == Purpose::Join && has_outdated_metastore()) {
      MENDFS_TRY_VOID(renew_metastore());
    }
    if (host_.disks.empty() || !host_.busy_ports.contains(kMetaserverPort)) give_state();
    Unfinished work = Unfinished::parse(host_.file(kUnfinishedFile));
    work.restores = purpose == Purpose::Restore && !cluster_.is_served();
    work.former_names.merge(disks.replaced_names);
    write(kUnfinishedFile, work.text());
    add_disks(disks);
    add_services();
    return {};
  }

 private:
  /// Beside a leader, a directory from before is not needed. It may be of a former group, or a backup that has
  /// forgotten its votes. A blank one votes only when it has all names. Without a leader it may be the only one.
  Result<void> take_metastore(const std::set<std::string>& former_names) {
    if (host_.store != host_.metastore || host_.store.empty()) return {};
    if (cluster_.is_served() && host_.has_metadata) {
      if (host_.metastore_aside.empty())
        return refusal("{} has metadata from before, and the leader has newer: move its files away, and keep them",
                       host_.metastore);
      plan.moved.emplace_back(host_.metastore, host_.metastore_aside);
      plan.folders.push_back(host_.metastore);
      plan.notes.push_back(fmt::format("Keep {} until mend status says that all is well.", host_.metastore_aside));
      return {};
    }
    for (const ClusterView::Metaserver& member : cluster_.members)
      if (host_.has_metadata && cluster_.members.size() > 1 && former_names.contains(member.address.host))
        return refusal("the other metaservers know the one in {0} as {1}: add --address {1}", host_.metastore,
                       as_one_line(member.address.host));
    return {};
  }

  /// A metaserver that does not run cannot tell its group. If it is no member, nothing needs its directory.
  bool has_outdated_metastore() const {
    if (!cluster_.is_served() || !host_.has_metadata || cluster_.has_member_on(host_.name)) return false;
    return !host_.busy_ports.contains(kMetaserverPort) ||
           std::ranges::contains(cluster_.outdated, host_.name, &Address::host);
  }

  Result<void> renew_metastore() {
    if (host_.busy_ports.contains(kMetaserverPort) && (!host_.has_systemd || host_.metastore_aside.empty()))
      return refusal("{} is from before a restore or a recovery: stop the metaserver of this host, and type this again",
                     host_.metastore);
    if (host_.has_systemd) plan.stopped.emplace_back(kMetaserverService);
    write(kMetaserverSettings, with_setting(host_.file(kMetaserverSettings), "join", "true"));
    return take_metastore({});
  }

  void give_state() {
    plan.folders.emplace_back(kStateFolder);
    if (host_.store.empty()) return;
    if (!host_.has_servers) plan.stores.emplace_back(kStateFolder);
    if (host_.store == host_.metastore) plan.stores.push_back(host_.metastore);
  }

  void write_settings(const std::string& metaservers, bool joins) {
    const std::string everywhere = in_quotes(host_.name.contains(':') ? "::" : "0.0.0.0");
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

  void add_disks(const DiskPlan& disks) {
    plan.disks = disks.disks;
    const auto is_new = [&](const HostDisk& disk) { return !std::ranges::contains(host_.disks, disk); };
    for (std::size_t i = 0; i < plan.disks.size(); ++i) {
      const DiskFacts& disk = host_.named[i];
      const bool is_exchanged = disk.state == DiskFacts::State::Empty && disk.device != host_.system_device;
      if (is_new(plan.disks[i]) || ((is_exchanged || disk.store) && !is_running(plan.disks[i])))
        (disk.state == DiskFacts::State::HasStore ? plan.stores : plan.folders).push_back(disk.folder);
    }
    for (const std::string& path : disks.renewals) plan.files.push_back({path, ""});
    std::ranges::sort(plan.disks, {}, [](const HostDisk& disk) { return disk.address.port; });
    if (!std::ranges::is_permutation(plan.disks, host_.disks)) write(kDisksFile, disks_text(plan.disks));
    if (!host_.has_systemd) return;
    for (const HostDisk& disk : disks.retired) {
      plan.stopped.push_back(dataserver_unit(disk.address.port));
      plan.removed.push_back(drop_in_path(disk));
    }
    // An existing drop-in stays, since it may have been edited.
    for (const HostDisk& disk : plan.disks)
      if (is_new(disk) || !host_.files.contains(drop_in_path(disk)))
        plan.files.push_back({drop_in_path(disk), drop_in_text(disk, host_.programs)});
  }

  void add_services() {
    const std::string& programs = host_.programs;
    if (!host_.busy_ports.contains(kMetaserverPort) || std::ranges::contains(plan.stopped, kMetaserverService))
      plan.servers.push_back({kMetaserverService, {programs + "/metaserver", "--config", kMetaserverSettings}});
    for (const HostDisk& disk : plan.disks)
      if (!is_running(disk))
        plan.servers.push_back({dataserver_unit(disk.address.port),
                                {programs + "/dataserver", "--config", kDataserverSettings, "--dir", disk.folder,
                                 to_string(disk.address)}});
    if (!host_.busy_ports.contains(gateway_port(host_)))
      plan.gateway = Service{"mendfs-gateway", {programs + "/gateway", "--config", kGatewaySettings}};
  }

  /// A service that the plan stops does not count.
  bool is_running(const HostDisk& disk) const {
    return host_.busy_ports.contains(disk.address.port) && std::ranges::contains(host_.disks, disk);
  }

  const HostFacts& host_;
  const ClusterView& cluster_;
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
    // A purge leaves stores and mounts, but not their key.
    const bool is_back = host.disks.empty() && has_served(host, invitation.cluster);
    if (const std::string use = use_of_key(host); !use.empty() && !is_back)
      return refusal(
          "{} is another key, and in use: {}. If it is an earlier key of the same filesystem, move it away and type "
          "this again; nothing needs to stop. Otherwise end that use first",
          kKeyFile, use);
    planner.write(kUnusedKeyFile, host.file(kKeyFile), true);
  }
  planner.write(kKeyFile, invitation.key.text(), true);
  return {};
}

/// Stores never get a new filesystem, and metadata that is there is never replaced.
Result<void> check_metadata(const HostFacts& host, const ClusterView& cluster, bool restores) {
  std::vector<std::string> folders;
  for (const DiskFacts& disk : host.named) folders.push_back(shell_word(disk.folder));
  if (restores && cluster.filesystem.empty())
    return refusal(
        "none of these disks has a store to restore from: mount the disks that this host had, and name them");
  if (cluster.is_served()) return {};
  if (restores || host.disks.empty())
    MENDFS_TRY_VOID(check_no_other_metaserver(cluster, fmt::format("{}", fmt::join(folders, " "))));
  if (restores && host.has_metadata)
    return refusal(
        "{} still has the metadata: leave --restore out. If it is damaged, stop the metaserver, move that "
        "directory away, and keep it",
        host.metastore);
  if (!restores && !host.has_metadata && (host.disks.empty() || cluster.members.size() == 1))
    return refusal(
        "these disks have the files of a filesystem, and this host lacks their metadata. Its metaservers were at {0}. "
        "If one still has its directory, begin on that host, and type here: mend join TOKEN {1}. If none has: mend "
        "init --restore {1}",
        as_one_line(to_string(cluster.metaservers())), fmt::join(folders, " "));
  return {};
}

}  // namespace

Result<HostPlan> plan_init(const HostFacts& host, const KeyLines& fresh, const ClusterView& cluster, bool restores) {
  const bool has_joined =
      host.disks.empty() ? !host.known.addresses.empty() : setting_in(host.file(kMetaserverSettings), "join") == "true";
  if (has_joined && !restores)
    return refusal(
        "this host is a member of a filesystem already, which {} names. To add disks to it: mend join TOKEN DISK...",
        cli::kMetaserversFile);
  MENDFS_TRY_VOID(check_metadata(host, cluster, restores));
  const bool is_first = host.disks.empty() && cluster.filesystem.empty();
  if (host.named.size() < 2 && is_first)
    return refusal("name two disks at least, as each block is kept twice: mend init /disk/a /disk/b");
  if (host.named.empty()) return refusal("name all disks of this host, as {} lists them", kDisksFile);
  // A new key would not be the one that this host's servers use.
  if (!host.key && !host.disks.empty())
    return refusal("{} is missing: fetch it from another host, with mend join TOKEN", kKeyFile);
  Planner planner(host, cluster);
  if (!host.key) planner.write(kKeyFile, fresh.text(), true);
  cli::KnownMetaservers known{cluster.filesystem, {{host.name, kMetaserverPort}}};
  known.add(cluster.metaservers());
  known.add(host.known.addresses);
  MENDFS_TRY_VOID(planner.add_servers(known.addresses, restores ? Purpose::Restore : Purpose::Init));
  // Another filesystem's key must not be taken over: tokens would hand it out, and the first rotation would delete it.
  if (const std::string use = use_of_key(host); host.key && is_first && !use.empty())
    return refusal("{} may be the key of another filesystem: {}. End that first, and move the key away", kKeyFile, use);
  if (host.known.addresses.empty() || host.disks.empty()) planner.write(cli::kMetaserversFile, known.text());
  return std::move(planner.plan);
}

Result<HostPlan> plan_join(const HostFacts& host, const Invitation& invitation) {
  const ClusterView& cluster = invitation.cluster;
  if (!host.known.filesystem.empty() && host.known.filesystem != cluster.filesystem)
    return refusal(
        "this host is a member of another filesystem already. To leave that one, take the host out with mend host "
        "remove if it has disks, and move {} away",
        kSettingsFolder);
  if (!cluster.is_served() && !host.named.empty() && !has_served(host, cluster))
    return Error{ErrorCode::Unavailable, cluster.why_not_served};
  // The old group would come back beside the new one.
  if (host.has_metadata && !cluster.restoring_host.empty())
    return refusal(
        "{0} restores the metadata, but this host still has it, in {1}. To keep that, end the restore on {0}: delete "
        "the file "
        "rescue in its metaserver's directory, and restart that metaserver. Then {2}. To restore all the same, stop "
        "the "
        "metaserver here, and move its directory away",
        as_one_line(cluster.restoring_host), host.metastore,
        host.disks.empty() ? "type this again" : "let that host join with a token from here");
  Planner planner(host, cluster);
  MENDFS_TRY_VOID(add_key(planner, host, invitation));
  cli::KnownMetaservers known{cluster.filesystem, host.known.addresses};
  known.add(cluster.metaservers());
  if (!host.named.empty()) {
    known.add({{host.name, kMetaserverPort}});
    MENDFS_TRY_VOID(planner.add_servers(known.addresses, Purpose::Join));
  }
  // A host with disks hears of the others from its dataservers, so new ones alone are no reason to change it.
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

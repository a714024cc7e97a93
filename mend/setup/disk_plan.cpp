#include "mend/setup/disk_plan.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>

#include "base/text.h"
#include "env/addresses.h"

namespace mendfs::mend {
namespace {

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
  if (!disk.damage.empty())
    return refusal(
        "the store on {} cannot be read ({}): leave it out. Keep that store: it may be the only copy of some files",
        shown, disk.damage);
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
  return {};
}

Result<void> check_stores(const HostFacts& host, const ClusterView& cluster) {
  std::map<std::uint64_t, std::string> folders;
  for (const DiskFacts& disk : host.named) {
    if (!disk.store) continue;
    if (disk.store->filesystem != cluster.filesystem)
      return refusal(
          "{} has a store of another filesystem ({}), whose metaservers were at {}: leave it out. Keep that store: it "
          "may "
          "be the only copy of some files",
          disk.folder, disk.store->filesystem, as_one_line(to_string(disk.store->metaservers)));
    if (const auto [first, is_alone] = folders.emplace(disk.store->slot, disk.folder); !is_alone)
      return refusal(
          "{} and {} both have a store of dataserver {}: name the one that was in use last, and keep the other. If "
          "files cannot be read then, name the other one instead",
          first->second, disk.folder, disk.store->slot);
  }
  return {};
}

/// What answers must not get a twin.
Result<void> check_silent(const HostFacts& host, const ClusterView& cluster) {
  for (const ClusterView::Dataserver& server : cluster.dataservers) {
    if (!server.answers) continue;
    if (host.disks.empty() && server.address.host == host.name)
      return Error{
          ErrorCode::Busy,
          fmt::format("a host called {} is a member already, and runs. If this machine takes its place, switch "
                      "that one off first. If it is another one, give its name with --address",
                      as_one_line(host.name))};
    for (const DiskFacts& disk : host.named)
      if (disk.store && disk.store->slot == server.slot &&
          !std::ranges::contains(host.disks, HostDisk{server.address, disk.folder}))
        return Error{
            ErrorCode::Busy,
            fmt::format("{} has a store of dataserver {}, which runs at {} with another one: leave it out, and "
                        "keep it until mend status says that all is well. If files cannot be read, stop that "
                        "dataserver, and name this disk in place of its present one{}",
                        disk.folder, server.slot, to_string(server.address),
                        is_set_up(host, disk.folder)
                            ? ". If that is this host under a former name, only type: mend host add"
                            : "")};
  }
  return {};
}

class DiskPlanner {
 public:
  DiskPlanner(const HostFacts& host, const ClusterView& cluster) : host_(host), cluster_(cluster) {
    for (const DiskFacts& disk : host.named) plan.disks.push_back({Address(), disk.folder});
  }

  DiskPlan plan;

  /// Asks `choose` for the address of each disk that has none yet.
  template <class Choose>
  void place(Choose choose) {
    for (std::size_t i = 0; i < plan.disks.size(); ++i)
      if (plan.disks[i].address == Address()) plan.disks[i].address = choose(host_.named[i]).value_or(Address());
  }

  std::optional<Address> address_of_store(const DiskFacts& disk) {
    if (!disk.store) return std::nullopt;
    const ClusterView::Dataserver* server = cluster_.find(disk.store->slot);
    if (server == nullptr && cluster_.is_served() && !disk.store->is_renewing)
      plan.renewals.push_back(disk.store->renewal_file);
    if (server == nullptr) return std::nullopt;
    if (server->address.host == host_.name) return server->address;
    if (host_.disks.empty()) plan.former_names.insert(server->address.host);
    return std::nullopt;
  }

  std::optional<Address> address_as_before(const DiskFacts& disk) const {
    const auto before = std::ranges::find(host_.disks, disk.folder, &HostDisk::folder);
    if (before == host_.disks.end() || is_given(before->address)) return std::nullopt;
    if (disk.store && cluster_.find(before->address) != nullptr) return std::nullopt;
    return before->address;
  }

  /// A new disk in the place of a dead one is that dataserver.
  std::optional<Address> address_of_member(const DiskFacts& disk) const {
    const std::optional<Address> before = address_as_before(disk);
    return before && cluster_.find(*before) != nullptr ? before : std::nullopt;
  }

  /// An empty folder on the system disk may be a disk that is not mounted.
  std::optional<Address> address_of_missing(const DiskFacts& disk) {
    const bool allows_unmounted = setting_in(host_.file(kDataserverSettings), "allow-unmounted") == "true";
    if (disk.store || !disk.damage.empty() || (disk.device == host_.system_device && !allows_unmounted))
      return std::nullopt;
    for (const ClusterView::Dataserver& server : cluster_.dataservers) {
      const auto before = std::ranges::find(host_.disks, server.address, &HostDisk::address);
      const bool is_here = before != host_.disks.end() && host_.with_store.contains(before->folder);
      if (server.address.host != host_.name || !is_missing(server) || is_here) continue;
      plan.notes.push_back(fmt::format("{} takes the place of dataserver {}, and is rebuilt from the other copies.",
                                       disk.folder, server.slot));
      return server.address;
    }
    return std::nullopt;
  }

  std::optional<Address> new_address(std::uint16_t kept_port) const {
    Address address{host_.name, cli::kFirstDataserverPort};
    for (const HostDisk& disk : host_.disks)
      address.port = std::max(address.port, static_cast<std::uint16_t>(disk.address.port + 1));
    while (host_.busy_ports.contains(address.port) || address.port == kept_port || is_given(address) ||
           cluster_.find(address) != nullptr)
      ++address.port;
    return address;
  }

  Result<void> retire() {
    for (const HostDisk& disk : host_.disks) {
      if (std::ranges::contains(plan.disks, disk)) continue;
      const bool runs = host_.busy_ports.contains(disk.address.port);
      const bool is_member = cluster_.filesystem.empty() || cluster_.find(disk.address) != nullptr;
      const bool is_elsewhere =
          is_given(disk.address) || std::ranges::count(plan.disks, disk.folder, &HostDisk::folder) > 0;
      if (is_member && !is_elsewhere && (runs || host_.with_store.contains(disk.folder)))
        return refusal(
            "this host is a member already, with {}: name that disk too. To retire it, type first: mend server drain "
            "{} "
            "--wait. If it is broken, unmount it instead",
            shell_word(disk.folder), to_string(disk.address));
      if (runs && !host_.has_systemd && is_elsewhere)
        return refusal("the disks have changed their places: stop the dataserver {} first", to_string(disk.address));
      if (!is_elsewhere)
        plan.notes.push_back(
            fmt::format("{} is no disk of this host any more. {}", disk.folder,
                        runs && !host_.has_systemd ? "Stop its dataserver." : "Its files stay as they are."));
      plan.retired.push_back(disk);
    }
    return {};
  }

  void find_replaced_names() {
    plan.replaced_names = plan.former_names;
    for (const ClusterView::Dataserver& server : cluster_.dataservers)
      if (server.answers || is_missing(server)) plan.replaced_names.erase(server.address.host);
  }

  Result<void> check_ports() const {
    for (const HostDisk& disk : plan.disks)
      if (host_.busy_ports.contains(disk.address.port) &&
          !std::ranges::contains(host_.disks, disk.address, &HostDisk::address))
        return refusal("another program listens on port {}, which the dataserver of {} had: stop it", disk.address.port,
                       disk.folder);
    return {};
  }

  void add_notes(BlankDisk blank) {
    std::map<std::uint64_t, std::string> on_device;
    for (const DiskFacts& disk : host_.named) {
      const auto [first, is_alone] = on_device.emplace(disk.device, disk.folder);
      if (is_set_up(host_, disk.folder)) continue;
      if (disk.store && cluster_.find(disk.store->slot) != nullptr)
        plan.notes.push_back(fmt::format("{} is dataserver {} again, with its data.", disk.folder, disk.store->slot));
      if (disk.device == host_.system_device)
        plan.notes.push_back(fmt::format("{} is on the system disk: no other disk is mounted there.", disk.folder));
      else if (!is_alone)
        plan.notes.push_back(fmt::format("{} and {} are on one disk, and fail together.", first->second, disk.folder));
    }
    for (const ClusterView::Dataserver& server : cluster_.dataservers) {
      const bool was_here = server.address.host == host_.name || plan.former_names.contains(server.address.host);
      if (!was_here || !is_missing(server) || server.is_leaving) continue;
      const std::string advice =
          blank == BlankDisk::IsNew
              ? fmt::format("type: mend server drain {}", server.slot)
              : fmt::format("name a blank disk for it, on a host called {}.", server.address.host);
      plan.notes.push_back(fmt::format(
          "Dataserver {} ({}) is on none of these disks. If you have its disk, mount it, and type this again with it. "
          "If it is lost, {}",
          server.slot, to_string(server.address), advice));
    }
  }

 private:
  bool is_given(const Address& address) const { return std::ranges::contains(plan.disks, address, &HostDisk::address); }

  bool is_missing(const ClusterView::Dataserver& server) const {
    const auto has_it = [&](const DiskFacts& disk) { return disk.store && disk.store->slot == server.slot; };
    return !server.answers && !is_given(server.address) && std::ranges::none_of(host_.named, has_it);
  }

  const HostFacts& host_;
  const ClusterView& cluster_;
};

}  // namespace

Result<DiskPlan> plan_disks(const HostFacts& host, const ClusterView& cluster, BlankDisk blank,
                            std::uint16_t kept_port) {
  MENDFS_TRY_VOID(check_disks(host));
  MENDFS_TRY_VOID(check_stores(host, cluster));
  MENDFS_TRY_VOID(check_silent(host, cluster));
  DiskPlanner planner(host, cluster);
  planner.place([&](const DiskFacts& disk) { return planner.address_of_store(disk); });
  planner.place([&](const DiskFacts& disk) { return planner.address_of_member(disk); });
  if (blank == BlankDisk::TakesPlace)
    planner.place([&](const DiskFacts& disk) { return planner.address_of_missing(disk); });
  planner.place([&](const DiskFacts& disk) { return planner.address_as_before(disk); });
  planner.place([&](const DiskFacts&) { return planner.new_address(kept_port); });
  MENDFS_TRY_VOID(planner.retire());
  MENDFS_TRY_VOID(planner.check_ports());
  planner.find_replaced_names();
  planner.add_notes(blank);
  return std::move(planner.plan);
}

ClusterView cluster_of_stores(const HostFacts& host) {
  const auto age = [](const StoreFacts& store) {
    return std::tuple(store.epoch, store.dataservers.size(), std::ranges::count(store.dataservers, ""));
  };
  const StoreFacts* newest = nullptr;
  for (const DiskFacts& disk : host.named) {
    if (!disk.store || (!host.known.filesystem.empty() && disk.store->filesystem != host.known.filesystem)) continue;
    if (newest == nullptr || (disk.store->filesystem == newest->filesystem && age(*disk.store) > age(*newest)))
      newest = &*disk.store;
  }
  return newest == nullptr ? ClusterView() : ClusterView::as_known_to(*newest);
}

bool has_served(const HostFacts& host, const ClusterView& cluster) {
  const auto is_of_it = [&](const DiskFacts& disk) {
    return disk.store && disk.store->filesystem == cluster.filesystem;
  };
  return std::ranges::any_of(host.named, is_of_it) ||
         (!host.named.empty() && std::ranges::contains(cluster.hosts(), host.name));
}

}  // namespace mendfs::mend

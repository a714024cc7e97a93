#include "mend/setup/cluster_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "env/addresses.h"

namespace mendfs::mend {
namespace {

using StepKind = Step::Kind;

/// A new filesystem has this setting. Another setting is somebody's choice.
constexpr std::uint64_t kFirstCopies = 2;

Step step_for(StepKind kind, const char* words, const Address& address) {
  return {.kind = kind, .words = fmt::format(fmt::runtime(words), to_string(address)), .addresses = {address}};
}

Step wait_for_vote(const Address& address) {
  return step_for(StepKind::Wait, "wait until the metaserver {} has all metadata", address);
}

void add_member(std::vector<Step>& steps, const Address& address) {
  steps.push_back(step_for(StepKind::AddMetaserver, "add the metaserver {}", address));
  steps.push_back(wait_for_vote(address));
}

void wait_for_votes(std::vector<Step>& steps, const std::vector<ClusterView::Metaserver>& members) {
  for (const ClusterView::Metaserver& member : members)
    if (member.answers && !member.votes) steps.push_back(wait_for_vote(member.address));
}

Step set_trash() { return {StepKind::SetTrash, fmt::format("keep deleted files for {} hours", kProtectedTrashHours)}; }

/// The trash is set last, because it shows that all of this was done.
void set_up_root(std::vector<Step>& steps, const ClusterView& view) {
  if (view.has_trash) return;
  if (!view.has_stripes)
    steps.push_back({StepKind::SetStripes,
                     fmt::format("store files in stripes of {} MiB and blocks of {} KiB; a read checks one copy",
                                 kFirstStripeSize >> 20, kFirstBlockSize >> 10)});
  steps.push_back(set_trash());
}

/// The copies are set last, because they show that all of this was done.
void protect_root(std::vector<Step>& steps, const ClusterView& view) {
  if (view.copies != kFirstCopies || view.write_min != kFirstCopies) return;
  if (!view.has_trash) steps.push_back(set_trash());
  steps.push_back({StepKind::SetCopies,
                   fmt::format("keep {} copies, and write while {} can be made; files are migrated in the background",
                               kProtectedCopies, kProtectedWriteMin)});
}

/// Returns the steps that may take long, which come last.
std::vector<Step> add_dataservers(std::vector<Step>& steps, const ClusterView& view, const ComingHost& host) {
  std::vector<Step> later;
  for (const auto& [address, store] : host.disks) {
    const ClusterView::Dataserver* server = store ? view.find(store->slot) : view.find(address);
    if (server == nullptr && !store)
      steps.push_back(step_for(StepKind::AddDataserver, "add the dataserver {}", address));
    if (server == nullptr && store && store->is_renewing)
      later.push_back(step_for(
          StepKind::Wait,
          "wait until {}, which had left, has handed over its old blocks: its log says what it waits for", address));
    // One that answers elsewhere moves too: a former name may still lead here. The leader refuses to move a twin.
    if (server == nullptr || (server->answers && server->address == address)) continue;
    if (server->address == address)
      steps.push_back(step_for(StepKind::Expect, "wait until the leader reaches the dataserver {}", address));
    else
      steps.push_back({StepKind::MoveDataserver,
                       fmt::format("move dataserver {} to {}", server->slot, to_string(address)),
                       {address},
                       {server->slot}});
  }
  return later;
}

/// A directory that was lost comes back as a new member, which the leader adds by itself if the address is the same.
void take_metaserver_back(std::vector<Step>& steps, const ClusterView& view, const ComingHost& host) {
  const Address own{host.disks.at(0).address.host, kMetaserverPort};
  const auto self = std::ranges::find(view.members, own, &ClusterView::Metaserver::address);
  if (self != view.members.end() && !self->answers)
    steps.push_back(step_for(StepKind::Expect, "wait until the leader reaches the metaserver {}", own));
  wait_for_votes(steps, view.members);
  const auto former = std::ranges::find_if(view.members, [&](const ClusterView::Metaserver& member) {
    return !member.answers && host.former_names.contains(member.address.host);
  });
  if (former == view.members.end()) return;
  if (self == view.members.end()) add_member(steps, own);
  steps.push_back(step_for(StepKind::RemoveMetaserver, "remove the metaserver {}", former->address));
}

void grow_group(std::vector<Step>& steps, const ClusterView& view, const ComingHost& host) {
  if (view.members.size() >= kGroupSize || view.members.size() + view.spares.size() < kGroupSize) return;
  ClusterView after = view;
  after.dataservers.push_back({.address = host.disks.at(0).address, .host = ""});
  if (after.hosts().size() >= kProtectedCopies) protect_root(steps, view);
  for (std::size_t i = 0; view.members.size() + i < kGroupSize; ++i) add_member(steps, view.spares[i]);
}

Result<void> move_metaserver(std::vector<Step>& steps, const ClusterView& view, const LeavingHost& host) {
  std::vector<ClusterView::Metaserver> staying = view.members;
  std::erase_if(staying, [&](const auto& member) { return host.has(member.address); });
  if (staying.size() == view.members.size()) return {};
  wait_for_votes(steps, staying);
  const auto spare = std::ranges::find_if(view.spares, [&](const Address& one) { return !host.has(one); });
  if (staying.size() % 2 == 0 && spare != view.spares.end()) {
    add_member(steps, *spare);
    staying.push_back({.address = *spare});
  }
  const auto answering = static_cast<std::size_t>(std::ranges::count_if(staying, &ClusterView::Metaserver::answers));
  if (staying.empty())
    return Error{ErrorCode::Refused, fmt::format("{} has the only metaserver: let another host join first", host.name)};
  if (2 * answering <= staying.size())
    return Error{ErrorCode::Refused,
                 fmt::format("too few metaservers would answer without {}: start the others first (mend meta status)",
                             host.name)};
  const Address& heir = std::ranges::find_if(staying, &ClusterView::Metaserver::answers)->address;
  for (const ClusterView::Metaserver& member : view.members) {
    if (!host.has(member.address)) continue;
    if (member.leads) steps.push_back(step_for(StepKind::Transfer, "let the metaserver {} lead", heir));
    steps.push_back(step_for(StepKind::RemoveMetaserver, "remove the metaserver {}", member.address));
  }
  return {};
}

/// Each host as an address has it, and what its servers call it. A dataserver's word counts before a metaserver's: it
/// tells machines of one name apart.
std::multimap<std::string, std::string> names_by_address(const ClusterView& view) {
  std::multimap<std::string, std::string> names;
  const auto add = [&](const auto& server) {
    names.emplace(server.address.host, server.host.empty() ? server.address.host : server.host);
  };
  for (const ClusterView::Dataserver& server : view.dataservers) add(server);
  for (const ClusterView::Metaserver& member : view.members)
    if (!names.contains(member.address.host)) add(member);
  return names;
}

/// The addresses may name one machine in several ways.
std::size_t count_machines(const ClusterView& view) {
  std::set<std::string> names;
  for (const ClusterView::Dataserver& server : view.dataservers)
    if (!server.is_leaving) names.insert(server.host.empty() ? server.address.host : server.host);
  return std::min(names.size(), view.hosts().size());
}

/// Returns the host that has more than half of the dataservers, or nothing.
std::string host_with_most(const ClusterView& view) {
  std::multiset<std::string> hosts;
  for (const ClusterView::Dataserver& server : view.dataservers)
    if (!server.is_leaving) hosts.insert(server.address.host);
  for (const std::string& host : hosts)
    if (2 * hosts.count(host) > hosts.size()) return host;
  return "";
}

/// For a cluster whose only gap is work that finishes by itself.
std::string describe_pending_copies(const ClusterView& view) {
  if (!view.lacks_copies && !view.is_migrating) return "Any one host may be switched off.\n";
  std::string lines = "Not protected yet:\n";
  if (view.lacks_copies)
    lines += "  Some copies are still being rebuilt or moved. Wait until mend status says \"All is well\".\n";
  if (view.is_migrating)
    lines += "  Older files are still being migrated. Wait until mend set / no longer says \"still migrating\".\n";
  return lines + "Until then, keep all hosts running.\n";
}

/// Returns nothing if the metaservers that have the metadata can elect a leader by themselves.
std::string advice_for_metaservers(const ClusterView& view, const std::string& disks) {
  const auto survivor = std::ranges::find_if(view.members, &ClusterView::Metaserver::answers);
  const auto count = static_cast<std::size_t>(std::ranges::count_if(view.members, &ClusterView::Metaserver::answers));
  if (!view.restoring_host.empty() || 2 * count > view.members.size()) return "";
  if (count == 0)
    return fmt::format(
        "mend status says why. If no metaserver has its directory, and no restore is under way: mend init --restore "
        "{}\n",
        disks);
  const std::string recover = "mend meta recover " + to_string(survivor->address);
  if (needs_recovery(view))
    return fmt::format(
        "Too many metaservers have lost their directories to elect a leader. Unless you can put these back, type: {}\n",
        recover);
  return fmt::format(
      "No answer from {}. Start each metaserver that still has its directory. If most directories are lost for good, "
      "type: {}\n",
      to_string(view.unasked), recover);
}

}  // namespace

ClusterView ClusterView::as_known_to(const StoreFacts& store) {
  ClusterView view;
  view.filesystem = store.filesystem;
  view.why_not_served = "no metaserver leads";
  for (std::size_t slot = 0; slot < store.dataservers.size(); ++slot)
    if (const Result<Address> address = parse_address(store.dataservers[slot]); address.ok())
      view.dataservers.push_back({.slot = slot, .address = *address, .host = address->host, .answers = false});
  for (const Address& address : store.metaservers) view.members.push_back({.address = address, .answers = false});
  return view;
}

const ClusterView::Dataserver* ClusterView::find(std::uint64_t slot) const {
  const auto found = std::ranges::find(dataservers, slot, &Dataserver::slot);
  return found == dataservers.end() ? nullptr : &*found;
}

const ClusterView::Dataserver* ClusterView::find(const Address& address) const {
  const auto found = std::ranges::find(dataservers, address, &Dataserver::address);
  return found == dataservers.end() ? nullptr : &*found;
}

std::vector<Address> ClusterView::silent_servers() const {
  std::vector<Address> silent;
  for (const Metaserver& member : members)
    if (!member.answers) silent.push_back(member.address);
  for (const Dataserver& server : dataservers)
    if (!server.answers && !server.is_leaving) silent.push_back(server.address);
  return silent;
}

std::vector<std::string> ClusterView::hosts() const {
  std::set<std::string> names;
  for (const Dataserver& server : dataservers)
    if (!server.is_leaving) names.insert(server.address.host);
  return {names.begin(), names.end()};
}

std::vector<Address> ClusterView::metaservers() const {
  std::vector<Address> all;
  all.reserve(members.size() + spares.size());
  for (const Metaserver& member : members) all.push_back(member.address);
  all.insert(all.end(), spares.begin(), spares.end());
  return all;
}

bool ClusterView::has_member_on(const std::string& host) const {
  return std::ranges::any_of(members, [&](const Metaserver& member) {
    const auto is_beside = [&](const Dataserver& server) {
      return server.address.host == host && !server.host.empty() &&
             (server.host == member.host || server.host == member.address.host);
    };
    return member.address.host == host || std::ranges::any_of(dataservers, is_beside);
  });
}

bool hangs_on_silent_spare(const StepPlanner& plan, const ClusterView& view) {
  const auto next_step = [&](const ClusterView& cluster) {
    const Result<std::vector<Step>> steps = plan(cluster);
    return steps.ok() && !steps->empty() ? steps->front().words : "";
  };
  ClusterView hoped = view;
  hoped.spares.insert(hoped.spares.end(), view.silent_spares.begin(), view.silent_spares.end());
  return !view.silent_spares.empty() && next_step(hoped) != next_step(view);
}

Result<void> check_no_other_metaserver(const ClusterView& view, const std::string& disks) {
  const auto member = std::ranges::find_if(view.members, &ClusterView::Metaserver::answers);
  const std::string& host = member == view.members.end() ? view.restoring_host : member->address.host;
  if (host.empty()) return {};
  return Error{ErrorCode::Refused,
               fmt::format("these disks belong to a filesystem whose metaserver on {} runs: type mend token there, and "
                           "here: mend join TOKEN {}",
                           as_one_line(host), disks)};
}

std::vector<Step> steps_to_add(const ClusterView& view, const ComingHost& host, bool is_new) {
  std::vector<Step> steps;
  if (view.filesystem.empty()) {
    std::vector<Address> all;
    for (const ComingHost::Disk& disk : host.disks) all.push_back(disk.address);
    steps.push_back({StepKind::Create, "make the filesystem of the dataservers " + to_string(all), all});
    set_up_root(steps, view);
    return steps;
  }
  if (is_new) set_up_root(steps, view);
  const std::vector<Step> later = add_dataservers(steps, view, host);
  take_metaserver_back(steps, view, host);
  if (view.are_members_changing) steps.push_back({StepKind::Wait, "wait until the metaservers know who votes"});
  grow_group(steps, view, host);
  steps.insert(steps.end(), later.begin(), later.end());
  return steps;
}

Result<LeavingHost> find_host(const ClusterView& view, const std::string& name) {
  const std::multimap<std::string, std::string> names = names_by_address(view);
  LeavingHost host{name, {}};
  std::set<std::string> aliases;
  for (const auto& [address, called] : names) {
    if (address != name && called != name) continue;
    host.in_addresses.insert(address);
    aliases.insert(address);
    aliases.insert(called);
  }
  if (aliases.empty())
    return Error{ErrorCode::Refused, fmt::format("no host of this filesystem is called {}: name one of {}",
                                                 as_one_line(name), fmt::join(view.hosts(), ", "))};
  // These are not taken along unasked: they may be virtual machines that were given one --host.
  for (const auto& [address, called] : names)
    if (!host.in_addresses.contains(address) && (aliases.contains(called) || aliases.contains(address)))
      return Error{ErrorCode::Refused,
                   fmt::format("the host of {} also has servers at {}: to remove all of them, call it {}",
                               as_one_line(name), address, as_one_line(aliases.contains(called) ? called : address))};
  return host;
}

Result<std::vector<Step>> steps_to_remove(const ClusterView& view, const LeavingHost& host) {
  std::vector<std::uint64_t> to_drain;
  bool has_dataservers = false;
  for (const ClusterView::Dataserver& server : view.dataservers) {
    if (!host.has(server.address)) continue;
    has_dataservers = true;
    if (!server.is_leaving) to_drain.push_back(server.slot);
  }
  // The drain comes first: the metaserver may refuse it, and then nothing has changed.
  std::vector<Step> steps;
  if (!to_drain.empty())
    steps.push_back(
        {StepKind::Drain, fmt::format("drain the dataservers {}", fmt::join(to_drain, ", ")), {}, to_drain});
  MENDFS_TRY_VOID(move_metaserver(steps, view, host));
  if (has_dataservers)
    steps.push_back({StepKind::Wait, "wait until the others have its blocks: mend status says how far that is"});
  return steps;
}

bool are_copies_missing(const answers::ClusterStatus& status) {
  std::map<std::uint32_t, std::string> host_of;
  std::set<std::string> hosts;
  for (const answers::Dataserver& server : status.slots) {
    if (server.is_rebuilding() || (!server.is_down() && !server.leaving && !server.writable)) return true;
    host_of[server.slot] = server.host;
    if (!server.leaving) hosts.insert(server.host);
  }
  return std::ranges::any_of(status.placement_groups(), [&](const answers::PlacementGroup& group) {
    std::set<std::string> spanned;
    for (const std::uint32_t slot : group.complete) spanned.insert(host_of[slot]);
    return group.complete.size() < group.copies || spanned.size() < std::min<std::size_t>(group.copies, hosts.size());
  });
}

bool needs_recovery(const ClusterView& view) {
  const auto count = static_cast<std::size_t>(std::ranges::count_if(view.members, &ClusterView::Metaserver::answers));
  const auto may_vote = [&](const ClusterView::Metaserver& member) {
    return member.answers || std::ranges::contains(view.unasked, member.address);
  };
  return count > 0 && view.restoring_host.empty() &&
         2 * static_cast<std::size_t>(std::ranges::count_if(view.members, may_vote)) <= view.members.size();
}

std::string describe_wait(const ClusterView& view, const std::string& disks) {
  std::set<std::string> hosts;
  for (const ClusterView::Dataserver& server : view.dataservers)
    if (!server.answers) hosts.insert(server.address.host);
  std::string advice;
  if (!hosts.empty())
    advice = fmt::format(
        "Dataservers of {} do not answer. Type there, with a blank disk for each that is lost: mend join TOKEN "
        "DISK...\n",
        fmt::join(hosts, ", "));
  // A host that is offline may still have the metadata, so a restore is not suggested until all hosts are back.
  if (hosts.empty() || std::ranges::any_of(view.members, &ClusterView::Metaserver::answers))
    advice += advice_for_metaservers(view, disks);
  return fmt::format(
      "The servers of this host run, but no metaserver serves yet.\n{}When one serves, type here: mend host add\n",
      advice.empty() ? "mend status says why.\n" : advice);
}

std::string describe_protection(const ClusterView& view) {
  const std::size_t host_count = count_machines(view);
  std::vector<std::string> gaps;
  const std::vector<Address> silent = view.silent_servers();
  if (!silent.empty()) gaps.push_back(fmt::format("No answer from {}. Switch no other host off.", to_string(silent)));
  if (host_count == 1)
    gaps.emplace_back("All copies are on one host. They survive the loss of a disk, but not of the host.");
  if (view.members.size() == 1)
    gaps.push_back(fmt::format("The only metaserver is on {}, and nothing works while that host is offline.",
                               view.members[0].address.host));
  if (view.members.size() == 2) gaps.emplace_back("There are two metaservers, and nothing works while one is offline.");
  const auto learner = std::ranges::find(view.members, false, &ClusterView::Metaserver::votes);
  if (learner != view.members.end())
    gaps.push_back(fmt::format("The metaserver {} does not vote yet.", to_string(learner->address)));
  if (view.write_min >= view.copies || view.write_min >= host_count)
    gaps.emplace_back(host_count == 1 ? "Writes wait while a disk is down." : "Writes wait while a host is offline.");
  if (const std::string host = host_with_most(view); gaps.empty() && !host.empty())
    return fmt::format(
        "Not protected yet:\n  {} has more than half of the dataservers, and no metaserver can take over while it is "
        "offline.\nAdd disks to the other hosts.\n",
        host);
  if (gaps.empty()) return describe_pending_copies(view);
  if (!view.has_trash) gaps.emplace_back("Deleted files are gone at once.");
  std::string advice = fmt::format("Type: mend set --copies {} --write-min {} /", kProtectedCopies, kProtectedWriteMin);
  if (learner != view.members.end()) advice = "Start it, and see: mend meta status";
  if (view.members.size() < kGroupSize)
    advice =
        "Three hosts must run a metaserver. On one that does not, type: mend join TOKEN DISK...\n"
        "If you start mendfs-metaserver there by hand, type instead: mend host add";
  if (view.members.size() < kGroupSize && !view.outdated.empty())
    advice =
        fmt::format("The metadata on {} is from before a restore or a recovery. Type there: mend join TOKEN DISK...",
                    view.outdated[0].host);
  if (host_count < kGroupSize)
    advice = fmt::format("That ends when {} joined.", host_count == 1 ? "two more hosts have" : "a third host has");
  if (!silent.empty()) {
    const std::string& host = silent[0].host;
    const auto runs_there = [&](const auto& server) { return server.answers && server.address.host == host; };
    advice = std::ranges::any_of(view.dataservers, runs_there) || std::ranges::any_of(view.members, runs_there)
                 ? "See: mend status"
                 : fmt::format("Start {0}. If it is gone for good, type: mend host remove {0}", host);
  }
  return fmt::format("Not protected yet:\n  {}\n{}\n", fmt::join(gaps, "\n  "), advice);
}

}  // namespace mendfs::mend

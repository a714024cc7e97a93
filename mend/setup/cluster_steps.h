// The steps by which a host's servers come to belong to the filesystem, or leave it. They follow from how the cluster
// is now. So whoever carries them out looks again after each, and can be interrupted at any time. Pure.
//
// Each host with disks runs a metaserver. One that is no member of the group is a spare: it waits until the third host
// joins, or until a member's host is removed.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "base/error.h"
#include "env/network.h"
#include "mend/setup/host_facts.h"

namespace mendfs::mend {

/// The root folder gets this setting once the filesystem has three hosts.
constexpr std::uint32_t kProtectedCopies = 3;
constexpr std::uint32_t kProtectedWriteMin = 2;
/// Every new filesystem keeps deleted files this long.
constexpr std::uint32_t kProtectedTrashHours = 24;
/// Every new filesystem is set for hard disks.
constexpr std::uint32_t kFirstBlockSize = 4U << 10;
constexpr std::uint32_t kFirstStripeSize = 4U << 20;
constexpr bool kFirstAudit = false;
/// Two metaservers are worse than one, because both must run.
constexpr std::size_t kGroupSize = 3;

struct ClusterView {
  struct Dataserver {
    std::uint64_t slot = 0;
    Address address;
    std::string host;  // as `mend status` calls it
    bool is_leaving = false;
    bool answers = true;
  };
  struct Metaserver {
    Address address;
    bool votes = true;
    bool answers = true;
    bool leads = false;
    std::string host = {};  // its host name; empty: it has not told
  };
  std::string filesystem;  // its ID; empty: it is not made yet
  std::vector<Dataserver> dataservers;
  std::vector<Metaserver> members;
  bool are_members_changing = false;   // no majority has `members` as they are here
  std::vector<Address> spares;         // that answer
  std::vector<Address> silent_spares;  // do not, although a dataserver of their host does
  std::vector<Address> outdated;       // no spares: their directories are from before a restore or a recovery
  bool lacks_copies = false;           // as are_copies_missing() says
  /// Empty if a leader has told all this. Otherwise only the servers are known, as a store has last heard of them.
  std::string why_not_served;
  std::string restoring_host;    // another one, whose metaserver restores from the dataservers
  std::vector<Address> unasked;  // members that have not said whether they have their directories
  // These describe the root folder.
  std::uint64_t copies = 0;
  std::uint64_t write_min = 0;
  bool has_stripes = false;  // or blocks that somebody has chosen
  bool has_trash = false;
  bool is_migrating = false;

  /// In this view no server answers.
  static ClusterView as_known_to(const StoreFacts& store);

  bool is_served() const { return why_not_served.empty(); }
  /// Both return null if the filesystem has no such dataserver.
  const Dataserver* find(std::uint64_t slot) const;
  const Dataserver* find(const Address& address) const;
  /// Returns the members, and the dataservers that stay, which do not answer.
  std::vector<Address> silent_servers() const;
  /// Returns the hosts of the dataservers that stay, as their addresses name them.
  std::vector<std::string> hosts() const;
  /// Returns the members first, and then the spares.
  std::vector<Address> metaservers() const;
  /// `host` is one of hosts(). The member's address may name it in another way.
  bool has_member_on(const std::string& host) const;
};

struct Step {
  enum class Kind {
    Create,
    AddDataserver,
    MoveDataserver,
    SetStripes,
    SetTrash,
    SetCopies,
    AddMetaserver,
    Drain,
    Transfer,
    RemoveMetaserver,
    Expect,  // the leader does it within moments
    Wait
  };
  Kind kind = Kind::Wait;
  std::string words;  // for people: "add the dataserver h2:2222"
  std::vector<Address> addresses = {};
  std::vector<std::uint64_t> slots = {};
};

using StepPlanner = std::function<Result<std::vector<Step>>(const ClusterView&)>;
/// Returns whether the next step would be another one if the silent spares answered.
bool hangs_on_silent_spare(const StepPlanner& plan, const ClusterView& view);

/// Refuses if a metaserver on another host may have the metadata, or restores it. `disks` are for the advice.
Result<void> check_no_other_metaserver(const ClusterView& view, const std::string& disks);

/// A host whose servers run.
struct ComingHost {
  struct Disk {
    Address address;
    std::optional<StoreFacts> store = {};
  };
  std::vector<Disk> disks;  // one at least
  std::set<std::string> former_names = {};
};
/// `is_new` says that this host makes the filesystem, and has not finished that.
std::vector<Step> steps_to_add(const ClusterView& view, const ComingHost& host, bool is_new = false);

/// A machine, which the addresses of its servers may name in several ways.
struct LeavingHost {
  std::string name;
  std::set<std::string> in_addresses;

  bool has(const Address& server) const { return in_addresses.contains(server.host); }
};
/// `name` is the host as an address has it, or as `mend status` calls it. Fails with Refused if there is no such host,
/// or if the name stands for only some of its servers.
Result<LeavingHost> find_host(const ClusterView& view, const std::string& name);
/// Returns no step once the host has left. Refuses if the metaservers could not go on without it.
Result<std::vector<Step>> steps_to_remove(const ClusterView& view, const LeavingHost& host);

/// Returns true while a dataserver is rebuilding or starting, or a placement group lacks a complete copy on one of the
/// hosts that it should span. Extra copies that were made on other hosts during an outage do not count.
bool are_copies_missing(const answers::ClusterStatus& status);

/// For a view that is not served, in which a metaserver answers if it may have the metadata. Returns true if so many
/// metaservers have blank directories that the others can never elect a leader.
bool needs_recovery(const ClusterView& view);
/// Says what such a cluster waits for, and what to type on a host with these `disks`.
std::string describe_wait(const ClusterView& view, const std::string& disks);

/// Lines that say what is not protected yet, and what to do; or that any one host may be switched off.
std::string describe_protection(const ClusterView& view);

}  // namespace mendfs::mend

// Which dataserver each disk of a host is. A store says that itself, wherever it is mounted. Pure.
#pragma once

#include <fmt/format.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "mend/setup/cluster_steps.h"
#include "mend/setup/host_facts.h"

namespace mendfs::mend {

template <class... Parts>
Error refusal(fmt::format_string<Parts...> sentence, Parts&&... parts) {
  return {ErrorCode::Refused, fmt::format(sentence, std::forward<Parts>(parts)...)};
}

struct DiskPlan {
  std::vector<HostDisk> disks;           // one for each of HostFacts::named, in that order
  std::vector<HostDisk> retired;         // were set up, and are not among them
  std::vector<std::string> renewals;     // StoreFacts::renewal_file of those that have left, and join anew
  std::set<std::string> former_names;    // of the host
  std::set<std::string> replaced_names;  // those of them under which no other dataserver is left
  std::vector<std::string> notes;
};

/// What a blank disk is, if a dataserver of the host is on none of its disks.
enum class BlankDisk {
  IsNew,       // that store is still good if it turns up
  TakesPlace,  // no metaserver may serve until somebody answers there
};

/// No dataserver gets `kept_port`. Errors as of plan_init().
Result<DiskPlan> plan_disks(const HostFacts& host, const ClusterView& cluster, BlankDisk blank,
                            std::uint16_t kept_port);

/// Returns the filesystem as the newest of the named stores knows it. Its ID is empty if there is no store.
ClusterView cluster_of_stores(const HostFacts& host);
/// Returns whether the host has, or had, dataservers of this filesystem.
bool has_served(const HostFacts& host, const ClusterView& cluster);

}  // namespace mendfs::mend

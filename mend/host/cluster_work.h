// Looks at the cluster, and carries out the steps that follow from that (mend/setup/cluster_steps.h).
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "mend/base/servers.h"
#include "mend/setup/cluster_steps.h"

namespace mendfs::mend {

constexpr Duration kLookAgainAfter = std::chrono::milliseconds(500);
/// A server's start or an election may take this long.
constexpr Duration kAbsenceMax = std::chrono::seconds(30);
/// The leader knows within this time that a server has come or gone.
constexpr Duration kNoticeMax = std::chrono::seconds(5);

Task<Result<ClusterView>> look_at_cluster(Servers* servers);
/// If no metaserver serves, this returns what the first of the dataservers `witnesses` knows that answers.
Task<Result<ClusterView>> look_at_cluster_or_ask(Servers* servers, std::vector<Address> witnesses);
/// For a view that is not served. Sets `restoring_host`. A member on another host than `own` then counts as one that
/// answers if it may have the metadata: that cannot be asked without its key.
Task<void> ask_other_metaservers(Servers* servers, ClusterView* view, std::string own);

/// Says and does one step after the other, until `plan` has none. Returns how the cluster is then.
Task<Result<ClusterView>> carry_out(Servers* servers, StepPlanner plan);
std::string describe_steps(const std::vector<Step>& steps);

/// Looks again for a moment if a server in `view` is silent or lacks copies: the leader may not have heard it yet.
Task<ClusterView> confirm_silence(Servers* servers, ClusterView view);

}  // namespace mendfs::mend

// What callers without the cluster key may see of the status answers: figures and the state of the servers, but no path
// or snapshot name from the filesystem, and no mount point. The answers keep all of their keys. Pure.
#pragma once

#include <string_view>

#include "answers/census.h"
#include "answers/cluster_status.h"
#include "answers/mount_events.h"
#include "answers/upgrade.h"

namespace mendfs::answers {

/// Stands in the place of a path or a name.
constexpr std::string_view kHiddenName = "(hidden)";

void hide_private_names(ClusterStatus& status);
void hide_private_names(UpgradeStatus& status);
void hide_private_names(MountEvents& events);
void hide_private_names(CensusStatus& status);

}  // namespace mendfs::answers

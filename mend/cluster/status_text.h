// What people are told of the metaserver's ring.health(), and in it `group`, its meta.status(). Pure.
#pragma once

#include <string>

#include "answers/status_report.h"

namespace mendfs::mend {

/// The worst finding of the metaserver's verdict, and what to do. Empty: the verdict says that all is well.
std::string trouble_in(const answers::ClusterStatus& status);

/// "down for 12 s", "rebuilding, 1,234 blocks left": of one of the status's slots.
std::string state_of(const answers::Dataserver& slot);

/// How far a dataserver is that is being emptied. A line.
std::string describe_leaving(const answers::ClusterStatus& status, const answers::Dataserver& slot);

/// The whole page.
std::string describe(const std::string& metaserver, const answers::StatusReport& status);

}  // namespace mendfs::mend

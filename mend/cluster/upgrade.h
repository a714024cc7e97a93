// The words for an answer to upgrade.status. Pure.
#pragma once

#include <string>

#include "answers/upgrade.h"

namespace mendfs::mend {

/// Returns the line of `mend status` that says what to do next. It is empty unless an upgrade is under way.
std::string describe_upgrade_briefly(const answers::UpgradeStatus& upgrade);

}  // namespace mendfs::mend

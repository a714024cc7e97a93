// The words for an answer to upgrade.status. Pure.
#pragma once

#include <string>

#include "rpc/value.h"

namespace mendfs::mend {

/// For `mend status`: a line that says what to do next. Nothing unless an upgrade is under way.
std::string describe_upgrade_briefly(const rpc::Struct& upgrade);

}  // namespace mendfs::mend

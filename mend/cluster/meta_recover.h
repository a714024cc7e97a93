// `mend meta recover`: a group of metaservers that has lost its majority goes on with one of its members.
#pragma once

#include <string>

#include "answers/group.h"
#include "mend/base/command.h"

namespace mendfs::mend {

void add_meta_recover(CLI::App& group, Choice& choice);

/// Says what may be lost, by the answer of meta.recover(). Pure.
std::string describe_recovery(const std::string& address, const answers::RecoveryFindings& findings);

}  // namespace mendfs::mend

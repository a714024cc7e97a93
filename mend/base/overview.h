// The headings under which `mend --help` lists the commands, and the examples that end each command's help.
#pragma once

#include "cli/command_line.h"

namespace mendfs::mend {

/// Call it after all commands are added. tests/integration/operating/help_test.py fails if a command lacks a heading or
/// an example, or if an example does not parse.
void add_overview(CLI::App& app);

}  // namespace mendfs::mend

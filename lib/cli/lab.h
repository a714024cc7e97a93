// The servers' option --lab, which allows fault injection: calls that damage data or make a server seem dead.
#pragma once

#include <CLI/App.hpp>
#include <string>

namespace mendfs::cli {

/// `calls` names the methods that the option allows, for --help. `target` outlives the app.
void add_lab(CLI::App& app, const std::string& calls, bool& target);

/// Call this after parsing. If --lab was not given, it turns fault injection off for the servers of an installed
/// cluster, and on for all others. A line in the settings files cannot do that, because upgrades leave them unchanged.
void apply_lab_default(const CLI::App& app, bool& target);

}  // namespace mendfs::cli

// What --help prints. scripts/reference and debian/manual-pages depend on its layout.
//
// The first sentence of a command's description is its summary, which the list of commands shows. Text is wrapped when
// it is printed. A line that begins with a space is printed as it is.
#pragma once

#include <CLI/App.hpp>
#include <string>
#include <vector>

namespace mendfs::cli {

/// The group (Option::group()) of the options that all programs, or all commands of a program, have.
constexpr const char* kCommonOptions = "Common options";

/// `name` has all words of the command, as in "mend snapshot create".
std::string help_text(const CLI::App& app, const std::string& name);

/// Each example is a whole command line. Call it after the footer is set and the subcommands are added, since CLI11
/// copies the footer to each new subcommand.
void add_examples(CLI::App& app, const std::vector<std::string>& examples);

}  // namespace mendfs::cli

// How the values of options are read. The placeholder that --help shows for an option (its type name) decides:
//
//   N, ID, PORT, UID, GID   a decimal count, as parse_count() reads it. CLI11 alone would take 030 for octal.
//   TIME, SIZE, DATE        the value may be two words even without quotes, as in --trash 30 days.
//
// CommandLine::parse() applies this to all options of a program.
#pragma once

#include <CLI/App.hpp>
#include <chrono>
#include <span>
#include <string>
#include <vector>

namespace mendfs::cli {

/// Returns the option's placeholder, without the notation that CLI11 appends for validators.
std::string placeholder_of(const CLI::Option& option);

/// Makes all counts of `app` and of its subcommands decimal.
void read_counts_as_decimal(CLI::App& app);

/// Returns the command line with each value of two words joined into one.
std::vector<std::string> with_joined_values(const CLI::App& app, std::span<const char* const> words);

/// For Option::transform(): turns a duration into a whole number of `unit`. A number without a unit stays as it is.
CLI::Validator duration_in(std::chrono::seconds unit);

}  // namespace mendfs::cli

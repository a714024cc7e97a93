// The file of --config, as people write it and editors save it. CLI11 reads the lines; this tidies them first.
#pragma once

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <string_view>
#include <vector>

namespace mendfs::cli {

/// The settings for the options of `app`. Names may be in any case and have "_" for "-". A list may take several lines.
/// A value with spaces needs no quotes. Lines for an option that can be repeated add up, and any other option that is
/// set to two different values is refused.
/// Throws CLI::ConfigError, as CLI11 wants it.
std::vector<CLI::ConfigItem> read_settings(std::string_view file, const CLI::App& app);

/// The type name of an option that takes a list as one word. The file may have a real list for it.
constexpr const char* kAddressListType = "[HOST:]PORT,...";

}  // namespace mendfs::cli

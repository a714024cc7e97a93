#include "cli/settings_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <sstream>
#include <string>
#include <utility>

#include "base/text.h"
#include "cli/option_values.h"

namespace mendfs::cli {
namespace {

struct Setting {
  CLI::ConfigItem item;
  const CLI::Option* option = nullptr;  // null: unknown, which CLI11 refuses later
  std::size_t line = 0;
};

/// Some editors curl the quotes around a value, or put a no-break space before it. These would become a part of it.
std::string with_plain_marks(std::string line) {
  for (const char* curled : {"\u201C", "\u201D", "\u201E"}) line = CLI::detail::find_and_replace(line, curled, "\"");
  return CLI::detail::find_and_replace(line, "\u00A0", " ");
}

std::string_view value_in(std::string_view line) {
  const std::size_t equals = line.find('=');
  return equals == std::string_view::npos ? std::string_view() : trimmed(line.substr(equals + 1));
}

bool opens_list(std::string_view line) {
  return value_in(line).starts_with('[') &&
         std::count(line.begin(), line.end(), '[') > std::count(line.begin(), line.end(), ']');
}

/// Puts each setting on a line of its own.
std::vector<TextLine> tidied(std::string_view file) {
  const std::vector<TextLine> lines = content_lines(file);
  std::vector<TextLine> settings;
  for (auto line = lines.begin(); line != lines.end(); ++line) {
    const std::size_t number = line->number;
    std::string setting = line->text;
    while (opens_list(setting)) {
      if (++line == lines.end())
        throw CLI::ConfigError(fmt::format("the configuration file is wrong: line {}: the list has no \"]\"", number));
      setting += (setting.ends_with(',') || setting.ends_with('[') ? "" : ",") + line->text;
    }
    settings.push_back({number, with_plain_marks(setting)});
  }
  return settings;
}

const CLI::Option* option_of(const CLI::ConfigItem& item, const CLI::App& program) {
  const CLI::App* app = &program;
  for (const std::string& name : item.parents) {
    const auto commands = app->get_subcommands([&name](const CLI::App* command) { return command->check_name(name); });
    if (commands.empty()) return nullptr;
    app = commands.front();
  }
  for (const char* dashes : {"--", "-", ""})
    if (const CLI::Option* option = app->get_option_no_throw(dashes + item.name)) return option;
  return nullptr;
}

bool is_address_list(const CLI::Option& option) { return placeholder_of(option) == kAddressListType; }

bool takes_several(const CLI::Option& option) {
  return is_address_list(option) || (option.get_expected_min() > 0 && option.get_items_expected_max() > 1);
}

/// `section` is the last line of the form "[name]" before `line`, or empty.
std::vector<Setting> settings_in(const std::string& section, const TextLine& line, const CLI::App& app) {
  CLI::ConfigTOML format;
  format.comment('\n');  // they are gone, and CLI11 would take a "#" within quotes for one
  std::istringstream text(section + "\n" + line.text + "\n");
  std::vector<Setting> settings;
  for (CLI::ConfigItem& item : static_cast<const CLI::Config&>(format).from_config(text)) {
    if (item.name == "++" || item.name == "--") continue;  // CLI11's marks for the ends of a section
    item.name = CLI::detail::find_and_replace(CLI::detail::to_lower(item.name), "_", "-");
    if (item.inputs.size() > 1) std::erase(item.inputs, "");  // behind the last comma of a list
    const CLI::Option* option = option_of(item, app);
    // CLI11 splits "500 MB" and "Room 12" into two values, and takes "[::1]:80" for a list.
    const std::string_view value = value_in(line.text);
    const bool is_bare = !value.empty() && value.find_first_of("\"'") != 0 && !value.ends_with(']');
    if (option != nullptr && is_bare && !takes_several(*option)) item.inputs = {std::string(value)};
    settings.push_back({std::move(item), option, line.number});
  }
  return settings;
}

/// The order of a positional list has a meaning, so a later line that is meant to replace the list must not extend it.
void add_setting(std::vector<Setting>& settings, Setting next) {
  const auto earlier = std::ranges::find(settings, next.option, &Setting::option);
  if (next.option == nullptr || earlier == settings.end()) return settings.push_back(std::move(next));
  std::vector<std::string>& inputs = earlier->item.inputs;
  if (inputs == next.item.inputs) return;
  const bool is_adjacent = earlier + 1 == settings.end();
  if (!takes_several(*next.option) || (next.option->get_positional() && !is_adjacent))
    throw CLI::ConfigError(
        fmt::format("the configuration file sets \"{}\" twice, in lines {} and {}: remove one of these lines",
                    next.item.name, earlier->line, next.line));
  inputs.insert(inputs.end(), next.item.inputs.begin(), next.item.inputs.end());
}

/// CLI11 counts a flag that is set to false as given, and would refuse the options that the flag excludes.
bool is_unset_flag(const Setting& setting) {
  constexpr std::array<std::string_view, 4> kFalse{"false", "off", "no", "0"};
  const CLI::Option* option = setting.option;
  return option != nullptr && option->get_expected_min() == 0 && !option->get_excludes().empty() &&
         setting.item.inputs.size() == 1 &&
         std::ranges::count(kFalse, CLI::detail::to_lower(setting.item.inputs.front())) > 0;
}

}  // namespace

std::vector<CLI::ConfigItem> read_settings(std::string_view file, const CLI::App& app) {
  std::vector<Setting> settings;
  std::string section;
  for (const TextLine& line : tidied(file)) {
    if (line.text.starts_with('[') && line.text.ends_with(']')) {
      section = line.text;
      continue;
    }
    for (Setting& setting : settings_in(section, line, app)) add_setting(settings, std::move(setting));
  }
  std::vector<CLI::ConfigItem> items;
  for (Setting& setting : settings) {
    if (setting.option != nullptr && is_address_list(*setting.option))
      setting.item.inputs = {CLI::detail::find_and_replace(CLI::detail::join(setting.item.inputs, ","), " ", "")};
    if (!is_unset_flag(setting)) items.push_back(std::move(setting.item));
  }
  return items;
}

}  // namespace mendfs::cli

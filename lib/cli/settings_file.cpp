#include "cli/settings_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <string>

#include "base/text.h"

namespace mendfs::cli {
namespace {

/// Some editors curl the quotes around a value, or put a no-break space before it. These would become a part of it.
std::string with_plain_marks(std::string line) {
  for (const char* curled : {"\u201C", "\u201D", "\u201E"}) line = CLI::detail::find_and_replace(line, curled, "\"");
  return CLI::detail::find_and_replace(line, "\u00A0", " ");
}

bool opens_list(std::string_view line) {
  const std::size_t equals = line.find('=');
  return equals != std::string_view::npos && trimmed(line.substr(equals + 1)).starts_with('[') &&
         std::count(line.begin(), line.end(), '[') > std::count(line.begin(), line.end(), ']');
}

/// Puts each setting on a line of its own.
std::string tidied(std::string_view file) {
  const std::vector<TextLine> lines = content_lines(file);
  std::string text;
  for (auto line = lines.begin(); line != lines.end(); ++line) {
    const std::size_t number = line->number;
    std::string setting = line->text;
    while (opens_list(setting)) {
      if (++line == lines.end())
        throw CLI::ConfigError(fmt::format("the configuration file is wrong: line {}: the list has no \"]\"", number));
      setting += (setting.ends_with(',') || setting.ends_with('[') ? "" : ",") + line->text;
    }
    text += with_plain_marks(setting) + "\n";
  }
  return text;
}

}  // namespace

std::vector<CLI::ConfigItem> read_settings(std::string_view file, const CLI::App& app) {
  CLI::ConfigTOML format;
  format.comment('\n');  // they are gone, and CLI11 would take a "#" within quotes for one
  std::istringstream lines(tidied(file));
  std::vector<CLI::ConfigItem> items = static_cast<const CLI::Config&>(format).from_config(lines);
  for (CLI::ConfigItem& item : items) {
    item.name = CLI::detail::find_and_replace(CLI::detail::to_lower(item.name), "_", "-");
    if (item.inputs.size() > 1) std::erase(item.inputs, "");  // behind the last comma of a list
    const CLI::Option* option = app.get_option_no_throw("--" + item.name);
    if (option == nullptr) option = app.get_option_no_throw(item.name);
    if (option != nullptr && option->get_type_name() == kAddressListType)
      item.inputs = {CLI::detail::find_and_replace(CLI::detail::join(item.inputs, ","), " ", "")};
  }
  return items;
}

}  // namespace mendfs::cli

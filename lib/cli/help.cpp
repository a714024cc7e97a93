#include "cli/help.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <sstream>
#include <utility>

#include "cli/option_values.h"

namespace mendfs::cli {
namespace {

constexpr std::size_t kHelpWidth = 80;
constexpr std::size_t kOptionColumn = 26;
constexpr std::size_t kCommandColumn = 16;

/// Returns `line` continued with the words of `text`. Further lines are indented by `indent`.
std::string wrapped(std::string line, const std::string& text, std::size_t indent) {
  std::string lines;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() > indent && line.size() + 1 + word.size() > kHelpWidth) lines += std::exchange(line, "") + "\n";
    line.resize(line.size() <= indent ? indent : line.size() + 1, ' ');
    line += word;
  }
  return lines + line + "\n";
}

std::string paragraphs(const std::string& text) {
  std::string lines;
  std::istringstream input(text);
  for (std::string line; std::getline(input, line);)
    lines += line.starts_with(' ') ? line + "\n" : wrapped("", line, 0);
  return lines;
}

/// A name that reaches into the column gets a line of its own.
std::string table_row(const std::string& name, const std::string& text, std::size_t column) {
  const std::string start = "  " + name;
  return start.size() + 2 > column ? start + "\n" + wrapped("", text, column) : wrapped(start, text, column);
}

std::string summary_of(const CLI::App& command) {
  const std::string text = command.get_description();
  std::string summary = text.substr(0, std::min(text.find(". "), text.find('\n')));
  if (summary.ends_with('.')) summary.pop_back();
  return summary;
}

/// CLI11 keeps a group of options as a subcommand without a name.
std::vector<const CLI::Option*> shown_options(const CLI::App& app) {
  std::vector<const CLI::Option*> options;
  for (const CLI::App* group : app.get_subcommands([](const CLI::App* one) { return one->get_name().empty(); }))
    for (const CLI::Option* option : group->get_options())
      if (option != group->get_help_ptr()) options.push_back(option);
  for (const CLI::Option* option : app.get_options())
    if (!option->get_group().empty()) options.push_back(option);
  return options;
}

std::string label_of(const CLI::Option& option) {
  if (option.get_positional()) {
    std::string name = option.get_name(true);
    for (char& letter : name) letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
    return option.get_items_expected_max() > 1 ? name + "..." : name;
  }
  std::vector<std::string> names;
  for (const std::string& name : option.get_snames()) names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) names.push_back("--" + name);
  const bool is_flag = option.get_expected_min() == 0;
  return fmt::format("{}{}", fmt::join(names, ", "), is_flag ? "" : " " + placeholder_of(option));
}

std::string relation_text(const char* relation, const std::set<CLI::Option*>& others) {
  std::set<std::string> names;  // sorted by name, not by address
  for (const CLI::Option* other : others) names.insert(other->get_positional() ? label_of(*other) : other->get_name());
  return names.empty() ? "" : fmt::format(". {} {}", relation, fmt::join(names, ", "));
}

std::string explanation_of(const CLI::Option& option) {
  std::string text = option.get_description();
  if (!option.get_default_str().empty()) text += fmt::format(" (default: {})", option.get_default_str());
  // An option that excludes many others lists them once, instead of being named by each of them.
  std::set<CLI::Option*> excluded = option.get_excludes();
  std::erase_if(excluded,
                [&](const CLI::Option* other) { return other->get_excludes().size() > option.get_excludes().size(); });
  return text + relation_text("Requires", option.get_needs()) + relation_text("Not with", excluded);
}

std::string usage_of(const CLI::App& app, const std::string& name, bool has_commands) {
  std::string usage = "Usage: " + name + " [OPTIONS]";
  for (const CLI::Option* option : shown_options(app)) {
    if (option->get_required())
      usage += " " + label_of(*option);
    else if (option->get_positional())
      usage += " [" + label_of(*option) + "]";
  }
  if (has_commands) usage += app.get_require_subcommand_min() > 0 ? " COMMAND" : " [COMMAND]";
  return usage + "\n";
}

/// Rows under headings, which keep the order in which they first occur.
class HelpSections {
 public:
  void add(const std::string& heading, const std::string& row) {
    auto section = std::ranges::find(sections_, heading, &Section::first);
    if (section == sections_.end()) section = sections_.insert(section, {heading, ""});
    section->second += row;
  }
  std::string text() const {
    std::string lines;
    for (const auto& [heading, rows] : sections_) lines += fmt::format("\n{}:\n{}", heading, rows);
    return lines;
  }

 private:
  using Section = std::pair<std::string, std::string>;
  std::vector<Section> sections_;
};

}  // namespace

std::string help_text(const CLI::App& app, const std::string& name) {
  const std::vector<const CLI::App*> commands =
      app.get_subcommands([](const CLI::App* one) { return !one->get_name().empty(); });
  HelpSections sections;
  for (const CLI::App* command : commands) {
    const bool has_heading = CLI::detail::to_lower(command->get_group()) != "subcommands";
    sections.add(has_heading ? command->get_group() : "Commands",
                 table_row(command->get_name(), summary_of(*command), kCommandColumn));
  }
  const auto heading_of = [&app](const CLI::Option* option) -> std::string {
    if (option->get_positional()) return "Arguments";
    return option == app.get_help_ptr() || option->get_group() == kCommonOptions ? kCommonOptions : "Options";
  };
  for (const char* heading : {"Arguments", "Options", kCommonOptions})
    for (const CLI::Option* option : shown_options(app))
      if (heading_of(option) == heading)
        sections.add(heading, table_row(label_of(*option), explanation_of(*option), kOptionColumn));
  const std::string footer = app.get_footer();
  return usage_of(app, name, !commands.empty()) + "\n" + paragraphs(app.get_description()) + sections.text() +
         (footer.empty() ? "" : "\n" + paragraphs(footer));
}

void add_examples(CLI::App& app, const std::vector<std::string>& examples) {
  const std::string footer = app.get_footer();
  app.footer(fmt::format("Examples:\n  {}{}", fmt::join(examples, "\n  "), footer.empty() ? "" : "\n\n" + footer));
}

}  // namespace mendfs::cli

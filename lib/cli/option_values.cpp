#include "cli/option_values.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <string_view>

#include "base/byte_size.h"
#include "cli/quantities.h"

namespace mendfs::cli {
namespace {

constexpr std::array<std::string_view, 7> kCountPlaceholders{"N", "ID", "PORT", "PORT,...", "UID", "GID", "GID,..."};

bool is_word_of_letters(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char letter) { return std::isalpha(letter) != 0; });
}

/// Replaces `text` with the number. Returns the refusal, as a validator of CLI11 does.
std::string replace_with_number(std::string& text, const Result<std::uint64_t>& number) {
  if (!number.ok()) return number.error().message;
  text = std::to_string(*number);
  return "";
}

void collect_placeholders(const CLI::App& app, std::multimap<std::string, std::string>& by_name) {
  for (const CLI::Option* option : app.get_options())
    for (const std::string& name : option->get_lnames()) by_name.emplace("--" + name, placeholder_of(*option));
  for (const CLI::App* command : app.get_subcommands({})) collect_placeholders(*command, by_name);
}

/// A single letter is not taken for a unit, since it may well be the name of a folder or a snapshot.
bool continues_value(const std::string& placeholder, const std::string& value, const std::string& next) {
  const std::string both = value + " " + next;
  if (placeholder == "DATE") return next.contains(':') && parse_date_time(both).ok();
  if (next.size() < 2 || !is_word_of_letters(next)) return false;
  return (placeholder == "TIME" && parse_duration(both).ok()) || (placeholder == "SIZE" && parse_byte_size(both).ok());
}

}  // namespace

std::string placeholder_of(const CLI::Option& option) {
  std::string name = option.get_type_name();
  int depth = 0;  // "[HOST:]PORT" has a colon of its own
  for (std::size_t at = 0; at < name.size(); ++at) {
    if (name[at] == '[') ++depth;
    if (name[at] == ']') --depth;
    if (name[at] == ':' && depth == 0) name.resize(at);
  }
  if (name == "UINT" || name == "INT") return "N";
  return name == "TEXT" ? "VALUE" : name;
}

void read_counts_as_decimal(CLI::App& app) {
  // A word such as "off" is left to the option.
  const auto to_decimal = [](std::string& text) {
    return is_word_of_letters(text) ? std::string() : replace_with_number(text, parse_count(text));
  };
  for (CLI::Option* option : app.get_options())
    if (option->get_items_expected_max() > 0 && std::ranges::contains(kCountPlaceholders, placeholder_of(*option)))
      option->transform(CLI::Validator(to_decimal, ""));
  for (CLI::App* command : app.get_subcommands({})) read_counts_as_decimal(*command);
}

std::vector<std::string> with_joined_values(const CLI::App& app, std::span<const char* const> words) {
  std::multimap<std::string, std::string> placeholders;
  collect_placeholders(app, placeholders);
  std::vector<std::string> joined(words.begin(), words.end());
  for (std::size_t at = 1; at + 2 < joined.size() && joined[at] != "--"; ++at) {
    const auto [first, last] = placeholders.equal_range(joined[at]);
    const auto fits = [&](const auto& named) { return continues_value(named.second, joined[at + 1], joined[at + 2]); };
    if (std::none_of(first, last, fits)) continue;
    joined[at + 1] += " " + joined[at + 2];
    joined.erase(joined.begin() + static_cast<std::ptrdiff_t>(at + 2));
  }
  return joined;
}

CLI::Validator duration_in(std::chrono::seconds unit) {
  return {[unit](std::string& text) { return replace_with_number(text, parse_duration_in(text, unit)); }, ""};
}

}  // namespace mendfs::cli

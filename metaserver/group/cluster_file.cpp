#include "metaserver/group/cluster_file.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "env/network.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kCountName = "M";
constexpr std::string_view kMemberWord = "metadata";

struct Line {
  std::size_t number = 0;
  std::string name = {};
  std::string value = {};
  bool has_colon = false;

  bool is_named(const std::string& wanted) const { return ::strcasecmp(name.c_str(), wanted.c_str()) == 0; }
};

std::string unquoted(std::string_view value) {
  const bool is_quoted = value.size() >= 2 && value.front() == value.back() && value.find_first_of("\"'") == 0;
  return std::string(is_quoted ? value.substr(1, value.size() - 2) : value);
}

std::vector<Line> lines_of(std::string_view text) {
  std::vector<Line> lines;
  for (const TextLine& content : content_lines(text)) {
    const std::string_view line = content.text;
    if (line == "---" || line == "...") continue;  // the start and the end of a YAML document
    const std::size_t colon = std::min(line.find(':'), line.size());
    lines.push_back({content.number, std::string(trimmed(line.substr(0, colon))),
                     unquoted(trimmed(line.substr(std::min(colon + 1, line.size())))), colon < line.size()});
  }
  return lines;
}

template <class... Arguments>
Error wrong_line(const Line& line, fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return {ErrorCode::InvalidArgument,
          fmt::format("line {}: {}", line.number, fmt::format(format, std::forward<Arguments>(arguments)...))};
}

}  // namespace

bool is_cluster_file(std::string_view text) {
  const std::vector<Line> lines = lines_of(text);
  // A file of options has NAME = VALUE or [SECTION].
  constexpr std::string_view kOfOptions = "=[";
  return !lines.empty() && lines.front().has_colon && lines.front().name.find_first_of(kOfOptions) == std::string::npos;
}

Result<std::vector<std::string>> parse_cluster_file(std::string_view text) {
  const std::vector<Line> lines = lines_of(text);
  if (lines.empty() || !lines.front().is_named(kCountName))
    return Error{ErrorCode::InvalidArgument,
                 "the first line has to say how many metaservers there are, as in \"M: 3\""};
  const std::optional<std::size_t> count = number_of<std::size_t>(lines.front().value);
  if (!count || *count == 0)
    return wrong_line(lines.front(), "\"{}\" is no number of metaservers", lines.front().value);
  std::vector<std::string> addresses;
  for (auto line = lines.begin() + 1; line != lines.end(); ++line) {
    const std::string expected = fmt::format("{}{}", kMemberWord, addresses.size());
    if (!line->is_named(expected)) return wrong_line(*line, "\"{}\" where {} was expected", line->name, expected);
    const Result<Address> address = parse_address(line->value);
    if (!address.ok()) return wrong_line(*line, "{}", address.error().message);
    std::string normalised = to_string(*address);
    if (std::find(addresses.begin(), addresses.end(), normalised) != addresses.end())
      return wrong_line(*line, "{} is named twice", normalised);
    addresses.push_back(std::move(normalised));
  }
  if (addresses.size() != *count)
    return wrong_line(lines.front(), "M is {}, but {} metaservers are named", *count, addresses.size());
  return addresses;
}

}  // namespace mendfs::metaserver

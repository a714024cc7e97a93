#include "mend/setup/host_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text.h"

namespace mendfs::mend {
namespace {

/// Matches the name as the programs do: in any case, and with "_" for "-".
bool is_setting_of(std::string_view line, std::string_view name) {
  const std::size_t equals = line.find('=');
  if (equals == std::string_view::npos) return false;
  const auto is_same = [](unsigned char given, char wanted) {
    return (given == '_' ? '-' : std::tolower(given)) == wanted;
  };
  return std::ranges::equal(trimmed(line.substr(0, equals)), name, is_same);
}

std::string value_behind(std::string_view line, std::size_t equals) {
  const std::string_view value = trimmed(line.substr(equals + 1));
  const bool is_quoted = value.size() >= 2 && value.front() == value.back() && (value[0] == '"' || value[0] == '\'');
  return std::string(is_quoted ? value.substr(1, value.size() - 2) : value);
}

/// Returns the lines without their ends. A file in UTF-16 loses its comments.
std::vector<std::string> lines_to_edit(std::string_view file) {
  std::vector<std::string> lines;
  if (file.contains('\0')) {
    for (TextLine& line : content_lines(file)) lines.push_back(std::move(line.text));
    return lines;
  }
  while (!file.empty()) {
    const std::size_t end = std::min(file.find_first_of("\r\n"), file.size());
    lines.emplace_back(file.substr(0, end));
    file.remove_prefix(std::min(file.size(), end + (file.substr(end).starts_with("\r\n") ? 2 : 1)));
  }
  return lines;
}

std::string joined_lines(const std::vector<std::string>& lines) {
  return lines.empty() ? "" : fmt::format("{}\n", fmt::join(lines, "\n"));
}

/// Escapes a path for systemd, which takes "%" for the beginning of a specifier.
std::string unit_word(std::string_view path) {
  std::string word = "\"";
  for (const char letter : path) word.append(letter == '%' ? 2 : 1, letter);
  return word + "\"";
}

bool lies_in_one_of(const std::string& path, std::initializer_list<std::string_view> folders) {
  return std::ranges::any_of(folders, [&](std::string_view folder) { return (path + "/").starts_with(folder); });
}

}  // namespace

std::optional<std::string> setting_in(std::string_view file, std::string_view name) {
  for (const TextLine& line : content_lines(file))
    if (is_setting_of(line.text, name)) return value_behind(line.text, line.text.find('='));
  return std::nullopt;
}

std::string without_setting(std::string_view file, std::string_view name) {
  std::vector<std::string> lines = lines_to_edit(file);
  std::ptrdiff_t open_lists = 0;
  for (std::string& line : lines) {
    const std::vector<TextLine> content = content_lines(line);
    if (content.empty() || (open_lists <= 0 && !is_setting_of(content[0].text, name))) continue;
    open_lists += std::ranges::count(content[0].text, '[') - std::ranges::count(content[0].text, ']');
    line = fmt::format("#{}", trimmed(line));
  }
  return joined_lines(lines);
}

std::string with_setting(std::string_view file, std::string_view name, std::string_view value) {
  std::vector<std::string> lines = lines_to_edit(without_setting(file, name));
  const auto example = std::ranges::find_if(
      lines, [&](std::string_view line) { return line.starts_with('#') && is_setting_of(line.substr(1), name); });
  (example == lines.end() ? lines.emplace_back() : *example) = fmt::format("{} = {}", name, value);
  return joined_lines(lines);
}

Result<std::vector<HostDisk>> parse_disks(std::string_view file) {
  std::vector<HostDisk> disks;
  for (const TextLine& line : content_lines(file)) {
    const std::size_t equals = line.text.find('=');
    Result<Address> address = parse_address(std::string(trimmed(std::string_view(line.text).substr(0, equals))));
    std::string folder = equals == std::string::npos ? "" : value_behind(line.text, equals);
    if (!address.ok() || !folder.starts_with('/') || !is_plain_path(folder))
      return Error{ErrorCode::Refused,
                   fmt::format("line {} of {} is not like h1:2222 = \"/disk/a\": correct it", line.number, kDisksFile)};
    disks.push_back({std::move(*address), std::move(folder)});
  }
  return disks;
}

std::string disks_text(const std::vector<HostDisk>& disks) {
  std::string text = "# The dataservers of this host, and their disks. mend init and mend join keep this list.\n";
  for (const HostDisk& disk : disks) text += fmt::format("{} = \"{}\"\n", to_string(disk.address), disk.folder);
  return text;
}

Unfinished Unfinished::parse(std::string_view file) {
  Unfinished work{.restores = setting_in(file, "restore") == "true"};
  for (const TextLine& line : content_lines(file))
    if (const std::optional<std::string> name = setting_in(line.text, "former-name")) work.former_names.insert(*name);
  return work;
}

std::string Unfinished::text() const {
  std::string lines = restores ? "restore = true\n" : "";
  for (const std::string& name : former_names) lines += fmt::format("former-name = \"{}\"\n", name);
  return lines;
}

bool is_plain_path(std::string_view path) {
  return as_one_line(path) == path && path.find_first_of("\"'\\$\t") == std::string_view::npos;
}

std::string shell_word(std::string_view text) {
  const auto is_safe = [](unsigned char letter) {
    return std::isalnum(letter) != 0 ||
           std::string_view("-_./:@,=+").find(static_cast<char>(letter)) != std::string::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_safe)) return std::string(text);
  std::string word = "'";
  for (const char letter : text) word += letter == '\'' ? std::string("'\\''") : std::string(1, letter);
  return word + "'";
}

std::string drop_in_path(const HostDisk& disk) {
  return fmt::format("/etc/systemd/system/{}.service.d/disk.conf", dataserver_unit(disk.address.port));
}

std::string drop_in_text(const HostDisk& disk, const std::string& programs) {
  std::string text = fmt::format(
      "# Made from {0}.\n\n[Unit]\nRequiresMountsFor={1}\n\n[Service]\nExecStart=\n"
      "ExecStart={2} --config {3} --dir {1} {4}\nReadWritePaths={1}\n",
      kDisksFile, unit_word(disk.folder), unit_word(programs + "/dataserver"), kDataserverSettings,
      to_string(disk.address));
  // The sandbox would hide these folders (systemd.exec(5)).
  if (lies_in_one_of(disk.folder, {"/tmp/", "/var/tmp/"})) text += "PrivateTmp=no\n";
  return text;
}

}  // namespace mendfs::mend

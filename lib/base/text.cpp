#include "base/text.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <bit>
#include <optional>

namespace mendfs {
namespace {

constexpr std::string_view kBom = "\xEF\xBB\xBF";
constexpr std::string_view kNoBreakSpace = "\xC2\xA0";

struct Character {
  char32_t code = 0;
  std::size_t size = 0;
};

bool is_surrogate(char32_t code) { return code >= 0xD800 && code <= 0xDFFF; }

/// Returns nothing if `text` does not begin with UTF-8 (RFC 3629). Requires: it is not empty.
std::optional<Character> first_character(std::string_view text) {
  constexpr std::array<char32_t, 5> kLeastOfSize{0, 0, 0x80, 0x800, 0x10000};
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) return Character{first, 1};
  const auto size = static_cast<std::size_t>(std::countl_one(first));
  if (size < 2 || size > 4 || size > text.size()) return std::nullopt;
  char32_t code = first & (0x7FU >> size);
  for (const char next : text.substr(1, size - 1)) {
    const auto byte = static_cast<unsigned char>(next);
    if ((byte & 0xC0) != 0x80) return std::nullopt;
    code = code << 6 | (byte & 0x3FU);
  }
  if (code < kLeastOfSize.at(size) || code > 0x10FFFF || is_surrogate(code)) return std::nullopt;
  return Character{code, size};
}

/// A control character ends a line, commands a terminal, or turns the direction of what follows.
bool is_control(char32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string with_escapes(std::string_view bytes, bool (*is_unwanted)(char32_t)) {
  std::string text;
  text.reserve(bytes.size());
  while (!bytes.empty()) {
    const std::optional<Character> character = first_character(bytes);
    const bool is_kept = character && !is_unwanted(character->code);
    const std::size_t size = is_kept ? character->size : 1;
    if (is_kept) {
      text.append(bytes.substr(0, size));
    } else {
      text.append(fmt::format("\\x{:02X}", static_cast<unsigned char>(bytes.front())));
    }
    bytes.remove_prefix(size);
  }
  return text;
}

void append_utf8(std::string& text, char32_t code) {
  if (code < 0x80) return text.push_back(static_cast<char>(code));
  const int more = code < 0x800 ? 1 : (code < 0x10000 ? 2 : 3);
  text.push_back(static_cast<char>(0xFF80U >> more | code >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) text.push_back(static_cast<char>(0x80 | (code >> (6 * i) & 0x3F)));
}

std::string from_utf16(std::string_view bytes, bool is_big_endian) {
  std::string text;
  char32_t first_half = 0;
  for (; bytes.size() >= 2; bytes.remove_prefix(2)) {
    const char32_t high = static_cast<unsigned char>(bytes[is_big_endian ? 0 : 1]);
    const char32_t unit = high << 8 | static_cast<unsigned char>(bytes[is_big_endian ? 1 : 0]);
    if (!is_surrogate(unit)) {
      append_utf8(text, unit);
    } else if (unit < 0xDC00) {
      first_half = unit & 0x3FF;
    } else {
      append_utf8(text, 0x10000 + (first_half << 10 | (unit & 0x3FF)));
    }
  }
  return text;
}

/// Windows PowerShell writes UTF-16. Without a BOM it shows by the zero in its first letter.
std::string decoded(std::string_view file) {
  const std::size_t zero = file.substr(0, 2).find('\0');
  if (file.starts_with("\xFE\xFF") || zero == 0) return from_utf16(file, true);
  if (file.starts_with("\xFF\xFE") || zero == 1) return from_utf16(file, false);
  return std::string(file);
}

std::string_view without_comment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const std::string_view rest = line.substr(at);
    const bool begins_word = at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t';
    const bool is_mark = rest.front() == ';' || rest.starts_with(at == 0 ? "//" : "// ");
    if (rest.front() == '#' || (begins_word && is_mark)) return line.substr(0, at);
    const bool begins_value = begins_word || std::string_view("=[,").find(line[at - 1]) != std::string_view::npos;
    if (begins_value && (rest.front() == '"' || rest.front() == '\'')) {
      const std::size_t end = line.find(rest.front(), at + 1);
      if (end != std::string_view::npos) at = end;
    }
  }
  return line;
}

}  // namespace

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

std::string_view trimmed(std::string_view text) {
  // A BOM counts as space, because one can stand in the middle of a file that was joined from two.
  constexpr std::array<std::string_view, 4> kSpaces{" ", "\t", kNoBreakSpace, kBom};
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view space : kSpaces) {
      if (text.starts_with(space)) text.remove_prefix(space.size());
      if (text.ends_with(space)) text.remove_suffix(space.size());
    }
  }
  return text;
}

std::vector<TextLine> content_lines(std::string_view file) {
  const std::string text = decoded(file);
  std::vector<TextLine> lines;
  std::string_view rest = text;
  for (std::size_t number = 1; !rest.empty(); ++number) {
    const std::size_t end = std::min(rest.find_first_of("\r\n"), rest.size());
    const std::string_view line = trimmed(without_comment(trimmed(rest.substr(0, end))));
    if (!line.empty()) lines.push_back({number, std::string(line)});
    rest.remove_prefix(end);
    rest.remove_prefix(rest.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, rest.size()));
  }
  return lines;
}

std::string as_utf8(std::string_view bytes) {
  return with_escapes(bytes, [](char32_t) { return false; });
}

std::string as_one_line(std::string_view bytes) { return with_escapes(bytes, is_control); }

}  // namespace mendfs

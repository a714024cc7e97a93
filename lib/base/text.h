// Text that people wrote: files as their editors save them, and names that may hold any bytes. Pure; any thread.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace mendfs {

struct TextLine {
  std::size_t number = 0;  // in the file, from 1 on
  std::string text;        // not empty; no space around it
};

/// The lines of a settings file that say something, without their comments. The file is UTF-8 or UTF-16, with or
/// without a BOM, and has line ends of any system. Outside of quotes, a comment begins at "#", at a ";" that begins a
/// word, or at a "//" that begins the line or stands alone.
std::vector<TextLine> content_lines(std::string_view file);

/// Returns the text without the spaces and tabs around it.
std::string_view trimmed(std::string_view text);
/// Changes only ASCII letters.
std::string lower_case(std::string_view text);

/// Returns nothing unless the whole text is a number that fits into `Integer`.
template <class Integer = std::uint64_t>
std::optional<Integer> number_of(std::string_view text, int base = 10) {
  Integer value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

/// Returns valid UTF-8: other bytes are written as \xE9, so different names stay different.
std::string as_utf8(std::string_view bytes);
/// Works like as_utf8(), and also escapes line ends and all that a terminal would obey.
std::string as_one_line(std::string_view bytes);

}  // namespace mendfs

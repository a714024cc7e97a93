#include "gateway/dav/if_field.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "gateway/http/message.h"

namespace mendfs::gateway::dav {
namespace {

/// If `text` begins with `word`, removes that and the spaces behind it.
bool take_word(std::string_view& text, std::string_view word) {
  if (!equals_in_any_case(text.substr(0, word.size()), word)) return false;
  text = trimmed(text.substr(word.size()));
  return true;
}

/// Returns what stands before `bracket`, and removes both from `text`. A tag in quotes may contain the bracket.
std::optional<std::string> take_enclosed(std::string_view& text, char bracket) {
  const std::size_t end = text.find(bracket, text.starts_with('"') ? text.find('"', 1) : 0);
  if (end == 0 || end == std::string_view::npos) return std::nullopt;
  std::string enclosed(trimmed(text.substr(0, end)));
  text = trimmed(text.substr(end + 1));
  return enclosed;
}

}  // namespace

Result<std::vector<IfList>> parse_if(std::string_view field) {
  Error malformed{ErrorCode::Malformed, "the field If has lists such as (<TOKEN> [\"ETAG\"]), or <URL> before them"};
  std::vector<IfList> lists;
  std::string resource;
  field = trimmed(field);
  do {
    if (take_word(field, "<")) {
      resource = take_enclosed(field, '>').value_or("");
      if (resource.empty()) return malformed;
    }
    if (!take_word(field, "(") || lists.size() == kIfListCountMax) return malformed;
    IfList& list = lists.emplace_back();
    list.resource = resource;
    do {
      IfTest& test = list.tests.emplace_back();
      test.is_negated = take_word(field, "Not");
      test.is_tag = take_word(field, "[");
      if (!test.is_tag && !take_word(field, "<")) return malformed;
      test.value = take_enclosed(field, test.is_tag ? ']' : '>').value_or("");
      if (test.value.empty()) return malformed;
    } while (!take_word(field, ")"));
  } while (!field.empty());
  return lists;
}

}  // namespace mendfs::gateway::dav

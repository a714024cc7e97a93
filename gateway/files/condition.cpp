#include "gateway/files/condition.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "gateway/http/date.h"

namespace mendfs::gateway {
namespace {

/// A weak tag, W/"...", says only that two versions are alike: enough to spare a download, not to overwrite a file.
enum class WeakTags { Count, DoNotCount };

/// Whether the tag is in a list of tags, or "*" is.
bool lists(std::string_view tags, std::string_view tag, WeakTags weak) {
  while (true) {
    tags.remove_prefix(std::min(tags.find_first_not_of(", \t"), tags.size()));
    if (tags.empty()) return false;
    const bool is_weak = tags.starts_with("W/");
    if (is_weak) tags.remove_prefix(2);
    const std::size_t closing_quote = tags.starts_with('"') ? tags.find('"', 1) : 0;
    const std::string_view listed = tags.substr(0, tags.find_first_of(", \t", closing_quote));
    if (listed == "*" || (listed == tag && (!is_weak || weak == WeakTags::Count))) return true;
    tags.remove_prefix(listed.size());
  }
}

Result<void> check_is_the_same(const Condition& condition, const std::optional<Validators>& now) {
  const std::optional<std::string>& if_match = condition.if_match;
  if (if_match && !now) return Error{ErrorCode::Stale, "there is no such file any more"};
  if (!now) return {};
  const bool has_changed = if_match ? !lists(*if_match, now->tag, WeakTags::DoNotCount)
                                    : now->modified > condition.if_unmodified_since.value_or(now->modified);
  if (has_changed) return Error{ErrorCode::Stale, "the file has changed since"};
  return {};
}

}  // namespace

std::string tag_of(const protocol::Attributes& attributes) {
  return fmt::format("\"{:x}-{:x}\"", attributes.inode, attributes.change);
}

Validators validators_of(const protocol::Attributes& attributes) {
  return {tag_of(attributes), second_of(attributes.mtime)};
}

bool Condition::wants_new() const { return if_none_match && lists(*if_none_match, "*", WeakTags::Count); }

bool Condition::names_version() const { return if_match ? *if_match != "*" : if_unmodified_since.has_value(); }

Result<void> Condition::check(const std::optional<Validators>& now) const {
  MENDFS_TRY_VOID(check_is_the_same(*this, now));
  if (if_none_match && now && lists(*if_none_match, now->tag, WeakTags::Count))
    return Error{ErrorCode::Stale, "there is such a file already"};
  return {};
}

Result<bool> Condition::is_known(const Validators& now) const {
  MENDFS_TRY_VOID(check_is_the_same(*this, now));
  if (if_none_match) return lists(*if_none_match, now.tag, WeakTags::Count);
  return if_modified_since && now.modified <= *if_modified_since;
}

Condition condition_of(const Request& request) {
  Condition condition;
  condition.if_match = request.find("If-Match");
  condition.if_none_match = request.find("If-None-Match");
  // What is no date is ignored (RFC 9110, 13.1.3 and 13.1.4).
  condition.if_unmodified_since = parse_date(request.find("If-Unmodified-Since").value_or(""));
  condition.if_modified_since = parse_date(request.find("If-Modified-Since").value_or(""));
  return condition;
}

}  // namespace mendfs::gateway

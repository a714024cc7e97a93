#include "gateway/dav/call.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>

#include "gateway/http/text_source.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway::dav {
namespace {

constexpr std::size_t kXmlBodySizeMax = 64u << 10;

std::string with_slashes(const Path& path) {
  std::string text;
  for (const std::string& name : path) text.append(encode_percent(name)).append("/");
  return text;
}

}  // namespace

Reply xml_reply(unsigned status, std::string_view root, std::string_view content) {
  return {status,
          {{"Content-Type", kXmlType}},
          fmt::format("{0}<D:{1} xmlns:D=\"DAV:\">{2}</D:{1}>\n", kXmlHead, root, content)};
}

Reply refusal(unsigned status, std::string_view sentence, std::string_view condition) {
  return xml_reply(status, "error", fmt::format("{}<message>{}</message>", condition, xml_text(sentence)));
}

Reply refusal(const Error& error) {
  // RFC 4331, section 6, asks for this answer.
  if (error.code == ErrorCode::OverQuota) return refusal(507, error.message, "<D:quota-not-exceeded/>");
  return in_xml(error_reply(error));
}

Reply in_xml(Reply json_error) {
  Reply reply = refusal(json_error.status, text_in(parse_json(json_error.body), "error"));
  for (Field& field : json_error.fields)
    if (field.name != "Content-Type") reply.fields.push_back(std::move(field));
  return reply;
}

std::string href_of(const Path& path, bool is_folder) {
  std::string href = fmt::format("{}/{}", kPrefix, with_slashes(path));
  if (!is_folder) href.pop_back();
  return href;
}

Result<Path> path_in(std::string_view url) {
  const std::string path = split_target(url).path + "/";
  if (!path.starts_with(std::string(kPrefix) + "/")) return Error{ErrorCode::NotFound, "this is not under /dav/"};
  return names_in(std::string_view(path).substr(kPrefix.size()));
}

const XmlElement* child_of(const XmlElement& element, std::string_view name) {
  for (const XmlElement& child : element.children)
    if (child.space == kSpace && child.name == name) return &child;
  return nullptr;
}

Result<Depth> Call::depth() const {
  const std::string word = field("Depth").value_or("infinity");
  if (word == "0" || word == "1") return word == "0" ? Depth::Zero : Depth::One;
  if (equals_in_any_case(word, "infinity")) return Depth::Infinity;
  return Error{ErrorCode::InvalidArgument, "the field Depth is 0, 1 or infinity"};
}

Task<Result<std::optional<XmlElement>>> Call::read_body(std::string root) {
  MENDFS_CO_TRY(const std::string text, co_await read_text(exchange, kXmlBodySizeMax));
  if (text.empty()) co_return std::optional<XmlElement>();
  MENDFS_CO_TRY(XmlElement element, parse_xml(text));
  if (element.space != kSpace || element.name != root)
    co_return Error{ErrorCode::Malformed, "the body is an element " + root + " of the namespace DAV:"};
  co_return std::optional(std::move(element));
}

/// A resource that does not exist, or lies outside /dav/, has no tag and no lock.
Task<Result<bool>> Call::holds(const IfList* list) {
  const Result<Path> about = list->resource.empty() ? Result<Path>(path) : path_in(list->resource);
  std::string tag;
  if (about && std::any_of(list->tests.begin(), list->tests.end(), [](const IfTest& test) { return test.is_tag; })) {
    const Result<protocol::Attributes> found = co_await tree.find(*about);
    if (!found && found.code() != ErrorCode::NotFound) co_return found.error();
    if (found) tag = tag_of(*found);
  }
  const std::vector<const Lock*> on_it = about ? locks.on(lock_path(*about)) : std::vector<const Lock*>();
  bool asks_for_tag = false;
  for (const IfTest& test : list->tests) {
    const auto has_token = [&](const Lock* lock) { return lock->token == test.value; };
    const bool is_so = test.is_tag ? test.value == tag : std::any_of(on_it.begin(), on_it.end(), has_token);
    if (is_so == test.is_negated) co_return false;
    asks_for_tag = asks_for_tag || (test.is_tag && is_so);
  }
  if (asks_for_tag && *about == path) tag_ = tag;
  co_return true;
}

Task<bool> Call::is_closed_to(const Account* other, Path folder) {
  folder.insert(folder.begin(), tree.home().begin(), tree.home().end());
  const auto rest = std::ranges::mismatch(other->home, folder);
  if (rest.in1 != other->home.end()) co_return false;
  folder.erase(folder.begin(), rest.in2);
  Tree theirs(tree, other->user, other->home);
  const Result<protocol::Attributes> found = co_await theirs.find(std::move(folder));
  if (!found) co_return found.code() == ErrorCode::AccessDenied;
  const Result<void> entered = co_await theirs.check(*found, kMaySearch);
  co_return entered.code() == ErrorCode::AccessDenied;
}

Task<Result<void>> Call::review_locks(Path changed) {
  std::vector<Lock> met;
  for (const Lock* lock : locks.within(lock_path(changed), Locks::Reach::WithAllBelow)) met.push_back(*lock);
  if (!changed.empty()) changed.pop_back();
  const std::string folder = lock_path(changed);
  for (const Lock* lock : locks.on(folder)) met.push_back(*lock);
  std::set<std::string> asked;
  for (const Lock& lock : met) {
    if (!lock.holder) continue;
    MENDFS_CO_TRY(const bool is_current, co_await tree.is_current(lock.holder.get()));
    if (!is_current) locks.remove(lock);
    if (!is_current || !lock.covers(folder) || !asked.insert(lock.account).second) continue;
    const bool is_closed = co_await is_closed_to(lock.holder.get(), changed);
    if (is_closed) tokens_.closed.emplace(lock.account, folder);
    co_await turn_for_long(tree.loop());
  }
  co_return Result<void>{};
}

Task<Result<void>> Call::check_if() {
  if (home.caller.account) tokens_.account = home.caller.account->name;
  const std::optional<std::string> text = field("If");
  if (!text) co_return Result<void>{};
  MENDFS_CO_TRY(const std::vector<IfList> lists, parse_if(*text));
  for (const IfList& list : lists)
    for (const IfTest& test : list.tests)
      if (!test.is_tag) tokens_.tokens.insert(test.value);
  tag_.reset();
  for (const IfList& list : lists) {
    MENDFS_CO_TRY(const bool is_true, co_await holds(&list));
    if (is_true) co_return Result<void>{};
    co_await turn_for_long(tree.loop());
  }
  co_return Error{ErrorCode::Stale, "the file has changed since, or the lock has ended"};
}

Condition Call::condition() const {
  Condition condition = condition_of(exchange.request());
  if (!condition.if_match) condition.if_match = tag_;
  return condition;
}

std::optional<Reply> Call::refuse_change(const Path& changed, Part part) const {
  const Locks::Reach reach = part == Part::Name ? Locks::Reach::WithAllBelow : Locks::Reach::Itself;
  const Lock* lock = locks.in_the_way(lock_path(changed), reach, tokens_);
  if (lock == nullptr && part == Part::Name && !changed.empty())
    lock = locks.in_the_way(lock_path({changed.begin(), changed.end() - 1}), Locks::Reach::Itself, tokens_);
  if (lock == nullptr) return std::nullopt;
  return refusal(423, "Somebody has locked this.",
                 fmt::format("<D:lock-token-submitted><D:href>{}</D:href></D:lock-token-submitted>", root_href(*lock)));
}

std::optional<Reply> Call::begin_change(const Path& changed, Part part) {
  std::optional<Reply> refused = refuse_change(changed, part);
  if (!refused) changes_.emplace_back(locks, lock_path(changed));
  return refused;
}

std::string Call::lock_path(const Path& in_home) const {
  return "/" + with_slashes(tree.home()) + with_slashes(in_home);
}

std::string Call::root_href(const Lock& lock) const {
  const std::size_t home_size = lock_path({}).size();
  if (lock.root.size() <= home_size) return href_of({}, true);
  return href_of({}, true) + lock.root.substr(home_size, lock.root.size() - home_size - (lock.is_folder ? 0 : 1));
}

std::string Call::describe(const Lock& lock) const {
  const auto left = std::chrono::ceil<std::chrono::seconds>(lock.end - tree.loop().now());
  return fmt::format(
      "<D:activelock><D:locktype><D:write/></D:locktype><D:lockscope><D:{}/></D:lockscope><D:depth>{}</D:depth>{}"
      "<D:timeout>Second-{}</D:timeout><D:locktoken><D:href>{}</D:href></D:locktoken>"
      "<D:lockroot><D:href>{}</D:href></D:lockroot></D:activelock>",
      lock.is_exclusive ? "exclusive" : "shared", lock.is_deep ? "infinity" : "0", lock.owner,
      std::max<std::int64_t>(left.count(), 0), lock.token, root_href(lock));
}

}  // namespace mendfs::gateway::dav

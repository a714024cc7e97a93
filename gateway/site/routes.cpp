#include "gateway/site/routes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

/// Takes the first name off a path, with the slashes before it. "": there is none.
std::string_view take_name(std::string_view& path) {
  path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
  const std::string_view name = path.substr(0, path.find('/'));
  path.remove_prefix(name.size());
  return name;
}

/// Nothing: the path does not fit the pattern. `path` as it came: whoever decoded it first would take slashes in names
/// for others.
Result<std::optional<Arguments>> match(const std::vector<std::string>& pattern, std::string_view path) {
  Arguments found;
  for (const std::string& part : pattern) {
    if (part == "***") {
      const std::optional<std::string> rest = decode_percent(path.substr(std::min<std::size_t>(1, path.size())));
      if (!rest) return Error{ErrorCode::InvalidArgument, "the path has a % that is not followed by two hex digits"};
      found.push_back(*rest);
      return std::optional(std::move(found));
    }
    const std::string_view name = part == "**" ? std::exchange(path, "") : take_name(path);
    if (part == "**" || (part == "*" && !name.empty())) {
      MENDFS_TRY(const Arguments names, names_in(name));
      found.insert(found.end(), names.begin(), names.end());
    } else if (decode_percent(name) != part) {
      return std::optional<Arguments>();
    }
  }
  if (!take_name(path).empty()) return std::optional<Arguments>();
  return std::optional(std::move(found));
}

Answer answer_with(Reply reply) { co_return reply; }

}  // namespace

void Routes::add(std::string method, std::string_view pattern, Action action) {
  UserAction for_admins = [action = std::move(action)](Exchange& exchange, const Caller& caller, Arguments arguments) {
    if (caller.is_admin()) return action(exchange, std::move(arguments));
    return answer_with(error_reply(403, "This is for administrators. Your files are under /fs/."));
  };
  add_for_users(std::move(method), pattern, std::move(for_admins));
}

void Routes::add_for_users(std::string method, std::string_view pattern, UserAction action) {
  routes_.push_back({std::move(method), *names_in(pattern), std::move(action)});
}

void Routes::add_for_visitors(std::string method, std::string_view pattern, UserAction action) {
  routes_.push_back({std::move(method), *names_in(pattern), std::move(action), true});
}

Answer Routes::begin(Exchange& exchange, const Caller& caller) const {
  const Request& request = exchange.request();
  const std::string method = request.method == "HEAD" ? "GET" : request.method;
  if (caller.account && !only_reads(method))
    if (const Result<void> may_change = caller.account->grant.check_changes(); !may_change)
      return answer_with(error_reply(may_change.error()));
  std::string allowed;
  for (const Route& route : routes_) {
    if (route.is_for_visitors != caller.is_visitor()) continue;
    Result<std::optional<Arguments>> arguments = match(route.pattern, request.path);
    if (!arguments) return answer_with(error_reply(arguments.error()));
    if (!*arguments) continue;
    if (route.method == method) return route.action(exchange, caller, std::move(**arguments));
    allowed.append(allowed.empty() ? "" : ", ").append(route.method == "GET" ? "GET, HEAD" : route.method);
  }
  if (allowed.empty()) return answer_with(error_reply(404, "There is nothing under this address."));
  return answer_with(error_reply(405, "This address takes other methods: " + allowed + ".").with("Allow", allowed));
}

Task<void> Routes::serve(Exchange& exchange, Caller caller) const {
  Result<Reply> reply = co_await begin(exchange, caller);
  if (exchange.has_begun()) co_return;
  if (!reply) reply = error_reply(reply.error());
  (void)co_await exchange.answer(std::move(*reply));
}

}  // namespace mendfs::gateway

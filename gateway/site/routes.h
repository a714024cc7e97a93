// Which function answers which request. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/task.h"
#include "gateway/files/account.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway {

/// What a pattern's "*" stood for: one name for each, decoded; the names behind "**", each; all that stands behind
/// "***" as one text, whatever is in it.
using Arguments = std::vector<std::string>;
/// The answer to give, unless the exchange has begun one. An error becomes one too.
using Answer = Task<Result<Reply>>;
using Action = std::function<Answer(Exchange&, Arguments)>;

/// Whom the Guard has let in.
struct Caller {
  std::optional<Account> account;  // none: it acts as the gateway's own user
  bool is_guest = false;           // has neither the cluster key nor a login, and reaches only is_for_guests() routes
  bool is_admin() const { return !account || account->is_admin; }
  bool is_visitor() const { return account && account->grant.is_visitor; }
};
/// The caller lives until the answer is given.
using UserAction = std::function<Answer(Exchange&, const Caller&, Arguments)>;

class Routes {
 public:
  /// `pattern`: "/files/*", "/fs/**". A GET also answers HEAD. For administrators: others get 403.
  void add(std::string method, std::string_view pattern, Action action);
  /// The same for all who are let in, but those who come by a link.
  void add_for_users(std::string method, std::string_view pattern, UserAction action);
  /// The same for just those.
  void add_for_visitors(std::string method, std::string_view pattern, UserAction action);

  /// Answers the request: also 404 where nothing is, and 405 where other methods would do.
  /// A read-only caller reaches only the routes of methods that read.
  Task<void> serve(Exchange& exchange, Caller caller) const;

 private:
  struct Route {
    std::string method;
    std::vector<std::string> pattern;
    UserAction action;
    bool is_for_visitors = false;
  };
  Answer begin(Exchange& exchange, const Caller& caller) const;

  std::vector<Route> routes_;
};

}  // namespace mendfs::gateway

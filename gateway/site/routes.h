// Which function answers which request. Loop thread only.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "env/task.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway {

/// What a pattern's "*" stood for: one name for each, decoded; the names behind "**", each; all that stands behind
/// "***" as one text, whatever is in it.
using Arguments = std::vector<std::string>;
/// The answer to give, unless the exchange has begun one. An error becomes one too.
using Answer = Task<Result<Reply>>;
using Action = std::function<Answer(Exchange&, Arguments)>;

class Routes {
 public:
  /// `pattern`: "/files/*", "/fs/**". A GET also answers HEAD.
  void add(std::string method, std::string_view pattern, Action action);

  /// Answers the request: also 404 where nothing is, and 405 where other methods would do.
  Task<void> serve(Exchange& exchange) const;

 private:
  struct Route {
    std::string method;
    std::vector<std::string> pattern;
    Action action;
  };
  Answer begin(Exchange& exchange) const;

  std::vector<Route> routes_;
};

}  // namespace mendfs::gateway

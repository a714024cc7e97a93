#include "gateway/site/home.h"

#include <utility>

namespace mendfs::gateway {
namespace {

Answer answer_in_home(Exchange& exchange, Home whole, const HomeAction* action, Path path) {
  const std::optional<Account>& account = whole.caller.account;
  if (!account) co_return co_await (*action)(exchange, whole, std::move(path));
  // A key for some buckets may list its home, but not lock it, copy it or set its properties.
  if (!only_reads(exchange.request().method)) MENDFS_CO_TRY_VOID(account->grant.check_covers(path));
  Tree tree(whole.tree, *account);
  Uploads uploads(whole.uploads, tree);
  Home home{whole.caller, tree, uploads};
  co_return co_await (*action)(exchange, home, std::move(path));
}

}  // namespace

UserAction in_home(Tree& tree, Uploads& uploads, HomeAction action) {
  return [&tree, &uploads, action = std::move(action)](Exchange& exchange, const Caller& caller, Arguments path) {
    const Home whole{caller, tree, uploads};
    return answer_in_home(exchange, whole, &action, std::move(path));
  };
}

}  // namespace mendfs::gateway

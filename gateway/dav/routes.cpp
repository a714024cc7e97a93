#include "gateway/dav/routes.h"

#include <memory>
#include <utility>

#include "gateway/dav/methods.h"

namespace mendfs::gateway::dav {
namespace {

using DavMethod = Answer (*)(Call&);

constexpr std::pair<const char*, DavMethod> kDavMethods[] = {
    {"OPTIONS", &answer_options},     {"GET", &answer_get},   {"PUT", &answer_put},      {"MKCOL", &answer_mkcol},
    {"DELETE", &answer_delete},       {"COPY", &answer_copy}, {"MOVE", &answer_move},    {"PROPFIND", &answer_propfind},
    {"PROPPATCH", &answer_proppatch}, {"LOCK", &answer_lock}, {"UNLOCK", &answer_unlock}};

Answer answer_call(DavMethod method, Exchange& exchange, Home& home, Locks* locks, Path path) {
  Call call(exchange, home, *locks, std::move(path));
  const Result<void> holds = co_await call.check_if();
  if (!holds) co_return refusal(holds.error());
  Result<Reply> reply = co_await method(call);
  if (!reply) co_return refusal(reply.error());
  co_return reply;
}

}  // namespace

void add_routes(Routes& routes, Tree& tree, Uploads& uploads) {
  const auto locks = std::make_shared<Locks>(tree.loop());
  for (const auto& one : kDavMethods) {
    const auto action = [locks, method = one.second](Exchange& exchange, Home& home, Path path) {
      return answer_call(method, exchange, home, locks.get(), std::move(path));
    };
    routes.add_for_users(one.first, std::string(kPrefix) + "/**", in_home(tree, uploads, action));
  }
}

}  // namespace mendfs::gateway::dav

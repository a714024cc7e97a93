#include "gateway/dav/routes.h"

#include <sys/stat.h>

#include <memory>
#include <utility>

#include "gateway/dav/methods.h"
#include "gateway/dav/whole_trees.h"

namespace mendfs::gateway::dav {
namespace {

using DavMethod = Answer (*)(Call&);

constexpr std::pair<const char*, DavMethod> kDavMethods[] = {
    {"OPTIONS", &answer_options},     {"GET", &answer_get},   {"PUT", &answer_put},      {"MKCOL", &answer_mkcol},
    {"DELETE", &answer_delete},       {"COPY", &answer_copy}, {"MOVE", &answer_move},    {"PROPFIND", &answer_propfind},
    {"PROPPATCH", &answer_proppatch}, {"LOCK", &answer_lock}, {"UNLOCK", &answer_unlock}};

Task<Result<void>> check_call(Call* call, DavMethod method) {
  MENDFS_CO_TRY_VOID(check_is_shown(call->path));
  const bool makes_name = method == &answer_put || method == &answer_mkcol;
  if (!makes_name && call->exchange.request().path.ends_with('/')) {
    const Result<protocol::Attributes> found = co_await call->tree.find(call->path);
    if (found && S_ISREG(found->mode)) co_return Error{ErrorCode::NotFound, "there is no such folder, only a file"};
  }
  MENDFS_CO_TRY_VOID(co_await call->review_locks(call->path));
  co_return co_await call->check_if();
}

Answer answer_call(DavMethod method, Exchange& exchange, Home& home, Locks* locks, Path path) {
  Call call(exchange, home, *locks, std::move(path));
  const Result<void> holds = co_await check_call(&call, method);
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
    // Some clients ask the root of a server whether it speaks WebDAV.
    if (one.second == &answer_options) routes.add_for_users(one.first, "/", in_home(tree, uploads, action));
  }
}

}  // namespace mendfs::gateway::dav

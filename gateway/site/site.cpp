#include "gateway/site/site.h"

#include <optional>
#include <utility>

#include "gateway/files/metered_request.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

Task<Result<void>> check_still_admin(Guard* guard, Exchange* exchange) {
  const Admission now = co_await guard->admit(exchange);
  const bool is_read_only = now.caller.account && now.caller.account->grant.is_read_only;
  if (!now.refusal && now.caller.is_admin() && (!is_read_only || only_reads(exchange->request().method)))
    co_return Result<void>{};
  co_return Error{ErrorCode::AccessDenied, "your key has ended while the request was under way"};
}

}  // namespace

Task<void> Site::serve(Exchange& exchange) {
  Admission admission = co_await guard_.admit(&exchange);
  if (!admission.refusal &&
      !equals_in_any_case(exchange.request().find("Content-Encoding").value_or("identity"), "identity"))
    admission.refusal = error_reply(415, "Bodies are stored as they come: send this one without a Content-Encoding.");
  if (admission.refusal) {
    (void)co_await exchange.answer(std::move(*admission.refusal));
    co_return;
  }
  // The routes for administrators work without a Tree of the account, which would notice its end.
  if (admission.caller.account && admission.caller.is_admin())
    exchange.check_sender([this, &exchange] { return check_still_admin(&guard_, &exchange); });
  protocol::LoadUser user;
  if (admission.caller.account)
    user.account = admission.caller.account->name;
  else
    user.uid = own_uid_;
  std::optional<MeteredRequest> metered;
  // The page "Load" asks for these, and is not to show itself.
  const std::string& path = exchange.request().path;
  if (path != "/api/load" && path != "/api/status") metered.emplace(loop_, load_, exchange, user);
  co_await routes_.serve(exchange, std::move(admission.caller));
}

Reply Site::reply_to(const Refusal& refusal) const { return error_reply(refusal.status, refusal.sentence); }

}  // namespace mendfs::gateway

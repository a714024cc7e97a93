#include "gateway/site/site.h"

#include <utility>

#include "gateway/site/replies.h"

namespace mendfs::gateway {

Task<void> Site::serve(Exchange& exchange) {
  std::optional<Reply> refusal = co_await guard_.refuse(&exchange);
  if (refusal) {
    (void)co_await exchange.answer(std::move(*refusal));
    co_return;
  }
  co_await routes_.serve(exchange);
}

Reply Site::reply_to(const Refusal& refusal) const { return error_reply(refusal.status, refusal.sentence); }

}  // namespace mendfs::gateway

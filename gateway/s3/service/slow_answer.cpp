#include "gateway/s3/service/slow_answer.h"

#include <chrono>
#include <utility>

#include "gateway/files/patience.h"
#include "gateway/s3/wire/documents.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr Duration kSpaceEvery = std::chrono::seconds(10);
/// The size of the answer is told at its beginning: spaces for five days, and the document. Spaces fill the rest.
constexpr std::size_t kSpacesMax = 44u << 10;
constexpr std::size_t kSlowAnswerSize = 64u << 10;

}  // namespace

Task<Result<Reply>> answer_slowly(Loop& loop, Exchange& exchange, std::string request_id, Task<Result<Reply>> work) {
  auto done = make_promise<Result<Reply>>(loop);
  Scope scope;
  scope.spawn(gateway::detail::tell(std::move(work), done.first));
  std::optional<Result<Reply>> result = co_await done.second.until(loop.now() + kSpaceEvery);
  if (result) co_return std::move(*result);
  exchange.begin(200, {{"Content-Type", "application/xml"}, {"x-amz-request-id", request_id}}, kSlowAnswerSize);
  std::size_t sent = 0;
  while (!result) {
    const std::string_view filler = sent == 0 ? kXmlDeclaration : " ";
    if (sent < kSpacesMax) {
      // A client that has left will ask again, and may find the work done.
      (void)co_await exchange.write(Buffer::copy_of(bytes_of(filler)));
      sent += filler.size();
    }
    result = co_await done.second.until(loop.now() + kSpaceEvery);
  }
  const Reply reply = result->ok() ? std::move(**result) : error_reply(failure_of(result->error()), request_id);
  std::string rest = reply.body.substr(kXmlDeclaration.size());
  rest.resize(kSlowAnswerSize - sent, ' ');
  MENDFS_CO_TRY_VOID(co_await exchange.write(Buffer::copy_of(bytes_of(rest))));
  co_return Reply();
}

}  // namespace mendfs::gateway::s3

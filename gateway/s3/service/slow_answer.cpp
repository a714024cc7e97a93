#include "gateway/s3/service/slow_answer.h"

#include <chrono>
#include <utility>

#include "env/within.h"
#include "gateway/s3/wire/documents.h"

namespace mendfs::gateway::s3 {
namespace {

/// Amazon's SDK for C++, and so pyarrow, gives up after 3 s with less than a byte a second.
constexpr Duration kSilentMax = std::chrono::seconds(2);
constexpr Duration kSpaceEvery = std::chrono::milliseconds(500);

}  // namespace

Task<Result<Reply>> answer_slowly(Loop& loop, Exchange& exchange, std::string request_id, Task<Result<Reply>> work) {
  auto done = make_promise<Result<Reply>>(loop);
  Scope scope;
  scope.spawn(mendfs::detail::tell(std::move(work), done.first));
  std::optional<Result<Reply>> result = co_await done.second.until(loop.now() + kSilentMax);
  if (result) co_return std::move(*result);
  exchange.begin_chunks(200, {{"Content-Type", "application/xml"}, {"x-amz-request-id", request_id}});
  Result<void> sent = co_await exchange.write_chunk(Buffer::copy_of(bytes_of(kXmlDeclaration)));
  // The work goes on if the client has left. The client will ask again, and may find it done.
  while (!result) {
    if (sent) sent = co_await exchange.write_chunk(Buffer::copy_of(bytes_of(" ")));
    result = co_await done.second.until(loop.now() + kSpaceEvery);
  }
  if (!sent) co_return sent.error();
  const Reply reply = result->ok() ? std::move(**result) : error_reply(failure_of(result->error()), request_id);
  const std::string rest = reply.body.substr(kXmlDeclaration.size());
  MENDFS_CO_TRY_VOID(co_await exchange.write_chunk(Buffer::copy_of(bytes_of(rest))));
  MENDFS_CO_TRY_VOID(co_await exchange.end_chunks());
  co_return Reply();
}

}  // namespace mendfs::gateway::s3

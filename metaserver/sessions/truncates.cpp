#include "metaserver/sessions/truncates.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

using protocol::Attributes;
using protocol::SetAttributesRequest;

/// A restore may have taken sizes and write marks. Mounts report them again before they claim their locks. A truncate
/// before that could find nothing to cut off, and the old size would come back.
Result<bool> Truncates::may_lack_sizes(const SessionId& asking) {
  MENDFS_TRY(const std::vector<SessionId> sessions, leading_.names.sessions_to_claim());
  for (const SessionId& session : sessions) {
    MENDFS_TRY(const bool is_open, leading_.names.is_open(session));
    // The session that asks knows its own sizes.
    if (is_open && session != asking) return true;
  }
  return false;
}

Task<Result<void>> Truncates::until_sizes_are_back(SessionId asking) {
  const Time deadline = leading_.loop.now() + timing::kMetaCallTimeout * 4 / 5;
  while (leading_.loop.now() < deadline) {
    MENDFS_CO_TRY(const bool may_lack, may_lack_sizes(asking));
    if (!may_lack) co_return Result<void>();
    co_await leading_.feed.until_changed(deadline);
  }
  co_return Error{ErrorCode::Unavailable,
                  "the metadata was restored, and another mount has not said yet what it had written"};
}

/// A change of size that cuts nothing off does not wait for the dataservers.
Task<Result<Outcome>> Truncates::submit(SetAttributesRequest request, bool* may_be_cut) {
  if (request.size) MENDFS_CO_TRY_VOID(co_await until_sizes_are_back(request.call.session));
  const Result<bool> needs_cut = leading_.names.needs_cut(request);
  *may_be_cut = needs_cut.ok() && *needs_cut;
  SetAttributes command{request, *may_be_cut};
  Command::Body body = command;
  const Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
  if (command.may_cut || !outcome.ok() || outcome->code != ErrorCode::Unavailable) co_return outcome;
  // The file has grown meanwhile.
  *may_be_cut = command.may_cut = true;
  body = command;
  co_return co_await leading_.submitter.submit(std::move(body));
}

/// Another session that is writing may still write under the old cut number, so all its holders must know the new one
/// first.
Task<Result<void>> Truncates::until_safe(SetAttributesRequest request, Attributes attributes) {
  MENDFS_ASSERT(request.size.has_value());
  if (attributes.cuts.number() == 0) co_return Result<void>();
  cuts_.tell_cut(request.inode);
  MENDFS_CO_TRY(const std::vector<SessionId> writers, leading_.names.writers(request.inode));
  const bool alone = std::all_of(writers.begin(), writers.end(),
                                 [&](const SessionId& writer) { return writer == request.call.session; });
  if (alone) co_return Result<void>();
  // The wait ends before the mount gives this attempt up and asks again. Otherwise the connections of abandoned
  // attempts would pile up.
  const bool is_told = co_await cuts_.until_told(request.inode, leading_.loop.now() + timing::kMetaCallTimeout * 4 / 5);
  if (is_told) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable,
                  "another mount writes the file, and a dataserver that is offline must hear of its new size first"};
}

}  // namespace mendfs::metaserver

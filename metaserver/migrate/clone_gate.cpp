#include "metaserver/migrate/clone_gate.h"

#include <chrono>
#include <utility>
#include <vector>

#include "base/rare.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// The write mark of a file that was closed a moment ago is still to go.
constexpr Duration kMarksGoWithin = 4 * timing::kUnmarkAfter;
constexpr Duration kMarksLookEvery = std::chrono::milliseconds(10);
/// After this time the holders have synced by themselves.
constexpr Duration kSyncedAfter = 2 * timing::kDataSyncEvery;
/// No file has this content_change.
constexpr std::uint64_t kNoChange = UINT64_MAX;

}  // namespace

Task<Result<Outcome>> CloneGate::submit(protocol::CloneRequest request) {
  const Result<protocol::CloneRequest> prepared = co_await prepare(request);
  if (!prepared.ok()) co_return co_await refuse(request, prepared.error());
  Command::Body body = *prepared;
  co_return co_await leading_.submitter.submit(std::move(body));
}

Task<Result<Outcome>> CloneGate::refuse(protocol::CloneRequest request, Error why) {
  if (why.code == ErrorCode::Unavailable) co_return why;  // the mount asks again
  // This makes the command fail, and its reply is kept like any other.
  request.source_change = kNoChange;
  if (protocol::is_in_snapshot(request.source))
    if (const Result<SeenInode> seen = leading_.names.see(request.source)) request.source = seen->holder;
  Command::Body body = request;
  MENDFS_CO_TRY(Outcome outcome, co_await leading_.submitter.submit(std::move(body)));
  if (outcome.repeated) co_return outcome;
  co_return why;
}

Task<Result<protocol::CloneRequest>> CloneGate::prepare(protocol::CloneRequest request) {
  if (protocol::is_in_snapshot(request.source)) {
    // The clone is made from the inode that holds the snapshot's bytes. Nobody has that open for writing.
    MENDFS_CO_TRY(const SeenInode seen, leading_.names.see(request.source));
    request.source = seen.holder;
    request.size = std::min(request.size, seen.record.attributes.size);
  }
  const Time deadline = leading_.loop.now() + kMarksGoWithin;
  MENDFS_CO_TRY(InodeRecord source, leading_.names.record(request.source));
  while (!source.writers.empty() && leading_.loop.now() < deadline) {
    co_await sleep_for(leading_.loop, kMarksLookEvery);
    MENDFS_CO_TRY(source, leading_.names.record(request.source));
  }
  MENDFS_CO_TRY(const bool are_marks_back, leading_.names.are_marks_back());
  if (!are_marks_back) {
    rare_branch<"clone: a mount has not said yet what it writes">();
    co_return Error{ErrorCode::Busy, "the metadata was restored, and a mount has not said yet what it writes"};
  }

  // The command is refused if the source is written from here on.
  if (!request.source_change) request.source_change = source.attributes.content_change;
  if (source.is_file() && source.writers.empty()) {
    // A wrong clock can make the source look old, so the holders sync in any case. The clock only excuses those that
    // are away.
    const bool is_fresh = source.attributes.ctime > leading_.loop.wall_now() - kSyncedAfter.count();
    const auto absent = is_fresh ? LayerSettler::Absent::Fail : LayerSettler::Absent::AreLeftOut;
    const Result<void> synced =
        co_await settler_.sync_holders(source.attributes.layout, timing::kMetaCallTimeout / 2, absent);
    if (!synced.ok()) co_return Error{ErrorCode::Busy, "a dataserver does not say that it has synced it: try again"};
  }
  co_return request;
}

}  // namespace mendfs::metaserver

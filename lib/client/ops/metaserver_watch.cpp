#include "client/ops/metaserver_watch.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "client/base/retry.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

namespace {

/// The inodes for which the changes of others have to wait.
///
/// This mount's own calls can give its kernel more to forget of an inode without end. But all that the kernel had when
/// a change was heard runs out within timing::kCacheTrust. So the change waits no longer.
class UnfinishedInodes {
 public:
  void hear_of(const protocol::ChangesRequest::Answer& changes) {
    for (const InodeNumber inode : changes.inodes) told_since_.erase(inode);
    for (const protocol::NameState& name : changes.names) told_since_.erase(name.parent);
  }
  void hear_of_all() { told_since_.clear(); }

  /// `left`: those of which the kernel has something to forget.
  std::vector<InodeNumber> among(std::vector<InodeNumber> left, Time now) {
    const std::map<InodeNumber, Time> before = std::exchange(told_since_, {});
    for (const InodeNumber inode : left) told_since_[inode] = before.contains(inode) ? before.at(inode) : now;
    std::erase_if(left, [&](InodeNumber inode) { return now - told_since_.at(inode) >= timing::kCacheTrust; });
    return left;
  }

 private:
  std::map<InodeNumber, Time> told_since_;
};

}  // namespace

Task<void> MetaserverWatch::watch_changes(std::function<void(const std::vector<protocol::Recall>&)> on_recalls) {
  Retry retry(loop_);
  protocol::ChangesRequest request;
  UnfinishedInodes unfinished;
  for (;;) {
    if (std::exchange(request.view, meta_.view()) != meta_.view()) unfinished.hear_of_all();
    request.unfinished = unfinished.among(forgetting_.left(), loop_.now());
    const Time trusted_until = loop_.now() + timing::kCacheTrust;
    auto heard = co_await meta_.try_call(request, trusted_until);
    // What is unfinished is told again, and with it what is kept.
    if (!heard || request.unfinished.empty()) request.kept.clear();
    if (!heard || heard->reply.unknown) unfinished.hear_of_all();
    if (!heard) {
      cache_.reset();
      co_await retry.pause();
      continue;
    }
    retry.worked();
    request.epoch = heard->change.epoch;
    request.since = heard->reply.up_to;
    if (heard->reply.unknown) {
      cache_.reset();
    } else {
      const std::vector<InodeNumber> kept = cache_.changed_elsewhere(heard->reply);
      request.kept.insert(request.kept.end(), kept.begin(), kept.end());
    }
    unfinished.hear_of(heard->reply);
    inodes_.hear_of(heard->reply);
    on_recalls(heard->reply.recalls);
    // It was answered at once, and the next may be too.
    if (heard->reply.unknown) co_await sleep_for(loop_, timing::kRetryBackoffMin);
    // Nobody waits for a client that trusts nothing: what it keeps from now on must know of all that was done.
    if (is_caching_) cache_.begin(std::max(heard->as_of, heard->reply.up_to), trusted_until);
    co_await forgetting_.settle();
  }
}

void MetaserverWatch::look_again_at_all(bool is_new_session) {
  for (const auto& [inode, file] : inodes_.open_files()) background_.spawn(look_at(file, is_new_session));
}

Task<void> MetaserverWatch::look_at(File file, bool is_new_session) {
  const SessionId session = meta_.session();
  const std::uint64_t cut = file->attributes().cuts.number();
  const Result<void> refreshed = co_await inodes_.refresh(file);
  // The answer may tell of a truncate of this mount whose own answer is still on its way.
  if (is_new_session && file->is_being_cut()) (void)co_await file->metadata.lock();
  if (session != meta_.session()) co_return;  // and again: a later call looks
  if (!refreshed)
    writer_.drop(file, refreshed.error());
  else if (is_new_session && file->is_truncated_elsewhere_since(cut))
    writer_.drop(file, Error{ErrorCode::Io, "the file was truncated while the session was lost"});
  // A restore may have taken the mark. Where nothing is to be written any more, the report is enough.
  const bool is_written = file->use().writer_count > 0 || file->writes().has_queued();
  if (is_new_session || is_written) reporter_.forget_mark(file);
  // Before what is queued goes on under the new session.
  Result<void> marked;
  if (!file->is_gone() && is_written) marked = co_await reporter_.ensure_mark(file);
  if (session != meta_.session()) co_return;
  // The file was at rest for a while, so a snapshot or a clone may have its bytes.
  if (is_new_session && !marked) writer_.drop(file, marked.error());
  writer_.go_on_under(file, session);
}

}  // namespace mendfs::client

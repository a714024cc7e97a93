#include "client/succession.h"

#include <algorithm>
#include <utility>

#include "client/base/retry.h"
#include "protocol/common/timing.h"
#include "protocol/meta/take_over.h"

namespace mendfs::client {

namespace {

/// Each worker numbers its calls and its handles in a range of its own, of so many bits.
constexpr int kCallNumberBits = 44;
constexpr int kHandleNumberBits = 39;
constexpr auto kHandOverLookEvery = std::chrono::milliseconds(5);
constexpr std::size_t kHandOverQueueGrowth = 1U << 20;
constexpr protocol::LockOwner kRightToAppend{.session = {}, .number = 0, .kind = protocol::LockKind::Append};

protocol::ReportRequest report_of(const FileNote& note) {
  protocol::ReportRequest report;
  report.inode = note.attributes.inode;
  report.cut = note.attributes.cuts.number();
  if (note.committed_end > note.attributes.size) report.size = note.committed_end;
  report.has_holes = note.has_holes;
  note.unreported.write_to(&report);
  return report;
}

Task<void> tell_of_upgrade(MetaClient& meta, Time deadline) {
  protocol::TakeOverRequest request;
  request.before = meta.session();
  (void)co_await meta.try_call(request, deadline);
}

}  // namespace

/// Before a session is open: its first renewal says which deleted files are still in use.
Result<bool> Filesystem::Succession::read(Ledger& ledger) {
  parts_.inodes.ledger = parts_.lock_table.ledger = &ledger;
  MENDFS_TRY(const auto mount, ledger.read<MountNote>());
  if (mount.empty()) return false;
  MENDFS_TRY(files_, ledger.read<FileNote>());
  MENDFS_TRY(const auto handles, ledger.read<HandleNote>());
  MENDFS_TRY(auto locks, ledger.read<LocksNote>());

  parts_.note = mount.begin()->second;
  const std::uint64_t worker = ++parts_.note.worker;
  ledger.put(0, parts_.note);
  parts_.meta.number_from(worker << kCallNumberBits);
  parts_.sender.number_from(worker << kCallNumberBits);
  parts_.lock_protocol.number_from(worker << kCallNumberBits);
  parts_.handles.number_from(worker << kHandleNumberBits);

  for (const auto& [inode, note] : files_) parts_.inodes.inherit(note);
  for (const auto& [id, note] : handles) parts_.handles.inherit(id, note);
  for (auto& [inode, note] : locks) {
    std::erase_if(note.taken, [&](const LocksNote::Taken& taken) { return !handles.contains(taken.handle); });
    parts_.lock_table.inherit(inode, note);
  }
  std::set<InodeNumber> lost;
  for (const auto& [inode, note] : files_)
    if (note.has_queued) lost.insert(inode);
  lose_bytes(lost);
  return true;
}

void Filesystem::Succession::lose_bytes(const std::set<InodeNumber>& files) {
  for (const InodeNumber inode : files)
    parts_.log.error("write lost file={} reason=\"the worker of the mount has died\"", inode);
  parts_.handles.cut_off(files);
}

/// Fails only if this program cannot work with the metaserver's release. The keeper then tries the installed program.
Task<Result<protocol::OpenSessionRequest::Answer>> Filesystem::Succession::open_session(
    protocol::OpenSessionRequest request) {
  std::vector<SessionId>& unfenced = parts_.note.unfenced;
  const std::size_t inherited = unfenced.size();
  for (Retry retry(parts_.loop);;) {
    if (request.call.session.is_zero() && !request.follows.is_zero()) {
      // If this worker dies before the answer, the next one must fence the session. Otherwise the session would lapse
      // like that of a vanished mount, for which deleted files are kept.
      request.call.session = parts_.meta.new_session_id();
      unfenced.resize(inherited);
      unfenced.push_back(request.call.session);
      parts_.inodes.ledger->put(0, parts_.note);
    }
    Result<protocol::OpenSessionRequest::Answer> answer = co_await parts_.meta.open_session(request);
    if (answer || answer.code() == ErrorCode::NotSupported) co_return answer;
    parts_.log.warn("calls wait, as the filesystem cannot be reached reason=\"{}\"", answer.error().message);
    // A session that has lapsed is refused. Any other one may be open, though no answer came.
    request.call.session = answer.code() == ErrorCode::Refused ? SessionId() : parts_.meta.session();
    co_await retry.pause();
  }
}

Task<Result<void>> Filesystem::Succession::begin_patiently() {
  protocol::OpenSessionRequest request = parts_.opening();
  MENDFS_CO_TRY(const auto opened, co_await open_session(std::move(request)));
  parts_.start(opened);
  co_return Result<void>();
}

Task<Result<void>> Filesystem::Succession::take_over() {
  const SessionId before = parts_.note.session;
  protocol::OpenSessionRequest request = parts_.opening();
  request.addresses.clear();  // they may have changed, and must not make a new filesystem
  request.follows = before;
  if (parts_.note.is_handed_over) request.call.session = before;
  MENDFS_CO_TRY(const auto opened, co_await open_session(std::move(request)));
  if (opened.cluster != parts_.note.cluster)
    co_return Error{ErrorCode::Refused, "the metaserver has another filesystem than the one that was mounted"};

  if (parts_.meta.session() == before) {
    inherit_appends();
    parts_.background.spawn(tell_of_upgrade(parts_.meta, parts_.loop.now() + timing::kMetaCallTimeout));
  } else {
    MENDFS_CO_TRY_VOID(co_await bury(before));
  }
  for (const auto& [inode, file] : parts_.inodes.open_files()) parts_.writer.go_on_under(file, parts_.meta.session());
  parts_.note.is_handed_over = false;
  // This sets the write marks again. Only calls for a file wait until the metaserver tells of it.
  parts_.start(opened);
  co_return Result<void>();
}

/// The rights to closed files end with the claim. They may be thousands, and all changes wait while a claim is applied.
void Filesystem::Succession::inherit_appends() {
  for (const auto& [inode, locked] : parts_.lock_table.files()) {
    const File file = parts_.inodes.find(inode);
    if (file != nullptr && file->use().writer_count > 0) {
      parts_.appends.inherit(inode);
      continue;
    }
    locked->held.release(kRightToAppend, {});
    parts_.lock_table.save(*locked);
    if (file != nullptr) Writer::set_appending(file, false);
  }
}

/// This worker may die anywhere in between. The ledger always names a session that has the locks, and all to be fenced.
/// Requires: open_session() has put the new session last among those.
Task<Result<void>> Filesystem::Succession::bury(SessionId dead) {
  MountNote& note = parts_.note;
  const SessionId heir = parts_.meta.session();
  parts_.handles.doubt_names(parts_.loop.now() + timing::kCacheTrust);
  note.is_handed_over = false;
  parts_.inodes.ledger->put(0, note);

  MENDFS_CO_TRY_VOID(co_await report_for(dead));
  MENDFS_CO_TRY(const bool has_locks, co_await claim_locks_of(dead));
  if (!has_locks || parts_.meta.session() != heir) parts_.locks.lose_all();
  note.unfenced.back() = dead;
  parts_.save();

  for (; !note.unfenced.empty(); note.unfenced.pop_back()) MENDFS_CO_TRY_VOID(co_await fence(note.unfenced.back()));
  if (parts_.meta.session() != heir) parts_.locks.lose_all();
  // The kernel has the pages of bytes that are lost, and has missed a truncate that was not answered.
  for (const auto& [inode, file] : parts_.inodes.open_files())
    if (file->use().writer_count > 0 || file->use().has_untold_loss) parts_.kernel.drop_pages(inode);
  co_return Result<void>();
}

/// Until a leader answers. Fails if that shuts this program out. The request may be carried out several times.
template <class Request>
Task<Result<protocol::MetaReply>> Filesystem::Succession::call_for(SessionId dead, Request request) {
  for (Retry retry(parts_.loop);;) {
    Result<protocol::MetaReply> reply =
        co_await parts_.meta.try_for_the_dead(dead, request, parts_.loop.now() + timing::kMetaCallTimeout);
    if (reply.code() == ErrorCode::Refused) co_return reply;
    if (reply && reply->level > newest_level()) co_return too_new("the filesystem", reply->level);
    if (reply && reply->code != ErrorCode::Unavailable && reply->code != ErrorCode::OutcomeUnknown) co_return reply;
    co_await retry.pause();
  }
}

/// Programs also guard other files with a lock, as SQLite does its journal, and no error would tell them of its loss.
/// If the dead session is still open after the claim, nobody else can have had these locks in between.
Task<Result<bool>> Filesystem::Succession::claim_locks_of(SessionId dead) {
  for (const auto& [inode, file] : parts_.lock_table.files()) {
    // The right to append ends when the size is recovered.
    file->held.release(kRightToAppend, {});
    parts_.lock_table.save(*file);
  }
  protocol::ClaimLocksRequest request;
  request.files = parts_.lock_table.all_locks();
  if (request.files.empty()) co_return true;
  const auto claimed = co_await parts_.meta.call(std::move(request));
  MENDFS_CO_TRY(const bool were_held, co_await is_open(dead));
  co_return claimed.ok() && were_held;
}

Task<Result<bool>> Filesystem::Succession::is_open(SessionId dead) {
  const protocol::StatFsRequest any;
  MENDFS_CO_TRY(const protocol::MetaReply reply, co_await call_for(dead, any));
  co_return reply.code == ErrorCode::Ok;
}

/// The recovery of a size ends at a hole, or before the last append. The ledger knows better.
Task<Result<void>> Filesystem::Succession::report_for(SessionId dead) {
  std::vector<File> files;
  for (const auto& [inode, note] : files_) {
    const File file = parts_.inodes.find(inode);
    // Until its size is reported or recovered, nobody is told of a file that the dead worker has made.
    const bool is_owed = (note.attributes.mode & protocol::kSizeIsOwed) != 0 && file->use().handle_count > 0;
    if (file->is_to_report() || is_owed) files.push_back(file);
  }
  for (std::size_t next = 0; next < files.size();) {
    protocol::ReportManyRequest request;
    while (next < files.size() && request.reports.size() < protocol::ReportManyRequest::kCountMax)
      request.reports.push_back(report_of(files_.at(files[next++]->inode)));
    MENDFS_CO_TRY(const protocol::MetaReply reply, co_await call_for(dead, std::move(request)));
    if (reply.code != ErrorCode::Ok) break;
    for (const protocol::Attributes& known : reply.touched.inodes) {
      const auto note = files_.find(known.inode);
      if (note == files_.end()) continue;
      note->second.attributes = known;
      parts_.reporter.record_report(parts_.inodes.find(known.inode), known, reply.epoch);
    }
  }
  std::set<InodeNumber> lost;
  for (const File& file : files) {
    const FileNote& note = files_.at(file->inode);
    if (!note.is_appending || !file->is_longer_than_reported()) continue;
    // Other mounts may append over what is not reported.
    Writer::give_up_unreported(file);
    if (note.has_queued)
      file->save();
    else
      lost.insert(file->inode);
  }
  lose_bytes(lost);
  for (const auto& [inode, file] : parts_.inodes.open_files()) Writer::set_appending(file, false);
  co_return Result<void>();
}

Task<Result<void>> Filesystem::Succession::fence(SessionId dead) {
  for (Retry retry(parts_.loop);;) {
    protocol::TakeOverRequest request;
    request.before = dead;
    const auto answer = co_await parts_.meta.try_call(request, parts_.loop.now() + timing::kMetaCallTimeout);
    if (answer) co_return Result<void>();
    const bool is_passing = answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown;
    // This question fails if the filesystem has shut this program out, which no further attempt would change.
    if (!is_passing) MENDFS_CO_TRY_VOID(co_await is_open(dead));
    co_await retry.pause();
  }
}

Task<void> Filesystem::Succession::prepare_hand_over() {
  // After a crash the kernel may still cache names from the dead worker, and the next worker would trust them.
  const Time names_expire = parts_.handles.names_doubted_until();
  if (parts_.loop.now() < names_expire) co_await sleep_until(parts_.loop, names_expire);
  parts_.watch.set_caching(false);
  parts_.background.spawn(parts_.read_times.tell());
  while (!parts_.forgetting.left().empty()) co_await sleep_for(parts_.loop, kHandOverLookEvery);
}

bool Filesystem::Succession::settle() {
  // On a slow network it takes several pauses to empty the queue, so it must not fill up between them.
  parts_.writer.limit_queue(std::min(parts_.writer.queued_size() + kHandOverQueueGrowth, timing::kQueuedBytesMax));
  for (const auto& [inode, file] : parts_.inodes.open_files())
    if (file->writes().has_queued()) parts_.writer.send_now(file);
  parts_.report_delivered();
  const auto is_changing = [](const auto& entry) {
    return entry.second->releases > 0 || entry.second->deciding.is_locked() || entry.second->invalidating.is_locked();
  };
  return parts_.is_drained() && !parts_.meta.has_unanswered() && parts_.meta.has_lease() &&
         parts_.forgetting.left().empty() && std::ranges::none_of(parts_.lock_table.files(), is_changing);
}

bool Filesystem::Succession::hand_over() {
  parts_.handles.save_all();
  for (const auto& [inode, file] : parts_.inodes.open_files()) file->save();
  for (const auto& [inode, file] : parts_.lock_table.files()) parts_.lock_table.save(*file);
  if (parts_.inodes.ledger->has_overflowed()) return false;
  parts_.note.is_handed_over = true;
  parts_.save();
  return true;
}

void Filesystem::Succession::cancel_hand_over() {
  parts_.watch.set_caching(true);
  parts_.writer.limit_queue(timing::kQueuedBytesMax);
}

}  // namespace mendfs::client

#include "client/write/attribute_setter.h"

#include <sys/stat.h>

#include <optional>
#include <utility>

#include "base/assert.h"
#include "client/base/errors.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {

using protocol::Attributes;
using protocol::SetAttributesRequest;

namespace {

/// A truncate must not depend on a dataserver that is away or full.
constexpr auto kVersionWait = std::chrono::milliseconds(100);

/// Returns true if the request only sets the owner that the file has already. Even such a chown takes privileges away,
/// so a file that has any does not count.
bool sets_same_owner(const SetAttributesRequest& request, const Attributes& known) {
  if (request.mode || request.size || request.atime || request.mtime || request.clear_suid) return false;
  if ((known.mode & (S_ISUID | S_ISGID | protocol::kHasCapability)) != 0) return false;
  return request.uid.value_or(known.uid) == known.uid && request.gid.value_or(known.gid) == known.gid;
}

}  // namespace

Task<Result<Attributes>> AttributeSetter::set_attributes(SetAttributesRequest request,
                                                         MetaClient::Condition condition) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  if (request.size && *request.size > kFileSizeMax) co_return Error{ErrorCode::FileTooBig, "beyond the largest file"};
  Task<Result<Attributes>> work = set(request, std::move(condition));
  co_return co_await background_.run(std::move(work));
}

Task<Result<Attributes>> AttributeSetter::set(SetAttributesRequest request, MetaClient::Condition condition) {
  const InodeNumber inode = request.inode;
  if (request.atime) co_await read_times_.forget(inode);
  if (const File file = inodes_.find(inode)) {
    Task<Result<Attributes>> work = set_on_open_file(file, request, &condition);
    co_return co_await std::move(work);
  }
  MENDFS_CO_TRY(const auto answer, co_await meta_.call(request, inode));
  co_return inodes_.view(answer.reply, answer.change.epoch);
}

Task<Result<Attributes>> AttributeSetter::set_on_open_file(File file, SetAttributesRequest request,
                                                           const MetaClient::Condition* condition) {
  // SQLite makes such a chown of each journal, so it should cost no round trip.
  if (sets_same_owner(request, file->attributes()) && reporter_.may_owe(*file) && meta_.has_lease() &&
      !file->metadata.is_locked()) {
    reporter_.record_same_owner(file);
    co_return file->view();
  }
  // A program that sets times, owner or mode has mostly finished writing.
  writer_.send_now(file);
  // The version that a truncate to nothing may leave ends where the delivered writes do.
  if (request.size == 0U && file->size() > file->attributes().size) co_await until_delivered(file, kVersionWait);
  // The rollback of a lost write comes first, or a longer file would show the bytes that it has to cut off.
  if (request.size) co_await writer_.until_cut_off(file);
  const Mutex::Lock lock = co_await file->metadata.lock();
  MENDFS_CO_TRY(const bool is_added, co_await add_to_report(file, &request));
  if (is_added) co_return file->view();
  for (;;) {
    const std::uint64_t epoch = file->epoch();
    MENDFS_CO_TRY_VOID(co_await set_by_itself(file, request, condition));
    // A restore may have taken the size that was reported. Then the metaserver has seen nothing to cut off.
    if (!request.size || file->writes().end() <= *request.size || file->epoch() == epoch) co_return file->view();
  }
}

/// Adds the request to the pending report of a write. Returns false if it has to be sent by itself.
Task<Result<bool>> AttributeSetter::add_to_report(File file, const SetAttributesRequest* request) {
  if (request->size || request->clear_suid || !Reporter::has_write_to_report(*file)) co_return false;
  Unreported wanted;
  wanted.set(*request, meta_.wall_now());
  // The change can wait only while the file has a writer. After close(2), nobody may be left to report it.
  if (!wanted.changes_mode_or_owner(file->attributes()) && file->use().writer_count > 0) {
    reporter_.add_attributes(file, *request);
    co_return true;
  }
  // Others must see this now, or it must not be lost. The report then tells all that close would tell, if this was the
  // end of the writing.
  const auto can_close = [&] {
    return Reporter::has_write_to_report(*file) && file->use().writer_count <= 1 && !file->writes().has_given_up();
  };
  if (!can_close()) co_return false;
  co_await until_delivered(file, timing::kReportWait);
  if (file->writes().has_queued()) co_return false;
  MENDFS_CO_TRY_VOID(co_await reporter_.confirm(file));
  if (file->writes().has_queued() || !can_close()) co_return false;
  reporter_.add_attributes(file, *request);
  MENDFS_CO_TRY_VOID(co_await reporter_.send_report(file, true, Reporter::Asked::ByTheKernel));
  co_return true;
}

Task<void> AttributeSetter::until_delivered(File file, Duration patience) {
  for (const Time deadline = loop_.now() + patience; file->writes().has_queued();) {
    auto changed = file->changed.next();
    const std::optional<Unit> news = co_await changed.until(deadline);
    if (!news) co_return;
  }
}

Task<Result<void>> AttributeSetter::set_by_itself(File file, SetAttributesRequest request,
                                                  const MetaClient::Condition* condition) {
  // The lock lets one truncate of a file through at a time.
  MENDFS_ASSERT(file->metadata.is_locked() && !file->is_being_cut());
  const std::optional<std::uint64_t> size = request.size;
  const auto cuts_unreported = [&] { return size && *size < file->size() && file->attributes().size < file->size(); };
  // The version that a truncate to nothing may leave needs the time of the last write.
  if (cuts_unreported() || (size == 0U && file->size() > 0 && file->is_to_report()))
    MENDFS_CO_TRY_VOID(co_await reporter_.send_report(file, false, Reporter::Asked::ByNobody, condition));
  std::optional<Writer::Pause> pause;
  if (size) pause.emplace(file);
  const std::uint64_t cut_before = file->attributes().cuts.number();
  SetAttributesRequest message = request;
  message.cuts_writes = cuts_unreported();
  auto answer = co_await meta_.call(message, file->inode, condition);
  pause.reset();
  if (!answer) {
    writer_.send_now(file);
    co_return answer.error();
  }
  file->learn(answer->reply, answer->change.epoch);
  if (size && file->attributes().cuts.number() != cut_before) writer_.cut(file, *size);
  writer_.send_now(file);
  Reporter::remove_attributes(file, request);
  co_return Result<void>{};
}

}  // namespace mendfs::client

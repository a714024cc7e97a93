#include "client/ops/file_io.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "block/placement.h"
#include "client/base/errors.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {
namespace {

/// Of a read at the end of a file that becomes longer meanwhile.
constexpr int kRoundsMax = 4;
/// Open files can be written while the metaserver is away, by the room that it has told last.
constexpr auto kRoomWaitMax = std::chrono::milliseconds(500);

Result<void> all_succeeded(const std::vector<Result<void>>& results) {
  for (const Result<void>& result : results)
    if (!result) return result;
  return {};
}

std::set<Range> ranges_with_bytes(const OpenFile& file) {
  const Layout& layout = file.layout();
  std::set<Range> ranges;
  for (const BlockIndex block : column_starts(0, (file.size() + layout.block_size - 1) / layout.block_size, layout))
    ranges.insert(range_of(block, layout));
  return ranges;
}

/// A dataserver syncs its log in order. So the fsync of this mount's own write to a range also covers all that other
/// mounts wrote there before.
void erase_ranges_written_here(const OpenFile& file, std::set<Range>* ranges) {
  for (const UnsyncedPart& part : file.unsynced().parts()) ranges->erase(part.written.range);
  for (const auto& [range, piece] : file.writes().queued_pieces(0, file.size()).pieces) ranges->erase(range);
}

}  // namespace

/// The kernel shows zeros where a read of what it takes to be there brings less. While this mount cuts the file, and
/// until the thread that asked for that has gone on, the kernel goes by the old size: whoever reads then is answered
/// when it knows the new one.
Task<void> FileIo::until_kernel_knows_cut(File file, std::uint64_t read_end) {
  constexpr auto kTakesIn = std::chrono::milliseconds(20);  // for a thread that the front end cannot see
  constexpr auto kAskEvery = std::chrono::milliseconds(1);
  constexpr std::uint64_t kPage = 4096;  // the kernel asks for whole ones; where they are larger, some wait in vain
  const auto is_too_long = [&] { return read_end > (file->size() + kPage - 1) / kPage * kPage; };
  while (file->is_being_cut() && is_too_long()) {
    const Mutex::Lock cutting = co_await file->metadata.lock();
  }
  const Time known = file->cut_at() + kTakesIn;
  if (file->cut_at() > Time{} && loop_.now() < known && is_too_long()) co_await sleep_until(loop_, known);
  while (read_end > file->size() && kernel_.may_miss_cut(file->inode, file->size()))
    co_await sleep_for(loop_, kAskEvery);
}

Task<Result<Buffer>> FileIo::read(HandleId id, std::uint64_t offset, std::uint32_t size) {
  MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find(id));
  const File file = handle->file;
  if (size == 0) co_return Buffer();
  if (file->is_only_noted()) MENDFS_CO_TRY_VOID(co_await inodes_.refresh_uncut(file));
  kernel_.kept_pages.record_read(id, file->inode, offset, size);
  std::optional<ReadOrder::UnderWay> under_way;
  Result<Buffer> bytes = Buffer();
  // The bytes and the size that they are given out by are of the same cut. If not, there would be zeros where the file
  // was cut, and was written anew while the servers were asked. They also reach to the end that the file has by now:
  // the kernel may know that already, and would show zeros up to there. Whoever appends all the time keeps no reader
  // waiting.
  std::uint64_t end = 0;
  const auto has_grown = [&] { return end < std::min(offset + size, file->size()); };
  std::optional<std::uint64_t> cut;
  for (int rounds = 0; cut != file->attributes().cuts.number() || (has_grown() && rounds < kRoundsMax); ++rounds) {
    under_way.reset();
    co_await until_kernel_knows_cut(file, offset + size);
    if (offset >= file->size()) MENDFS_CO_TRY_VOID(co_await inodes_.catch_up(file));
    if (offset >= file->size()) {
      co_await file->reads.until_answered();
      if (handle->has_lost_lock) co_return lost_lock();
      co_return Buffer();
    }
    under_way.emplace(file->reads);
    cut = file->attributes().cuts.number();
    end = std::min(offset + size, file->size());
    bytes = co_await read_ahead_.read(handle, offset, static_cast<std::uint32_t>(end - offset));
    if (!bytes) co_return bytes;
  }
  // Once a snapshot is deleted, the file with which it has shared these bytes may overwrite them.
  if (protocol::is_in_snapshot(file->inode)) MENDFS_CO_TRY_VOID(co_await inodes_.get_attributes(file->inode));
  if (handle->has_lost_lock) co_return lost_lock();
  if (!handle->flags.noatime) read_times_.record(file->view());
  // Bytes were given up meanwhile: nothing beyond the new end is given out.
  if (offset >= file->size()) co_return Buffer();
  co_return bytes->slice(0, std::min<std::uint64_t>(bytes->size(), file->size() - offset));
}

/// Whoever writes to a program takes its capabilities away. The kernel sees to that where it writes to its own cache.
Task<Result<void>> FileIo::drop_capability(File file) {
  protocol::RemoveXattrRequest request;
  request.inode = file->inode;
  request.name = protocol::kCapabilityName;
  const auto removed = co_await meta_.call(std::move(request), file->inode);
  if (!removed && removed.code() != ErrorCode::NoAttribute) co_return removed.error();
  co_return co_await inodes_.refresh_uncut(file);
}

/// Nothing is set aside for what is allocated, but what cannot be stored is refused. `size`: beyond the file's end.
Task<Result<void>> FileIo::check_space(std::uint64_t size) {
  if (size == 0) co_return Result<void>{};
  MENDFS_CO_TRY(const auto space, co_await meta_.call(protocol::StatFsRequest{}));
  // The metaserver knows nothing of the disks before the dataservers' first reports.
  const bool is_known = space.reply.total_bytes > 0;
  if (is_known && size > space.reply.room_max())
    co_return Error{ErrorCode::NoSpace, "more is to be allocated than the dataservers have free"};
  co_return Result<void>{};
}

Task<Result<void>> FileIo::ask_for_room(File file) {
  Rooms& rooms = inodes_.rooms;
  protocol::StatFsRequest request;
  request.at = file->inode;
  MENDFS_CO_TRY(const auto answer, co_await meta_.call(request, file->inode));
  rooms.learn(file, answer.rooms, answer.change.epoch);
  const std::vector<InodeNumber> before = rooms.directories_of(file);
  if (!answer.rooms.empty() || before.empty()) co_return Result<void>{};
  // Either it has left its quotas, or it is deleted.
  MENDFS_CO_TRY_VOID(co_await inodes_.refresh_uncut(file));
  std::vector<InodeNumber> left;
  for (const InodeNumber directory : before) {
    if (file->attributes().link_count > 0) break;
    request.at = directory;
    MENDFS_CO_TRY(const auto above, co_await meta_.call(request, file->inode));
    rooms.learn(above.rooms, above.change.epoch);
    if (std::ranges::count(above.rooms, directory, &protocol::Room::directory) > 0) left.push_back(directory);
  }
  rooms.set_directories(file, std::move(left));
  co_return Result<void>{};
}

Task<void> FileIo::ask_for_room_and_tell(File file, Promise<Unit> done) {
  (void)co_await ask_for_room(std::move(file));
  done.set(Unit{});
}

/// `more`: by which the file is to become longer. What the mount knows may be old, so it asks before it refuses.
Task<Result<void>> FileIo::check_quotas(File file, std::uint64_t more) {
  if (inodes_.rooms.begin_question(file, more)) {
    auto [promise, future] = make_promise<Unit>(loop_);
    background_.spawn(ask_for_room_and_tell(file, promise));
    (void)co_await future.until(loop_.now() + kRoomWaitMax);
  }
  if (inodes_.rooms.admit(file, more)) co_return Result<void>{};
  // Some of them may be deleted by now.
  const std::vector<File> others = inodes_.rooms.unreported();
  for (const File& other : others) (void)co_await reporter_.report(other);
  MENDFS_CO_TRY_VOID(co_await ask_for_room(file));
  if (inodes_.rooms.admit(file, more)) co_return Result<void>{};
  co_return Error{ErrorCode::OverQuota, "the quota of a folder has no room for this; delete files, or have it raised"};
}

/// While the turn lives, the file ends where this mount takes it to end.
Task<Result<std::shared_ptr<const Appends::Turn>>> FileIo::find_end(File file) {
  for (;;) {
    MENDFS_CO_TRY(std::shared_ptr<const Appends::Turn> turn, co_await appends_.take_turn(file->inode));
    // Who does not append may have made it longer, or cut it.
    MENDFS_CO_TRY_VOID(co_await inodes_.catch_up(file));
    MENDFS_CO_TRY_VOID(co_await reporter_.ensure_mark(file));
    if (turn->stands()) co_return turn;
  }
}

Task<Result<std::uint32_t>> FileIo::write(HandleId id, PreparedWrite bytes, WriteFlags flags) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find(id));
  const File file = handle->file;
  if (bytes.data.empty()) co_return std::uint32_t{0};
  if (const std::optional<Error> loss = handle->loss_for_write()) co_return *loss;
  const std::shared_ptr<const Error> loss_before = file->use().last_loss;
  if (!flags.from_page_cache && (file->attributes().mode & protocol::kHasCapability) != 0)
    MENDFS_CO_TRY_VOID(co_await drop_capability(file));
  // Whether a holder is away is known only with a connection to it.
  co_await writer_.connect(file, bytes.offset, bytes.data.size());
  co_await writer_.until_room(file);
  const bool is_append = flags.append && !flags.from_page_cache;
  const std::uint64_t end = (is_append ? file->size() : bytes.offset) + bytes.data.size();
  if (end > file->size() && !flags.from_page_cache && !flags.ignores_quotas)
    MENDFS_CO_TRY_VOID(co_await check_quotas(file, end - file->size()));
  MENDFS_CO_TRY_VOID(co_await reporter_.ensure_mark(file));
  std::shared_ptr<const Appends::Turn> turn;
  if (is_append) {
    MENDFS_CO_TRY(turn, co_await find_end(file));
  }
  // Under a new session these bytes would land on those of the next owner of the lock.
  if (handle->has_lost_lock) co_return lost_lock();
  // The file ends before what was given up meanwhile: these bytes would follow a gap.
  if (file->use().last_loss != loss_before) co_return handle->loss_for_write().value_or(*file->use().last_loss);
  const std::uint32_t block_size = file->layout().block_size;
  const bool is_elsewhere = is_append && bytes.offset != file->size();
  // The file may have been moved since the handle was opened, to blocks of another size.
  if (is_elsewhere || bytes.block_size != block_size)
    bytes = prepare_write(is_elsewhere ? file->size() : bytes.offset, std::move(bytes.data), block_size);
  // The kernel keeps them where it took the end to be.
  if (is_elsewhere) kernel_.invalidate(file->inode);
  const std::uint64_t size = bytes.data.size();
  if (bytes.offset > kFileSizeMax || size > kFileSizeMax - bytes.offset)
    co_return Error{ErrorCode::FileTooBig, "beyond the largest file"};
  const bool is_blocked = writer_.is_blocked(*file, bytes.offset, size);
  const Ticket ticket = writer_.write(file, bytes);
  if (turn != nullptr && flags.may_go_on) turn->expect_rest();
  turn.reset();
  reporter_.record_write(file);
  cache_.extend_given(file->inode, bytes.offset + size);
  kernel_.kept_pages.forget(file->inode);
  bytes = {};
  if (options_.sync || handle->flags.sync || flags.sync) {
    MENDFS_CO_TRY_VOID(co_await sync_own_writes(id, true));
  } else if (is_blocked) {
    // A server that must hold these bytes is away or full: nothing is promised before it has them.
    co_await writer_.until_done(file, ticket);
    if (const std::optional<Error> loss = handle->loss_for_write()) co_return *loss;
  }
  if (!flags.from_page_cache) cache_.record_dropped(file->inode);
  co_return static_cast<std::uint32_t>(size);
}

Task<Result<void>> FileIo::allocate(HandleId id, AllocateMode mode, std::uint64_t offset, std::uint64_t length) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find(id));
  const File file = handle->file;
  if (length == 0) co_return Error{ErrorCode::InvalidArgument, "nothing to allocate"};
  if (offset > kFileSizeMax || length > kFileSizeMax - offset)
    co_return Error{ErrorCode::FileTooBig, "beyond the largest file"};
  const std::uint64_t end = offset + length;
  MENDFS_CO_TRY_VOID(co_await inodes_.catch_up(file));
  const bool extends = mode == AllocateMode::Extend || mode == AllocateMode::ZeroRange;
  if (extends && end > file->size()) MENDFS_CO_TRY_VOID(co_await check_quotas(file, end - file->size()));
  if (mode != AllocateMode::PunchHole) {
    const std::uint64_t begin = std::max(offset, file->size());
    MENDFS_CO_TRY_VOID(co_await check_space(end - std::min(begin, end)));
  }
  if (mode == AllocateMode::KeepSize) co_return Result<void>{};
  if (mode != AllocateMode::Extend && offset < file->size())
    MENDFS_CO_TRY_VOID(co_await make_hole(handle, offset, end));
  if (!extends) co_return Result<void>{};
  Task<Result<void>> work = grow(handle, end);
  co_return co_await background_.run(std::move(work));
}

/// The metaserver holds a file to its quotas only while it has a name.
Task<Result<protocol::Attributes>> FileIo::truncate(protocol::SetAttributesRequest request,
                                                    std::optional<HandleId> id) {
  MetaClient::Condition has_lock;
  if (id) {
    MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find(*id));
    has_lock = [handle] { return handle->check_lock(); };
  }
  const File file = inodes_.find(request.inode);
  const std::uint64_t size = request.size.value_or(0);
  if (file != nullptr && size > file->size() && size <= kFileSizeMax && !inodes_.rooms.directories_of(file).empty()) {
    MENDFS_CO_TRY_VOID(co_await inodes_.catch_up(file));
    if (inodes_.rooms.is_deleted(file) && size > file->size())
      MENDFS_CO_TRY_VOID(co_await check_quotas(file, size - file->size()));
  }
  co_return co_await setter_.set_attributes(request, std::move(has_lock));
}

/// Over [offset, end), as far as the file reaches.
Task<Result<void>> FileIo::make_hole(std::shared_ptr<Handle> handle, std::uint64_t offset, std::uint64_t end) {
  const File file = handle->file;
  std::optional<std::uint64_t> moves;
  // Again if the file was moved meanwhile: what is queued of a hole does not follow it.
  while (moves != file->writes().move_count()) {
    MENDFS_CO_TRY_VOID(co_await reporter_.ensure_mark(file));
    if (handle->has_lost_lock) co_return lost_lock();
    if (offset >= file->size()) co_return Result<void>{};
    moves = file->writes().move_count();
    const Ticket ticket = writer_.write_hole(file, offset, std::min(end, file->size()) - offset);
    end < file->size() ? reporter_.record_write(file) : reporter_.record_hole_at_end(file);
    kernel_.kept_pages.forget(file->inode);
    co_await writer_.until_done(file, ticket);
    if (const std::optional<Error> loss = handle->loss_for_write()) co_return *loss;
  }
  co_return Result<void>{};
}

/// The metaserver is told "at least this many bytes", so what another mount has appended stays.
Task<Result<void>> FileIo::grow(std::shared_ptr<Handle> handle, std::uint64_t end) {
  const File file = handle->file;
  // Again if somebody cut it meanwhile.
  while (file->size() < end && !handle->has_lost_lock) {
    // A longer file would show what is to be cut off.
    if (file->writes().has_given_up()) {
      co_await writer_.until_cut_off(file);
      continue;
    }
    writer_.extend(file, end);
    reporter_.record_hole_at_end(file);
    cache_.extend_given(file->inode, end);
    // Others see no end behind bytes that are still to come.
    co_await writer_.until_all_done(file);
    MENDFS_CO_TRY_VOID(co_await reporter_.report(file));
  }
  co_return handle->check_lock();
}

/// Everything written so far through any handle is committed. A loss stays with the handle, since the call may be
/// cancelled before it returns.
Task<Result<void>> FileIo::deliver_all(std::shared_ptr<Handle> handle) {
  const File file = handle->file;
  co_await writer_.until_all_done(file);
  co_await writer_.until_cut_off(file);
  if (handle->loss()) co_return *handle->loss();
  co_return Result<void>{};
}

Task<Result<void>> FileIo::flush(HandleId id) {
  MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find_to_tell(id));
  if (!handle->flags.write) co_return Result<void>{};
  const File file = handle->file;
  const Result<void> delivered = co_await deliver_all(handle);
  if (delivered) writer_.record_close(file);
  Result<void> reported;
  if (delivered || file->is_to_report()) reported = co_await reporter_.report_for_close(file);
  if (delivered) co_return reported;
  handle->leave_loss_to_fsync();
  handles_.save_when_told(id);
  co_return delivered;
}

Task<Result<void>> FileIo::fsync(HandleId id, bool data_only) {
  MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find_to_tell(id));
  const File file = handle->file;
  const std::uint64_t heard = file->changes_heard();
  const bool hears_changes = cache_.hears_changes();
  const bool is_only_writer = file->use().made_after && heard == 0;
  if (protocol::is_in_snapshot(file->inode) || (hears_changes && (is_only_writer || file->changes_synced() == heard)))
    co_return co_await sync_own_writes(id, data_only);
  // The two run side by side. The result of the own writes is taken last, as that counts their losses as reported.
  std::vector<Task<Result<void>>> both;
  both.push_back(sync_writes_of_others(file));
  both.push_back(sync_handle(handle, data_only));
  const std::vector<Result<void>> results = co_await all_of(loop_, std::move(both));
  MENDFS_CO_TRY_VOID(report_losses(id, *handle, results.back()));
  if (results.front() && hears_changes) Syncer::record_changes_synced(file, heard);
  co_return results.front();
}

/// Covers what other mounts have written and closed. The metaserver answers such a close only after this mount has
/// heard of it, provided that this mount has asked for the file since the change before.
Task<Result<void>> FileIo::sync_writes_of_others(File file) {
  // An empty file needs no dataserver, so it is worth a short wait for the first news that a new mount gets.
  const Time news_due = loop_.now() + 5 * timing::kRetryBackoffMin;
  while (file->size() == 0 && !cache_.hears_changes() && loop_.now() < news_due)
    co_await sleep_for(loop_, timing::kForgetLookEvery);
  if (!cache_.hears_changes()) {
    // The size and the ctime may be out of date, and an fsync of the data must not wait for a metaserver that is
    // offline. So any range may have been written just now, until a metaserver tells which ones have bytes.
    std::vector<Range> all;
    for (const Range range : all_ranges(file->layout())) all.push_back(range);
    std::set<Range> awaited(all.begin(), all.end());
    std::function<bool()> hears_again = [this] { return cache_.hears_changes(); };
    MENDFS_CO_TRY_VOID(
        co_await syncer_.sync_ranges(file->inode, std::move(all), std::move(awaited), std::move(hears_again)));
    if (!cache_.hears_changes()) co_return Result<void>{};
  }
  const bool is_as_opened = file->changes_heard() == 0;
  MENDFS_CO_TRY_VOID(co_await inodes_.catch_up(file));
  std::set<Range> ranges = ranges_with_bytes(*file);
  // Dataservers sync by themselves within seconds. A wrong clock or a late delivery can make a file look older than its
  // bytes, so they are asked in any case, and the age only decides whether to wait for those that do not answer.
  // If no other mount has changed the file since it was opened, a later ctime comes from this mount's own writes.
  const WallTime ctime = file->attributes().ctime;
  const WallTime changed_elsewhere = file->changes_heard() == 0 ? file->first_ctime().value_or(ctime) : ctime;
  std::set<Range> fresh;
  if (changed_elsewhere > meta_.wall_now() - Duration(2 * timing::kDataSyncEvery).count()) fresh = ranges;
  if (is_as_opened) erase_ranges_written_here(*file, &ranges);
  std::vector<Range> listed(ranges.begin(), ranges.end());
  co_return co_await syncer_.sync_ranges(file->inode, std::move(listed), std::move(fresh));
}

Task<Result<void>> FileIo::sync_own_writes(HandleId id, bool data_only) {
  MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, handles_.find_to_tell(id));
  const Result<void> synced = co_await sync_handle(handle, data_only);
  co_return report_losses(id, *handle, synced);
}

/// Returns the result of an fsync. The losses count as reported afterwards, so nothing may be awaited behind it.
Result<void> FileIo::report_losses(HandleId id, Handle& handle, const Result<void>& synced) {
  if (handle.loss() && handle.loss()->code == synced.code()) (void)handle.take_loss();
  const std::optional<Error> earlier = handle.take_loss_left_to_fsync();
  const bool was_untold = Handles::take_untold_loss(handle.file);
  if (!synced || earlier || was_untold) handles_.save_when_told(id);
  if (synced && earlier) return *earlier;
  if (synced && was_untold) return lost_with_a_worker();
  return synced;
}

Task<Result<void>> FileIo::sync_handle(std::shared_ptr<Handle> handle, bool data_only) {
  const File file = handle->file;
  writer_.record_fsync(file);
  // A longer file is reported once its bytes are there.
  if (file->size() > file->attributes().size) {
    MENDFS_CO_TRY_VOID(co_await deliver_all(handle));
    co_return co_await sync_file(file, data_only);
  }
  writer_.send_durably(file);
  std::vector<Task<Result<void>>> both;
  both.push_back(deliver_and_sync_bytes(handle));
  if (reporter_.needs_sync(*file, data_only))
    both.push_back(reporter_.sync(file));
  else if (data_only)
    reporter_.report_early(file);
  const std::vector<Result<void>> results = co_await all_of(loop_, std::move(both));
  MENDFS_CO_TRY_VOID(all_succeeded(results));
  // Other mounts hear of the write soon, though no fsync waits for that.
  if (!data_only && file->is_to_report()) reporter_.report_soon(file);
  // Somebody cut it meanwhile, and these bytes made it longer again.
  if (file->is_longer_than_reported()) MENDFS_CO_TRY_VOID(co_await sync_file(file, data_only));
  // Another sync of the same bytes may have found them lost.
  if (handle->loss()) co_return *handle->loss();
  co_return Result<void>{};
}

Task<Result<void>> FileIo::deliver_and_sync_bytes(std::shared_ptr<Handle> handle) {
  MENDFS_CO_TRY_VOID(co_await deliver_all(handle));
  co_return co_await sync_bytes(handle->file);
}

/// Bytes that were lost are nobody's to sync any more, so all handles have to hear of it.
Task<Result<void>> FileIo::sync_bytes(File file) {
  const Result<void> synced = co_await syncer_.sync(file);
  if (synced.code() == ErrorCode::Io) handles_.record_unsynced_loss(file, synced.error());
  if (synced) file->save();
  co_return synced;
}

/// Data and metadata side by side.
Task<Result<void>> FileIo::sync_file(File file, bool data_only) {
  std::vector<Task<Result<void>>> both;
  both.push_back(sync_bytes(file));
  if (reporter_.needs_sync(*file, data_only)) both.push_back(reporter_.sync(file));
  const std::vector<Result<void>> results = co_await all_of(loop_, std::move(both));
  co_return all_succeeded(results);
}

Task<Result<void>> FileIo::sync_all() {
  std::vector<File> files;
  for (const auto& [inode, file] : inodes_.open_files()) files.push_back(file);
  Result<void> worst;
  for (const File& file : files) {
    co_await writer_.until_all_done(file);
    if (file->is_gone()) continue;
    const Result<void> synced = co_await sync_file(file, false);
    if (!synced && !file->is_gone()) worst = synced;
    // A write that was given up counts as done, and leaves nothing to sync.
    if (file->use().last_loss && file->use().writer_count > 0 && !file->is_gone()) worst = *file->use().last_loss;
  }
  co_return worst;
}

void FileIo::record_given_up(const Error& why) {
  ++given_up_count_;
  last_given_up_ = why;
}

Result<void> FileIo::report_given_up(std::uint64_t reported_before) {
  given_up_reported_ = given_up_count_;
  return given_up_count_ == reported_before ? Result<void>() : last_given_up_;
}

}  // namespace mendfs::client

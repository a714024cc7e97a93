#include "client/write/writer.h"

#include <algorithm>
#include <utility>

#include "base/rare.h"
#include "block/placement.h"
#include "client/base/share.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {
namespace {

/// Two keep a primary busy; what waits meanwhile goes out together.
constexpr std::size_t kMessagesInFlightMax = 2;

/// Whether more is to come after the first write of a file, of this size. An archiver writes its blocks of 512 bytes as
/// its buffer has them, and the kernel makes its next write end with a page; most other files come in one write.
bool is_followed(std::uint64_t size) {
  constexpr std::uint64_t kArchiveBlock = 512;
  constexpr std::uint64_t kPage = 4096;
  return size % kArchiveBlock == 0 && size % kPage != 0;
}

/// It is on all copies and not reported, and the metaserver cannot tell from the data that it is whole
/// (metaserver/sessions/recovered_size.h). So the next appender may write over it.
bool has_unrecoverable_append(const OpenFile& file) {
  const FileWrites& writes = file.writes();
  if (!writes.is_appending() || !file.is_longer_than_reported()) return false;
  const bool is_owed = (file.attributes().mode & protocol::kSizeIsOwed) != 0;
  return writes.has_left_gap() || (writes.end() % file.layout().block_size == 0 && !is_owed);
}

std::uint64_t first_held_place(const WriteStream& stream, Range range, const Layout& layout) {
  const std::optional<std::uint64_t> offset = stream.held_from(layout);
  if (!offset || range_of(*offset / layout.block_size, layout) != range) return UINT64_MAX;
  return split_by_range(*offset, 1, layout).front().begin;
}

}  // namespace

/// The queue of the file has changed.
void Writer::count_queued(const File& file) {
  const std::size_t before = std::exchange(file->counted_cost_, file->writes().cost());
  queued_ = queued_ + file->counted_cost_ - before;
  if (!file->is_saved_as_queued_ && file->writes().has_queued()) file->save();
}

Task<void> Writer::connect(File file, std::uint64_t offset, std::uint64_t size) {
  const Layout layout = file->layout();
  const BlockIndex first = offset / layout.block_size;
  const std::uint64_t blocks = (offset % layout.block_size + size + layout.block_size - 1) / layout.block_size;
  std::vector<Range> unknown;
  for (const BlockIndex block : column_starts(first, first + blocks, layout))
    if (const Range range = range_of(block, layout); !sender_.knows_holders(range)) unknown.push_back(range);
  for (const Range range : unknown) co_await sender_.connect(range);
}

Task<void> Writer::until_room(File file) {
  while (file->writes().cost() >= timing::kQueuedBytesPerFileMax || queued_ >= queued_max_) {
    auto room = room_.next();
    (void)co_await room;
  }
}

Ticket Writer::write(const File& file, const PreparedWrite& bytes) {
  FileWrites& writes = file->writes_;
  WriteGathering& gathering = file->gathering_;
  const std::size_t size = bytes.data.size();
  const std::uint64_t block_size = file->layout().block_size;
  const bool was_empty = file->size() == 0;
  // Of the two parts that the write may have.
  const Ticket first = writes.new_ticket();
  const Ticket last = writes.new_ticket();
  writes.record_change();
  writes.leave_hole(file->size(), bytes.offset);
  writes.fill(bytes.offset, bytes.offset + size);
  writes.extend(last, file->size(), bytes.offset + size);
  gathering.stream.record_write(bytes.offset, size, file->layout(), loop_.now());
  // The kernel cuts large writes where its pages end, which is within a block if the writer's memory does not begin
  // with a page. The rest comes next, and nothing is sent before it: so what is stored together is what was written at
  // once, and what a read in order asks for.
  std::size_t done = 0;
  if (gathering.cut_short && gathering.cut_short->end == bytes.offset) {
    gathering.cut_short.reset();
    done = std::min<std::size_t>(size, block_size - bytes.offset % block_size);
    add(file, bytes, {0, done}, first);
    send_waiting(file);
  }
  if (done < size) {
    // Else this write would wait, and a later one to the same block might not.
    gathering.cut_short.reset();
    add(file, bytes, {done, size}, last);
    const std::uint64_t end = bytes.offset + size;
    const bool is_cut = size - done >= timing::kWriteGatherSize && end % block_size != 0 && !writes.expects_fsync();
    // A stream holds that end back by itself, and lets the bytes before it go in one piece.
    if (is_cut && !gathering.stream.is_running(file->layout())) gathering.cut_short = {last, end, loop_.now()};
    gathering.size += size - done;
    const bool is_all = was_empty && bytes.offset == 0 && !is_followed(size);
    if (is_all || gathering.size >= timing::kWriteGatherSize || writes.expects_fsync()) send_waiting(file);
  }
  const bool has_more = gathering.size > 0 || gathering.cut_short;
  if (has_more && !std::exchange(gathering.is_timed, true)) scope_.spawn(send_gathered(file));
  if (gathering.stream.held_from(file->layout()) && !std::exchange(gathering.is_stream_timed, true))
    scope_.spawn(send_held(file));
  return last;
}

void Writer::add(const File& file, const PreparedWrite& bytes, Part part, Ticket ticket) {
  const std::uint64_t block_size = file->layout().block_size;
  const BlockIndex first_block = bytes.offset / block_size;
  for (const ShareBytes& share : split_by_range(bytes.offset + part.begin, part.end - part.begin, file->layout())) {
    Piece piece{share.begin, share.end, RunKind::Data, {}, {}, ticket};
    piece.data = gather(bytes.data, bytes.offset, share, file->layout());
    if (bytes.block_size == block_size) {
      const BlockRun blocks = blocks_of(share, file->layout());
      piece.digests.reserve(blocks.count);
      for (std::uint32_t i = 0; i < blocks.count; ++i)
        piece.digests.push_back(bytes.digests[blocks.at(i) - first_block]);
    }
    file->writes_.add(share.range, std::move(piece));
  }
  count_queued(file);
}

/// Nothing but what a stream holds waits longer than kWriteGather, whenever it came.
Task<void> Writer::send_gathered(File file) {
  const std::optional<WriteGathering::CutShort>& cut_short = file->gathering_.cut_short;
  co_await sleep_for(loop_, timing::kWriteGather);
  while (cut_short && loop_.now() - cut_short->since < timing::kWriteGather) {
    send_waiting(file);
    co_await sleep_for(loop_, cut_short->since + timing::kWriteGather - loop_.now());
  }
  file->gathering_.is_timed = false;
  file->gathering_.cut_short.reset();
  send_waiting(file);
}

Task<void> Writer::send_held(File file) {
  const WriteStream& stream = file->gathering_.stream;
  while (stream.held_from(file->layout()) && loop_.now() < stream.due()) co_await sleep_until(loop_, stream.due());
  file->gathering_.is_stream_timed = false;
  if (stream.held_from(file->layout())) {
    rare_branch<"mount: a stream of writes pauses within a stripe">();
    file->gathering_.stream.end();
  }
  send_waiting(file);
}

Ticket Writer::write_hole(const File& file, std::uint64_t offset, std::uint64_t size) {
  const Ticket ticket = file->writes_.new_ticket();
  file->writes_.record_change();
  file->writes_.leave_hole(offset, offset + size);
  for (const ShareBytes& share : split_by_range(offset, size, file->layout()))
    file->writes_.add(share.range, {share.begin, share.end, RunKind::Hole, {}, {}, ticket});
  count_queued(file);
  send_now(file);
  return ticket;
}

void Writer::extend(const File& file, std::uint64_t end) {
  file->writes_.leave_hole(file->size(), end);
  file->writes_.lengthen(end);
}

bool Writer::is_blocked(const OpenFile& file, std::uint64_t offset, std::uint64_t size) const {
  const std::vector<ShareBytes> shares = split_by_range(offset, size, file.layout());
  return std::ranges::any_of(shares, [&](const ShareBytes& share) { return sender_.is_blocked(share.range); });
}

void Writer::send_now(const File& file) {
  file->gathering_.stream.end();
  file->gathering_.cut_short.reset();
  send_waiting(file);
}

void Writer::send_durably(const File& file) {
  file->gathering_.stream.end();
  file->gathering_.cut_short.reset();
  send_waiting(file, true);
}

Task<void> Writer::until_done(File file, Ticket ticket) {
  send_now(file);
  // Of a file that is gone everything was given up, though some of it may still be on its way.
  while (!file->writes().is_done(ticket) && !file->is_gone()) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
}

void Writer::record_close(const File& file) {
  file->writes_.record_close();
  // Others write on, so the note is from before the bytes that were closed.
  if (file->is_saved_as_queued_) file->save();
}

void Writer::cut(const File& file, std::uint64_t size) {
  file->cut_at_ = loop_.now();
  file->own_cut_ = {file->attributes().cuts.number(), size};
  expect_space();
  file->writes_.cut(size);
  file->save();
  count_queued(file);
  room_.notify_all();
  file->changed.notify_all();
}

void Writer::drop(const File& file, const Error& why) {
  if (why.code == ErrorCode::StaleHandle) file->learn_that_it_is_gone();
  const bool is_lost = file->writes().has_queued() || (!file->is_gone() && has_unrecoverable_append(*file));
  if (is_lost) file->writes_.give_up_all(file->attributes().size);
  file->writes_.set_appending(false);
  if (!is_lost) return;
  count_queued(file);
  lose(file, why);
  file->save();
  file->changed.notify_all();
}

void Writer::lose(const File& file, const Error& why) {
  on_loss_(file, why);
  file->writes_.record_change();  // what was read ahead may have had these bytes
}

void Writer::end_cutting_off(const File& file) {
  file->writes_.end_cutting_off(file->attributes().size);
  file->save();
  file->changed.notify_all();
}

Task<void> Writer::until_cut_off(File file) {
  while (file->writes().has_given_up()) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
}

void Writer::go_on_under(const File& file, const SessionId& session) {
  file->session_ = session;
  count_queued(file);  // it may have been moved meanwhile
  file->changed.notify_all();
}

/// Sends what waits and may set out: up to a write whose end is still to come.
void Writer::send_waiting(const File& file, bool is_for_fsync) {
  FileWrites& writes = file->writes_;
  WriteGathering& gathering = file->gathering_;
  if (gathering.is_paused || writes.has_given_up()) return;
  if (writes.has_queued() && sender_.may_be_frozen(*file)) {
    if (!std::exchange(gathering.looks_for_freeze, true)) scope_.spawn(send_after_freeze(file));
    return;
  }
  gathering.size = 0;
  const Ticket end = gathering.cut_short ? gathering.cut_short->from : kNoTicket;
  std::vector<Outgoing> messages;
  std::vector<WriteId> ids;  // those that set out together to different primaries have one
  const bool is_stream = gathering.stream.is_running(file->layout());
  const std::size_t size_max = is_stream ? WriteStream::kBatchSizeMax : timing::kWriteMessageSizeMax;
  for (const Range range : all_ranges(file->layout())) {
    WriteQueue& queue = writes.queue(range);
    const std::uint64_t held = first_held_place(gathering.stream, range, file->layout());
    for (std::size_t i = 0; queue.has_waiting() && queue.in_flight_count() < kMessagesInFlightMax; ++i) {
      std::optional<WriteMessage> message = queue.take(size_max, end, held);
      if (!message) break;
      if (i == ids.size()) ids.push_back(sender_.new_id());
      sender_.begin(ids[i]);
      messages.push_back({range, std::move(*message), ids[i], false, std::nullopt, is_for_fsync});
    }
  }
  count_queued(file);
  if (messages.empty()) return;
  std::shared_ptr<DirectWrite> direct;
  if (ids.size() == 1 && file->session() == ids.front().session) direct = send_directly(file, &messages);
  gathering.has_sent = true;
  for (Outgoing& outgoing : messages) scope_.spawn(deliver(file, std::move(outgoing), direct));
}

Task<void> Writer::send_after_freeze(File file) {
  const Result<void> looked = co_await sender_.look_for_freeze(file);
  file->gathering_.looks_for_freeze = false;
  if (!looked) drop(file, looked.error());
  if (looked) send_waiting(file);
}

/// Under promised versions, if there are any. Requires: all messages have one id.
std::shared_ptr<DirectWrite> Writer::send_directly(const File& file, std::vector<Outgoing>* messages) {
  const Time now = loop_.now();
  const std::optional<std::uint64_t> made_after = file->use().made_after;
  if (file->writes().expects_fsync()) {
    for (Outgoing& outgoing : *messages) outgoing.promise = file->writes_.take_promise(outgoing.range, now);
  } else if (made_after && !file->gathering_.has_sent) {
    const auto is_small = [](const Outgoing& outgoing) { return DirectWrite::is_small(outgoing.message); };
    if (!std::all_of(messages->begin(), messages->end(), is_small)) return nullptr;
    for (Outgoing& outgoing : *messages) {
      outgoing.is_first = true;
      outgoing.promise = first_versions_.take(outgoing.range, *made_after, now);
    }
  } else {
    return nullptr;
  }
  return sender_.send_directly(*file, *messages);
}

Task<void> Writer::deliver(File file, Outgoing outgoing, std::shared_ptr<DirectWrite> direct) {
  Delivery delivery(file, std::move(outgoing));
  const Result<protocol::WriteReply> reply = co_await sender_.send(&delivery, std::move(direct));
  sender_.end(delivery, reply.ok());
  const bool is_lost = finish(delivery, reply);
  file->writes_.settle();
  count_queued(file);
  if (is_lost) lose(file, reply.error());
  // Not before: the handles have to know of a loss first.
  if (!file->writes().has_queued()) file->save();
  room_.notify_all();
  file->changed.notify_all();
  send_waiting(file);
}

/// Takes the message out of the queue. Whether bytes of it are lost.
bool Writer::finish(const Delivery& delivery, const Result<protocol::WriteReply>& reply) {
  FileWrites& writes = delivery.file->writes_;
  // Its bytes wait for their new place.
  if (writes.move_count() != delivery.move_count) return false;
  WriteQueue& queue = writes.queue(delivery.range);
  if (reply) {
    commit(delivery, *reply);
    queue.finish(delivery.message.number);
    return false;
  }
  // A server without space has taken nothing, unless it was asked before.
  if (reply.code() != ErrorCode::NoSpace || delivery.may_be_stored)
    writes.record_unsure(delivery.range, delivery.message.pieces);
  if (reply.code() == ErrorCode::Stale) {
    // Bytes that our own cut took away stay away; the rest counts as written after the cut.
    queue.take_back(delivery.message.number);
    return false;
  }
  const std::uint64_t visible_end = queue.finish(delivery.message.number);
  if (writes.give_up_count() != delivery.give_up_count) return false;
  writes.give_up(delivery.range, delivery.message.pieces, visible_end, delivery.file->attributes().size);
  return true;
}

void Writer::commit(const Delivery& delivery, const protocol::WriteReply& reply) {
  const File& file = delivery.file;
  // What was cut since it was sent counts no more.
  const std::uint64_t limit = file->attributes().cuts.limit_for(delivery.request.file.cuts.number());
  for (const Piece& piece : delivery.message.pieces)
    file->writes_.commit(std::min(offset_of(delivery.range, piece.end - 1, file->layout()) + 1, limit));
  syncer_.record_committed(file, {delivery.range, reply.version.term}, reply.holders, delivery.request.durable);
  if (delivery.request.is_first)
    first_versions_.keep(delivery.range, reply.next, loop_.now());
  else if (delivery.request.file.inode == file->attributes().data())
    file->writes_.keep_promise(delivery.range, reply.next, loop_.now());
}

}  // namespace mendfs::client

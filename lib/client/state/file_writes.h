// What this mount has written to one file: what is queued or on its way to the servers, and where the file ends because
// of it. Writer is its owner: nobody else changes it. Pure; loop thread only.
//
// Bytes that cannot be delivered are given up. The file then ends before the first of them that it did not have before,
// as if nothing had been written from there on: nobody sees a gap, and who goes on writing at the end misses nothing.
// What some server may have stored beyond that end has to be cut off before anything else is sent.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "block/placement.h"
#include "client/base/byte_set.h"
#include "client/base/share.h"
#include "client/state/write_queue.h"
#include "client/state/write_stream.h"
#include "env/loop.h"
#include "protocol/block/data.h"

namespace mendfs::client {

/// Small writes that wait for more of their file, to set out together (decision 14).
struct WriteGathering {
  std::size_t size = 0;           // written since something was last sent
  bool is_timed = false;          // they set out after a moment
  bool is_paused = false;         // nothing sets out
  bool looks_for_freeze = false;  // and nothing sets out until then
  bool has_sent = false;          // something has set out before
  /// The end of a large write is still to come, it seems: this one and later ones wait for it.
  struct CutShort {
    Ticket from = 0;
    std::uint64_t end = 0;
    Time since{};
  };
  std::optional<CutShort> cut_short;
  WriteStream stream;
  bool is_stream_timed = false;  // what it holds sets out when it is due
};

/// What was queued of some bytes, by range, and how the file was laid out then.
struct QueuedPieces {
  Layout layout;
  std::vector<std::pair<Range, Piece>> pieces;
};

class FileWrites {
 public:
  explicit FileWrites(const Layout& layout);

  bool has_queued() const;
  bool has_in_flight() const;
  /// Memory that the queued bytes hold, roughly.
  std::size_t cost() const;
  /// Of [offset, offset + size).
  QueuedPieces queued_pieces(std::uint64_t offset, std::uint64_t size) const;

  /// Of the write that was taken last.
  Ticket last_ticket() const { return next_ticket_ - 1; }
  /// Every write up to this one is committed, or was given up.
  bool is_done(Ticket ticket) const { return oldest() > ticket; }

  /// Where the last byte that was written ends.
  std::uint64_t end() const { return end_; }
  /// The same of what is committed with all that was written before it. Others may see the file this long: so they see
  /// all of a write that makes it longer, or nothing of it.
  std::uint64_t committed_end() const { return growths_.empty() ? end_ : std::min(end_, growths_.front().from); }
  /// Whether this mount has left holes in the file, as far as it knows what was there before.
  bool has_holes() const { return has_many_holes_ || !holes_.empty(); }
  /// Whether it has ever left a byte unwritten, however few.
  bool has_left_gap() const { return has_left_gap_; }
  /// This mount has the right to append to the file, and uses it.
  bool is_appending() const { return is_appending_; }
  /// How often this mount has changed the content. While it is the same, bytes that were read are as they were.
  std::uint64_t change_count() const { return change_count_; }

  /// Each fsync so far came after one write, and one write came since: an fsync is about to follow, and finds nothing
  /// left to do if that write is made durable at once.
  bool expects_fsync() const { return has_fsync_each_ && change_count_ == synced_count_ + 1; }
  /// Bytes were given up, and what may be stored of them is not cut off yet.
  bool has_given_up() const { return given_up_.has_value(); }

  // The rest is for the owner.
  Ticket new_ticket() { return next_ticket_++; }
  void add(Range range, Piece piece) { queue(range).add(std::move(piece)); }
  WriteQueue& queue(Range range) { return queues_[column_of(range)]; }
  /// The write ends there, and the file ended at `size` before it.
  void extend(Ticket ticket, std::uint64_t size, std::uint64_t end);
  /// The file is as long as if a byte before `end` had been written and committed.
  void lengthen(std::uint64_t end);
  /// Takes back what lengthen() has added beyond `known_size`. Bytes that were written stay.
  void undo_lengthening(std::uint64_t known_size);
  /// How often that has taken something back.
  std::uint64_t undo_count() const { return undo_count_; }
  /// Nothing of [begin, end) was written, or it was taken away again.
  void leave_hole(std::uint64_t begin, std::uint64_t end);
  void assume_holes() { has_many_holes_ = true; }
  void set_appending(bool is_appending) { is_appending_ = is_appending; }
  void fill(std::uint64_t begin, std::uint64_t end);
  /// Bytes up to there are stored.
  void commit(std::uint64_t end) { stored_end_ = std::max(stored_end_, end); }
  /// A message has left its queue.
  void settle();
  void record_change() { ++change_count_; }
  void record_fsync();

  /// The file was cut: by this mount to `size`, or by another one, so that of what was committed only bytes before
  /// `limit` may still be there, while what is queued is still to come.
  void cut(std::uint64_t size);
  void cut_by_other(std::uint64_t limit);

  /// The file's bytes were moved, and are spread like this now. Something is queued only if the session was lost: it
  /// waits for the new place. Messages on their way do not count any more, and holes are left out: they may be large,
  /// and whoever makes one waits for it and can do so again.
  void move_to(const Layout& layout);
  /// How often that has happened.
  std::uint64_t move_count() const { return move_count_; }

  /// A close speaks for all that is committed. The metaserver may not know that size, but no give-up goes below it.
  void record_close() { closed_end_ = committed_end(); }
  /// A message has failed, but some holder may have stored it. That stays so, whatever becomes of its bytes here.
  void record_unsure(Range range, std::span<const Piece> pieces);
  /// Gives up a message that is over, of which the bytes before `visible_end` still counted. `known_size`: of the file
  /// at the metaserver, here and below.
  void give_up(Range range, std::span<const Piece> pieces, std::uint64_t visible_end, std::uint64_t known_size);
  /// Gives up all that is queued. Messages in flight end unanswered.
  void give_up_all(std::uint64_t known_size);
  /// How often that has happened.
  std::uint64_t give_up_count() const { return give_up_count_; }
  /// True for one caller, who has to cut off what may be stored.
  bool begin_cutting_off() { return given_up_ && !std::exchange(given_up_->is_handled, true); }
  /// Where to cut: the size that the file keeps. That is before the first byte that was given up if the write began
  /// beyond the end of the file. A restore takes the position of a cut for a size that the file has had.
  /// Requires: has_given_up().
  std::uint64_t kept_end(std::uint64_t known_size) const {
    return std::max(known_size, std::min(end_, given_up_->from));
  }
  /// Whether some server may have stored bytes beyond it.
  bool has_strays(std::uint64_t known_size) const;
  /// They are cut off, or had to stay.
  void end_cutting_off(std::uint64_t known_size);

  /// Versions that primaries have promised for the next synced write.
  void keep_promise(Range range, const protocol::PromisedVersion& version, Time now) {
    promises_[column_of(range)] = {version, now};
  }
  /// The file has another top. What is queued stays as it is.
  void forget_promises() { promises_.assign(layout_.slot_count, {}); }
  /// The one of this range, if it can still be used. It can be used once.
  std::optional<protocol::PromisedVersion> take_promise(Range range, Time now);

 private:
  struct Promise {
    protocol::PromisedVersion version;
    Time since{};
  };
  struct GivenUp {
    std::uint64_t from = 0;
    bool is_handled = false;  // somebody is cutting it off
  };

  /// A write that made the file longer and is not known to be committed, with all before it.
  struct Growth {
    Ticket ticket = 0;
    std::uint64_t from = 0;
  };

  void lay_out(const Layout& layout);
  Ticket oldest() const;
  std::uint64_t queued_begin() const;
  std::uint64_t queued_end() const;
  std::uint64_t settled_end() const { return std::max(stored_end_, lengthened_end_); }
  void limit_settled_end(std::uint64_t limit);
  void end_at(std::uint64_t offset);

  Layout layout_;
  std::vector<WriteQueue> queues_;  // by column
  std::vector<Promise> promises_;   // by column
  Ticket next_ticket_ = 1;
  std::uint64_t end_ = 0;
  std::uint64_t stored_end_ = 0;      // what was committed reaches up to here
  std::uint64_t lengthened_end_ = 0;  // lengthen() has made the file this long
  std::uint64_t unsure_end_ = 0;      // failed messages may be stored up to here
  std::uint64_t closed_end_ = 0;      // the file was this long at its last close
  std::deque<Growth> growths_;        // in their order
  ByteSet holes_;                     // whole units of kHoleUnit
  bool has_many_holes_ = false;       // more than are worth remembering: some will stay
  bool has_left_gap_ = false;
  bool is_appending_ = false;
  std::uint64_t change_count_ = 0;
  std::uint64_t synced_count_ = 0;  // changes at the last fsync
  bool has_fsync_each_ = false;
  std::optional<GivenUp> given_up_;
  std::uint64_t give_up_count_ = 0;
  std::uint64_t move_count_ = 0;
  std::uint64_t undo_count_ = 0;
};

}  // namespace mendfs::client

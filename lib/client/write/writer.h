// Takes written bytes into the queues of their file, decides when they set out, and knows when they are committed. The
// owner of FileWrites. Loop thread only.
//
// Small writes one after another become one message to each primary: the first of them sets out when enough has come
// together, when somebody waits for it, or a moment later (decision 14).
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "client/base/prepared_write.h"
#include "client/state/first_versions.h"
#include "client/state/open_file.h"
#include "client/write/sender.h"
#include "client/write/syncer.h"
#include "env/future.h"
#include "env/task.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

class Writer {
 public:
  /// Bytes of a file were given up for good. What may be stored of them may have to be cut off: see
  /// begin_cutting_off().
  using OnLoss = std::function<void(const File&, const Error&)>;

  Writer(Loop& loop, FirstVersions& first_versions, Sender& sender, Syncer& syncer, OnLoss on_loss)
      : loop_(loop),
        first_versions_(first_versions),
        sender_(sender),
        syncer_(syncer),
        on_loss_(std::move(on_loss)),
        room_(loop) {}

  /// Connects to the holders of these bytes. Waits a moment at most, and not for servers that are known to be away.
  Task<void> connect(File file, std::uint64_t offset, std::uint64_t size);
  /// Waits until there is room for more bytes of this file.
  Task<void> until_room(File file);
  /// There is no room while all files together have so much queued.
  void limit_queue(std::size_t size) {
    if (std::exchange(queued_max_, size) < size) room_.notify_all();
  }
  /// Takes the bytes and sends them on their way, within kWriteGather or as WriteStream says; the ticket to wait for.
  Ticket write(const File& file, const PreparedWrite& bytes);
  /// The same for zeros over [offset, offset + size), which take no memory.
  Ticket write_hole(const File& file, std::uint64_t offset, std::uint64_t size);
  /// Makes the file as long as if a byte before `end` had been written and left zero. Requires: it is shorter.
  void extend(const File& file, std::uint64_t end);
  /// Takes that back, as far as the metaserver has not confirmed it.
  void undo_extension(const File& file) {
    file->writes_.undo_lengthening(file->attributes().size);
    file->save();
  }
  /// The file ends where the metaserver says, whatever was committed beyond that.
  static void give_up_unreported(const File& file) { file->writes_.cut_by_other(file->attributes().size); }
  /// Whether bytes written here now would have to wait for a server that is away, or be refused for want of space as
  /// the last ones were.
  bool is_blocked(const OpenFile& file, std::uint64_t offset, std::uint64_t size) const;

  /// Sends what can be sent, now: somebody waits for it, or seems to have written all there is.
  void send_now(const File& file);
  /// The same for an fsync: what sets out now is answered when it is durable, so it needs no second message.
  void send_durably(const File& file);
  /// Every write up to the ticket is committed, or was given up.
  Task<void> until_done(File file, Ticket ticket);
  /// The same for all writes so far.
  Task<void> until_all_done(File file) { return until_done(file, file->writes().last_ticket()); }
  /// A close has found all delivered.
  void record_close(const File& file);
  /// An fsync begins. Where each write is followed by one, the next write is made durable at once.
  void record_fsync(const File& file) { file->writes_.record_fsync(); }
  /// Memory of all that is queued, roughly.
  std::size_t queued_size() const { return queued_; }

  /// While it lives nothing new of the file is sent: this mount is cutting it, and it is not known yet under which cut
  /// new bytes would count.
  class Pause {
   public:
    explicit Pause(File file) : file_(std::move(file)) { file_->gathering_.is_paused = true; }
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;
    ~Pause() { file_->gathering_.is_paused = false; }

   private:
    File file_;
  };
  /// This mount has cut the file: forgets what is queued beyond `size`.
  void cut(const File& file, std::uint64_t size);
  /// Files were deleted: writes that are refused for want of space are worth trying again.
  void expect_space() { sender_.expect_space(); }

  /// Gives up all that is queued of a file. StaleHandle: the file is gone.
  void drop(const File& file, const Error& why);
  /// Whether this mount has the right to append to the file. While it has, drop() leaves no part of an append.
  static void set_appending(const File& file, bool is_appending) { file->writes_.set_appending(is_appending); }
  /// What may be stored of bytes that were given up has to be cut off. True for one caller, who does it.
  bool begin_cutting_off(const File& file) { return file->writes_.begin_cutting_off(); }
  /// It is cut off, or had to stay: writes go on.
  void end_cutting_off(const File& file);
  Task<void> until_cut_off(File file);
  /// Goes on under a new session, in which the file is still as it was.
  void go_on_under(const File& file, const SessionId& session);

 private:
  /// Bytes [begin, end) of one write.
  struct Part {
    std::size_t begin, end;
  };
  void count_queued(const File& file);
  void add(const File& file, const PreparedWrite& bytes, Part part, Ticket ticket);
  Task<void> send_gathered(File file);
  Task<void> send_held(File file);
  Task<void> send_after_freeze(File file);
  void send_waiting(const File& file, bool is_for_fsync = false);
  std::shared_ptr<DirectWrite> send_directly(const File& file, std::vector<Outgoing>* messages);
  Task<void> deliver(File file, Outgoing outgoing, std::shared_ptr<DirectWrite> direct);
  bool finish(const Delivery& delivery, const Result<protocol::WriteReply>& reply);
  void commit(const Delivery& delivery, const protocol::WriteReply& reply);
  void lose(const File& file, const Error& why);

  Loop& loop_;
  FirstVersions& first_versions_;
  Sender& sender_;
  Syncer& syncer_;
  OnLoss on_loss_;
  std::size_t queued_ = 0;
  std::size_t queued_max_ = timing::kQueuedBytesMax;
  Signal room_;
  Scope scope_;
};

}  // namespace mendfs::client

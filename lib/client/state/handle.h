// What open() gave out. Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "base/error.h"
#include "client/base/errors.h"
#include "client/base/types.h"
#include "client/state/ahead_pieces.h"
#include "client/state/data_map.h"
#include "client/state/open_file.h"

namespace mendfs::client {

class Handle {
 public:
  Handle(File opened, const OpenFlags& how) : file(std::move(opened)), flags(how) {}

  /// As another worker has left it.
  Handle(File opened, const HandleNote& note)
      : file(std::move(opened)),
        flags(note.flags),
        secret(note.secret),
        has_lost_lock(note.has_lost_lock),
        is_cut_off(note.is_cut_off),
        loss_(inherited(note.loss)),
        left_to_fsync_(inherited(note.loss_left_to_fsync)) {}
  HandleNote note() const {
    return {file->inode,
            flags,
            has_lost_lock,
            is_cut_off,
            loss_ ? loss_->code : ErrorCode::Ok,
            left_to_fsync_ ? left_to_fsync_->code : ErrorCode::Ok,
            secret};
  }

  const File file;
  const OpenFlags flags;
  AheadPieces ahead;  // of ReadAhead
  /// What the dataservers said last of the file's data. Of Holes.
  struct KnownData {
    ContentMark content;
    Time since{};
    std::uint64_t from = 0;
    DataMap map;
  } known_data;
  // Of Cloner.
  std::optional<std::uint64_t> secret;  // whoever names it may clone the file
  /// The last clone that was made through it, and how the contents of both files were then.
  struct Cloned {
    InodeNumber source = 0;
    std::uint64_t source_change = 0;
    std::uint64_t target_change = 0;
    std::uint64_t write_count = 0;  // FileWrites::change_count()
  };
  std::optional<Cloned> cloned;

  /// A lock that was taken through it was lost. Whoever goes on as if they had it gets errors.
  bool has_lost_lock = false;
  Result<void> check_lock() const { return has_lost_lock ? Result<void>(lost_lock()) : Result<void>(); }

  /// Bytes of its file died with a worker, and nobody knows which. It answers only errors.
  bool is_cut_off = false;
  bool is_writer() const { return flags.write && !is_cut_off; }

  /// Bytes that were taken could not be delivered: the user has to hear of it.
  void record_loss(const Error& error) {
    if (!loss_) loss_ = error;
    failed_writes_ = 0;
  }
  const std::optional<Error>& loss() const { return loss_; }
  /// For fsync, which always reaches the user: it is reported then.
  std::optional<Error> take_loss() { return std::exchange(loss_, std::nullopt); }
  /// A close has returned the loss. That may have been the exit or exec of a child, whose result nobody sees.
  void leave_loss_to_fsync() {
    if (loss_) left_to_fsync_ = take_loss();
  }
  std::optional<Error> take_loss_left_to_fsync() { return std::exchange(left_to_fsync_, std::nullopt); }
  /// For a write, of which the user may not hear: the kernel passes large ones on in parts, and says how many bytes
  /// went before a part that failed instead of why it did. So two writes fail. Somebody else's may have been lost, who
  /// shares the descriptor: fsync and close still say so.
  std::optional<Error> loss_for_write() {
    constexpr int kFailedWritesMax = 2;
    if (!loss_ || failed_writes_ == kFailedWritesMax) return std::nullopt;
    ++failed_writes_;
    return loss_;
  }

 private:
  static std::optional<Error> inherited(ErrorCode code) {
    if (code == ErrorCode::Ok) return std::nullopt;
    return Error{code, "bytes were lost under an earlier worker of the mount"};
  }

  std::optional<Error> loss_;
  int failed_writes_ = 0;  // because of it
  std::optional<Error> left_to_fsync_;
};

}  // namespace mendfs::client

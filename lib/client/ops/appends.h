// O_APPEND: who appends must know where the file ends, and among several mounts only one can. That one has the right to
// append, which is a part of a delegation (protocol/meta/delegation.h). A mount keeps it until another one wants to
// append or it has not been used for a while, so a file to which one mount appends costs no question. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "client/ops/lock_protocol.h"
#include "client/state/inodes.h"
#include "client/write/reporter.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class Appends {
 public:
  class Turn;

  Appends(Loop& loop, Background& background, Inodes& inodes, Writer& writer, Reporter& reporter, LockProtocol& locks)
      : loop_(loop), background_(background), inodes_(inodes), writer_(writer), reporter_(reporter), locks_(locks) {}

  /// Waits until only this mount may append to the file. All that others have appended is known then, and nothing more
  /// comes while the turn lives.
  Task<Result<std::shared_ptr<const Turn>>> take_turn(InodeNumber inode);
  /// Others wait to append: they may at the end of this mount's turn.
  void recall(InodeNumber inode);
  /// Goes on with the right of another worker, if that had it. It may have stopped within an append.
  void inherit(InodeNumber inode);
  /// Gives back what has not been used for a while.
  void give_back_unused();

 private:
  struct Right;

  std::shared_ptr<Right> right_to(InodeNumber inode);
  static Time last_turn_begin(const Right& right);
  Task<Result<void>> ask(std::shared_ptr<Right> right);
  Task<void> finish(std::shared_ptr<Right> right);
  Task<void> give_back(std::shared_ptr<Right> right);
  Task<void> deliver(InodeNumber inode);

  Loop& loop_;
  Background& background_;
  Inodes& inodes_;
  Writer& writer_;
  Reporter& reporter_;
  LockProtocol& locks_;
  std::map<InodeNumber, std::shared_ptr<Right>> rights_;
  Scope scope_;  // last: its coroutines use all of the above
};

/// While it lives, the mount does not give the right back. Let go of it once the bytes have their place.
class Appends::Turn {
 public:
  Turn(Appends& appends, std::shared_ptr<Right> right);
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  ~Turn();

  /// False: the right was lost with the session, and others may have appended since.
  bool stands() const;
  /// The next append may be the rest of this one: for a while, no other mount's comes between.
  void expect_rest() const;

 private:
  Appends& appends_;
  const std::shared_ptr<Right> right_;
};

}  // namespace mendfs::client

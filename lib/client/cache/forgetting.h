// What others have changed and the front end may still have: it was asked to forget it. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "block/types.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class Forgetting {
 public:
  explicit Forgetting(Loop& loop) : loop_(loop), state_(std::make_shared<State>(loop)) {}

  /// The front end may have something of the inode, or of a name in it, until that time or until the result is called.
  std::function<void()> begin(InodeNumber inode, Time until);
  /// The inodes of which it may still have something.
  std::vector<InodeNumber> left();
  /// Gives it a moment, which is mostly enough; and more while it is so much that nobody could be told.
  Task<void> settle();

 private:
  struct Item {
    InodeNumber inode;
    Time until;
  };
  /// Whoever forgets may do so after all of this has ended.
  struct State {
    explicit State(Loop& loop) : ended(loop) {}
    std::map<std::uint64_t, Item> items;
    std::uint64_t next = 0;
    Signal ended;
  };

  Loop& loop_;
  std::shared_ptr<State> state_;
};

}  // namespace mendfs::client

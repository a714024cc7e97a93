// Holds the kernel's requests while a worker has not reached its servers. They wait as all others do: until their
// process is killed, or the mount's timeout is over. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "env/loop.h"
#include "env/task.h"

namespace mendfs::fuse {

class WaitingRoom {
 public:
  /// `error`: an errno, or 0 with a body.
  using Answer = std::function<void(std::uint64_t unique, int error, std::string_view body)>;
  /// The release of a file begins to wait.
  using OnRelease = std::function<void(std::uint64_t handle)>;

  /// `has_stand_in`: the kernel knows nothing of the mounted folder yet. Root and the mount's user are told of an empty
  /// one, as systemd, mount(8) and umount(8) look at it. Others wait: the kernel would check their rights by that.
  WaitingRoom(Loop& loop, Duration timeout, bool has_stand_in, Answer answer, OnRelease on_release);

  /// False: it needs no server, and is for libfuse.
  bool take(std::string_view request);
  /// All that wait, in their order.
  std::deque<std::string> leave();

 private:
  struct Waiting {
    std::string request;
    Time since{};
    bool is_answered = false;
  };

  bool stand_in(std::string_view request);
  /// The errno with which the request ends now, or 0 if it goes on waiting.
  int error_for(const Waiting& waiting) const;
  Task<void> watch();

  Loop& loop_;
  const Duration timeout_;
  const bool has_stand_in_;
  Answer answer_;
  OnRelease on_release_;
  std::vector<Waiting> waiting_;
  Scope scope_;
};

}  // namespace mendfs::fuse

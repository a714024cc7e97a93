#include "fuseclient/requests/waiting_room.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/name_size.h"
#include "env/future.h"
#include "fuseclient/requests/raw_request.h"
#include "fuseclient/system/process.h"
#include "protocol/common/timing.h"

namespace mendfs::fuse {

namespace {

/// FUSE_STATX, which the headers of Debian 12 lack. libfuse refuses it, and the kernel sends FUSE_GETATTR.
constexpr std::uint32_t kStatx = 52;

template <class Body>
std::string_view as_body(const Body& body) {
  return {reinterpret_cast<const char*>(&body), sizeof body};
}

}  // namespace

WaitingRoom::WaitingRoom(Loop& loop, Duration timeout, bool has_stand_in, Answer answer, OnRelease on_release)
    : loop_(loop),
      timeout_(timeout),
      has_stand_in_(has_stand_in),
      answer_(std::move(answer)),
      on_release_(std::move(on_release)) {
  scope_.spawn(watch());
}

bool WaitingRoom::take(std::string_view request) {
  const std::uint32_t opcode = header_of(request).opcode;
  if (opcode == FUSE_INIT || opcode == FUSE_DESTROY || opcode == FUSE_FORGET || opcode == FUSE_BATCH_FORGET ||
      opcode == kStatx)
    return false;
  if (opcode == FUSE_RELEASE) on_release_(body_of<fuse_release_in>(request).fh);
  if (!stand_in(request)) waiting_.push_back({std::string(request), loop_.now()});
  return true;
}

bool WaitingRoom::stand_in(std::string_view request) {
  const fuse_in_header header = header_of(request);
  if (!has_stand_in_ || (header.uid != 0 && header.uid != ::getuid())) return false;
  if (header.opcode == FUSE_GETATTR) {
    fuse_attr_out folder{};
    folder.attr.ino = FUSE_ROOT_ID;
    folder.attr.mode = S_IFDIR | S_IRWXU;
    folder.attr.nlink = 2;
    folder.attr.uid = ::getuid();
    folder.attr.gid = ::getgid();
    answer_(header.unique, 0, as_body(folder));
  } else if (header.opcode == FUSE_STATFS) {
    fuse_statfs_out space{};
    space.st.bsize = space.st.frsize = S_BLKSIZE;
    space.st.namelen = kNameSizeMax;
    answer_(header.unique, 0, as_body(space));
  } else if (header.opcode == FUSE_GETXATTR || header.opcode == FUSE_LISTXATTR) {
    answer_(header.unique, EOPNOTSUPP, {});  // for `ls -l`. With ENODATA the kernel would remember that it has no ACL
  } else {
    return false;
  }
  return true;
}

std::deque<std::string> WaitingRoom::leave() {
  std::deque<std::string> requests;
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    const fuse_in_header header = header_of(waiting.request);
    // If the kernel has got the stand-in since it asked, it would drop the answer, and check the caller's rights by
    // the stand-in (fs/fuse/inode.c, fuse_change_attributes()). After ESTALE it walks the path once more.
    if (has_stand_in_ && header.opcode == FUSE_GETATTR)
      answer_(header.unique, ESTALE, {});
    else
      requests.push_back(std::move(waiting.request));
  }
  return requests;
}

int WaitingRoom::error_for(const Waiting& waiting) const {
  const fuse_in_header header = header_of(waiting.request);
  if (header.opcode == FUSE_RELEASE || header.opcode == FUSE_INTERRUPT) return 0;  // nobody waits for them
  const Duration waited = loop_.now() - waiting.since;
  const ProcessState state = header.pid == 0 ? ProcessState::Alive : process_state(static_cast<pid_t>(header.pid));
  const bool is_abandoned =
      state == ProcessState::Leaving ? waited >= timing::kExitWaitMax : state != ProcessState::Alive;
  // Only EINTR lets the kernel keep the name, and the mounts below it (Requests::translate()).
  if (is_abandoned) return header.opcode == FUSE_LOOKUP ? EINTR : EIO;
  return timeout_ > Duration::zero() && waited >= timeout_ ? EIO : 0;
}

Task<void> WaitingRoom::watch() {
  for (;;) {
    co_await sleep_for(loop_, timing::kCallerLookEvery);
    for (Waiting& waiting : waiting_) {
      const int error = waiting.is_answered ? 0 : error_for(waiting);
      if (error == 0) continue;
      answer_(header_of(waiting.request).unique, error, {});
      waiting.is_answered = true;
    }
    // A close still has to end the locks of its process. The kernel ignores the second answer.
    std::erase_if(waiting_, [](const Waiting& waiting) {
      return waiting.is_answered && header_of(waiting.request).opcode != FUSE_FLUSH;
    });
  }
}

}  // namespace mendfs::fuse

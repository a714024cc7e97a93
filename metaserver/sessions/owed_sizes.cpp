#include "metaserver/sessions/owed_sizes.h"

#include <algorithm>

#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

/// An answer to the session may have been lost, or have overtaken the one by which it knows the file.
constexpr Duration kAskAgainAfter = std::chrono::milliseconds(100);

}  // namespace

bool OwedSizes::is_owed(InodeNumber inode, const SessionId& asking) {
  if (read_only_.is_on()) return false;  // nobody could report it
  const Result<bool> owed = submitter_.checked(names_.is_size_owed(inode, asking));
  return owed.ok() && *owed;
}

bool OwedSizes::is_owed(const protocol::Attributes& attributes, const SessionId& asking) {
  return (attributes.mode & protocol::kSizeIsOwed) != 0 && is_owed(attributes.inode, asking);
}

Task<Result<void>> OwedSizes::until_reported(std::vector<InodeNumber> inodes, SessionId asking) {
  const Time deadline = loop_.now() + timing::kMetaCallTimeout * 4 / 5;
  for (Time next_question{};;) {
    while (!inodes.empty() && !is_owed(inodes.back(), asking)) inodes.pop_back();
    if (inodes.empty()) co_return Result<void>();
    const Time now = loop_.now();
    if (now >= deadline)
      co_return Error{ErrorCode::Unavailable, "another mount has made the file and does not say how long it is"};
    if (now >= next_question) {
      ask_for(inodes);
      next_question = now + kAskAgainAfter;
    }
    co_await feed_.until_changed(std::min(deadline, next_question));
  }
}

void OwedSizes::ask_for(const std::vector<InodeNumber>& inodes) {
  for (const InodeNumber inode : inodes) {
    const Result<std::vector<SessionId>> writers = submitter_.checked(names_.writers(inode));
    if (!writers.ok()) continue;
    for (const SessionId& writer : *writers) feed_.want(writer, inode);
  }
}

}  // namespace mendfs::metaserver

// Files without a name that lapsed sessions may have open. The machine of such a session may only be suspended: when it
// is back, the client's next session goes on with them. Until then they are kept, but not for ever, and only in space
// that nobody needs. Pure; loop thread only.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "block/types.h"
#include "env/loop.h"

namespace mendfs::metaserver {

class LeftOpen {
 public:
  static constexpr auto kKeptFor = std::chrono::hours(24);

  struct Files {
    WallTime since = 0;       // when the session lapsed
    std::uint64_t fence = 0;  // that it got then
    std::map<InodeNumber, std::uint64_t> sizes;
  };

  void keep(const SessionId& session, Files files) {
    if (!files.sizes.empty()) sessions_[session] = std::move(files);
  }
  /// They are kept no longer, or another session of the same client goes on with them.
  std::vector<InodeNumber> end(const SessionId& session) {
    const auto files = sessions_.extract(session);
    if (files.empty()) return {};
    std::vector<InodeNumber> inodes;
    for (const auto& [inode, size] : files.mapped().sizes) inodes.push_back(inode);
    return inodes;
  }

  bool empty() const { return sessions_.empty(); }
  bool has(InodeNumber inode) const {
    return std::any_of(sessions_.begin(), sessions_.end(),
                       [&](const auto& entry) { return entry.second.sizes.contains(inode); });
  }

  /// The sessions whose files are kept no longer: those whose time is over, and as many of the next ones that
  /// the files of the others use no more than there is free. `free_bytes`: nothing if nobody knows.
  std::vector<SessionId> to_give_up(const std::function<bool(const Files&)>& is_over,
                                    std::optional<std::uint64_t> free_bytes) const {
    std::vector<std::pair<std::uint64_t, SessionId>> newest_first;
    for (const auto& [session, files] : sessions_) newest_first.emplace_back(files.fence, session);
    std::sort(newest_first.rbegin(), newest_first.rend());
    std::vector<SessionId> given_up;
    std::set<InodeNumber> counted;  // sessions that lapse together keep much the same files
    std::uint64_t used = 0;
    for (const auto& [fence, session] : newest_first) {
      for (const auto& [inode, size] : sessions_.at(session).sizes)
        if (counted.insert(inode).second) used += size;
      if (is_over(sessions_.at(session)) || (free_bytes && used > *free_bytes)) given_up.push_back(session);
    }
    return given_up;
  }

 private:
  std::map<SessionId, Files> sessions_;
};

}  // namespace mendfs::metaserver

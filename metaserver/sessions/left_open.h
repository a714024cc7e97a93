// Files without a name that lapsed sessions may have open. The machine of such a session may only be suspended: when it
// is back, the client's next session goes on with them. Until then they are kept, but not for ever, and only in space
// that nobody needs. Pure; loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "block/types.h"
#include "env/loop.h"

namespace mendfs::metaserver {

class LeftOpen {
 public:
  static constexpr auto kKeptFor = std::chrono::hours(24);

  struct Files {
    WallTime since = 0;            // when the session lapsed
    std::uint64_t fence = 0;       // that it got then
    std::set<InodeNumber> known;   // it had heard of these
    std::set<InodeNumber> others;  // it has only not ruled these out
  };

  void keep(const SessionId& session, Files files);
  /// They are kept no longer, or another session of the same client goes on with them.
  std::vector<InodeNumber> end(const SessionId& session);

  bool has(InodeNumber inode) const { return sizes_.contains(inode); }
  std::vector<SessionId> sessions_where(const std::function<bool(const Files&)>& is_wanted) const;

  /// Names all files in turn, again and again: a session that lives may still write them.
  std::vector<InodeNumber> next_to_measure(std::size_t count_max);
  /// Until the first call, the file counts as empty.
  void set_size(InodeNumber inode, std::uint64_t size);
  /// Gives up files until the rest uses no more than `free_bytes`. Known files stay before others, and then those of
  /// the session that lapsed last. Returns whether any was given up.
  bool fit_into(std::uint64_t free_bytes);

 private:
  std::map<SessionId, Files> sessions_;
  std::map<InodeNumber, std::uint64_t> sizes_;  // of each file that some session keeps
  InodeNumber measured_up_to_ = 0;
};

}  // namespace mendfs::metaserver

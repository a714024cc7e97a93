// What the other holders of a range have told decides when this server is complete for it. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "block/types.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/store/format/superblock.h"
#include "protocol/control/control.h"

namespace mendfs::rebuild {

using replication::Completeness;

/// How far one source has been streamed.
struct SourceReport {
  bool reached_end = false;
  bool was_complete = false;   // in each of its answers, and the same store throughout
  bool is_rebuilding = false;  // its last word
  bool is_damaged = false;     // it could not read all that it has
  bool is_primary = false;     // of the range
  bool has_hidden = false;     // it had returned, and did not list its last writes
};

enum class Verdict {
  GoOn,      // stream from those that have not reached their end
  Complete,  // as soon as what was streamed survives a power cut
  NoSource,  // everybody was asked: whoever is left lacks data too
};

/// What a range lacks here.
struct Lack {
  bool is_behind = false;    // what was written above the watermark; otherwise everything
  bool is_returned = false;  // and it was no holder for a while, or is an old copy
  std::uint64_t since = 0;   // number of the list with which it came in
  bool operator==(const Lack&) const = default;
};
/// Nothing: the range is complete, or not held here.
std::optional<Lack> lack_of(const store::Superblock& superblock, Range range);

/// `is_declared_lost`: that nobody is complete is known and accepted.
Verdict judge(const Lack& lack, const std::vector<SourceReport>& others, bool is_declared_lost);

/// What a heartbeat changes of a store's completeness. Judged before the term it brings is taken over.
struct HeartbeatNews {
  bool complete_at_birth = false;         // every range is complete that was made with this store
  bool is_outdated = false;               // complete for nothing: another store of this slot has been in use since
  std::vector<protocol::LostRange> lost;  // declared, and not known here yet
  std::vector<Range> accepted;            // returned to, and declared lost: all that is here counts again
  bool any() const { return complete_at_birth || is_outdated || !lost.empty() || !accepted.empty(); }
};
HeartbeatNews news_of(const store::Superblock& superblock, const protocol::HeartbeatRequest& request);

/// Whether the store is a copy from the last start, made while that one ran. It has the right term, but its log ends
/// at `found_end`, before what that start had synced. Only the first heartbeat of a start can tell.
bool is_rolled_back(const store::Superblock& superblock, const protocol::HeartbeatRequest& request,
                    store::Position found_end);

/// Progress as a rate since the rebuild of a range began.
std::uint64_t blocks_per_second(std::uint64_t blocks, std::int64_t elapsed_ms);

}  // namespace mendfs::rebuild

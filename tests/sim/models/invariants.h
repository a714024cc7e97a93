// The invariants of the block protocol: what is true after every step, whatever is killed, late, lost or damaged. The
// sentences below are its specification in short; docs/internals/design.md says how they are kept.
//
// A step is one event of the scheduler. After each of them, ProtocolWatch shows this class the dataserver in which the
// event happened, and the answers that it gave. Whole files are compared only when a server becomes complete for a
// range or starts: that is when something could be missing. The first sentence that is false fails the seed.
// All this makes a seed take a tenth longer.
//
// Pure: views and messages in, a violation out. Requires of every call: the views of all servers are up to date.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "block/holders.h"
#include "block/types.h"
#include "dataserver/store/block_store.h"
#include "env/loop.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/write_data.h"

namespace mendfs::sim {

namespace invariant {

// Terms.
inline constexpr const char* kTermOfOneStart = "A term belongs to one start of one dataserver.";
inline constexpr const char* kTermIsConfirmed =
    "A version has a term that the metaserver has given to a start of a dataserver or to a list of holders.";
inline constexpr const char* kLowerTermsRefused =
    "A holder that has shaken hands in a term refuses lower ones for as long as its store lives.";

// Writes.
inline constexpr const char* kVersionOfOneWrite = "A primary gives each version to one write.";
inline constexpr const char* kOnEveryHolder =
    "An acknowledged write is on every holder that is complete for its range, in its version or a newer one.";
inline constexpr const char* kFencedWritesNothing =
    "Once a fence counts as enforced, only dataservers that enforce it take writes.";

// What survives a power cut.
inline constexpr const char* kWatermarkIsDurable = "Every version up to a server's watermark is durable there.";
inline constexpr const char* kSyncedIsDurable =
    "What was acknowledged as synced is durable on every holder that the answer names.";
inline constexpr const char* kFsyncIsOnAllHolders =
    "After an fsync, and before a mount gets a migrated file, its writes are durable on all that still hold them.";

// Cuts.
inline constexpr const char* kCutsOnlyRise =
    "A server that has answered under a cut takes no later request that does not know this cut.";
inline constexpr const char* kCutBytesAreDead =
    "No byte beyond a cut is served if it was written under a lower number.";

}  // namespace invariant

/// What a dataserver is and has at a moment.
struct RangeView {
  Range range{};
  bool is_complete = false;  // and not behind
  std::uint64_t refused_below = 0;
  Version watermark;
  Version newest;
  std::uint64_t list = 0;   // number of the last list of its holders that the server knows
  std::uint64_t since = 0;  // what it has is true of a holder that came in then
  bool operator==(const RangeView&) const = default;
};
struct ServerView {
  Slot slot = 0;
  std::uint64_t life = 0;  // counts the starts of its process
  Generation generation;
  Uuid boot;
  std::uint64_t term = 0;  // confirmed; 0: none for this start yet
  Uuid term_for;
  std::uint64_t fence = 0;    // enforces all up to this one
  bool takes_writes = false;  // needed only while it does not know a fence that is enforced
  store::Position position = 0;
  store::Position durable = 0;
  std::vector<RangeView> ranges;
  bool operator==(const ServerView&) const = default;
};

/// What a store has of some blocks.
struct Held {
  store::FileCuts cuts;
  std::vector<store::Piece> pieces;
};

/// Who answered a request, and when it was sent and answered.
struct Answered {
  Slot by = 0;
  Time asked{};
  Time at{};
};

class Invariants {
 public:
  /// Looks into the store of a dataserver; nothing if it does not run.
  using Look = std::function<std::optional<Held>(Slot slot, InodeNumber inode, const BlockRun& blocks)>;
  explicit Invariants(Look look) : look_(std::move(look)) {}

  /// The first one: its sentence and the values. Empty: none.
  const std::string& violation() const { return violation_; }
  /// The placement group of that write, if the first one is kOnEveryHolder.
  std::optional<Range> range_that_lacks_write() const { return range_that_lacks_write_; }

  /// After each step in a dataserver.
  void see(const ServerView& now);
  /// The metaserver counts all fences up to this one as enforced.
  void see_enforced(std::uint64_t fence) { enforced_ = std::max(enforced_, fence); }
  /// The metadata has gone back, and has the fences up to `kept`. It tells new stores nothing of the later ones.
  void forget_fences(std::uint64_t kept) {
    kept_ = kept;
    forgotten_ = newest_fence_;
  }
  std::uint64_t enforced() const { return enforced_; }
  /// The greatest that any dataserver was told.
  std::uint64_t newest_fence() const { return newest_fence_; }

  /// A dataserver has heard of a list of holders.
  void see(const HolderList& list);
  const HolderTable& lists() const { return lists_; }

  /// A primary passes runs on.
  void see(const protocol::ForwardRequest& request);
  /// A dataserver did what it was asked.
  void see(const Answered& answered, const protocol::WriteRequest& request, const protocol::WriteReply& reply);
  void see(const Answered& answered, const protocol::DirectWriteRequest& request,
           const protocol::DirectWriteReply& reply);
  void see(const Answered& answered, const protocol::ReadRequest& request, const protocol::ReadReply& reply,
           ByteView data);
  void see(const Answered& answered, const protocol::HandshakeRequest& request, const protocol::HandshakeReply& reply);
  void see(const Answered&, const protocol::SyncRequest&, const protocol::SyncReply& reply) {
    check_synced(reply.durable);
  }
  /// All writes of this inode that were sent after `since` count as durable from now on. The mount may know `lists`
  /// that no dataserver has heard yet.
  void see_fsync(InodeNumber inode, Time since, const HolderTable& lists);

 private:
  /// A write that was acknowledged without a sync.
  struct Taken {
    Time asked{};
    InodeNumber number = 0;  // of the data
    Range range{};
    std::uint64_t lists = 0;  // the writer knew them up to this one
    std::vector<protocol::HolderPosition> holders;
  };
  /// A block's last acknowledged write, and where it is: holders leave when they lose un-synced bytes.
  struct Committed {
    std::uint64_t cut = 0;
    Version version;
    std::map<Slot, store::Position> holders;
    std::set<Slot> lost_power;   // before they had synced it
    std::set<Slot> catching_up;  // they have left the list and are listed again
  };
  struct Share {
    Layout layout;
    std::map<BlockIndex, Committed> blocks;
  };
  struct Given {
    WriteId writer;
    std::uint64_t cut = 0;
  };
  struct Unsynced {
    Range range{};
    Version version;
    store::Position after = 0;  // its record begins there, or later
  };
  struct Server {
    ServerView view;
    std::map<Generation, store::Position> replaced;  // how far the stores had synced that were wiped or put back
    std::vector<Unsynced> unsynced;
    std::map<Range, std::uint64_t> shaken;                                // the last handshake's term
    std::map<InodeNumber, std::pair<std::uint64_t, Time>> answered_cuts;  // and since when
  };

  bool has_all(Slot slot, const RangeView& held) const;
  bool has_left(Slot slot, const Taken& taken, const HolderTable& known) const;
  bool have_all_taken(Range range, std::uint64_t term, const std::map<Slot, protocol::HolderPosition>& holders) const;
  void check_term(const ServerView& now);
  void check_versions(const ServerView& now, const ServerView& before);
  void check_refusals(const Server& server);
  void check_fence(const ServerView& now);
  void check_watermarks(Server& server, const ServerView& before);
  void check_completeness(Server& server, const ServerView& before);

  void check_given(Range range, Version version, const Given& given);
  void check_copy(Slot slot, Range range, InodeNumber inode, const BlockRun& blocks);
  bool is_deleted(InodeNumber inode, const BlockRun& blocks) const;
  bool was_synced_in_replaced_store(const protocol::HolderPosition& holder) const;
  void check_synced(const protocol::HolderPosition& holder);
  void check_cuts(const Answered& answered, const protocol::FileRef& file);

  bool is_with_a_holder(Range range, const Committed& committed) const;
  void forget_unsynced(const ServerView& before, const ServerView& now);
  void commit(const protocol::FileRef& file, const std::vector<protocol::WritePart>& parts, Version version,
              const std::map<Slot, protocol::HolderPosition>& holders);
  void fail(const char* sentence, const std::string& values);

  Look look_;
  std::string violation_;
  std::optional<Range> range_that_lacks_write_;
  std::map<Slot, Server> servers_;
  std::map<std::pair<Slot, std::uint64_t>, std::pair<Uuid, Generation>> terms_;  // whose they are
  std::set<std::uint64_t> known_terms_;                                          // these, and the numbers of lists
  std::map<std::pair<Range, Version>, Given> given_;
  std::map<std::pair<Range, InodeNumber>, Share> shares_;
  std::map<std::pair<WriteId, Range>, std::map<Slot, protocol::HolderPosition>> direct_;  // who has taken them
  std::map<InodeNumber, std::vector<Taken>> taken_;                                       // since the last fsync
  HolderTable lists_;                                               // the newest that any dataserver knows
  std::map<Range, std::map<std::uint64_t, HolderList>> all_lists_;  // by their numbers
  std::uint64_t newest_fence_ = 0;
  std::uint64_t enforced_ = 0;
  std::uint64_t kept_ = 0;
  std::uint64_t forgotten_ = 0;  // the fences above kept_, up to this one
};

}  // namespace mendfs::sim

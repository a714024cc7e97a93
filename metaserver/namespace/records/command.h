// Everything that can change the namespace, as the log keeps it. A command carries all that applying it needs: the
// time, the epoch and every random number are in it, so applying the same log twice gives the same state.
//
// What clients ask is logged as it came (protocol/meta/meta.h), with its CallHeader; the rest is the metaserver's own.
// Encoded: format version (u8), tag (u8, the alternative's place in Command::Body), time, epoch, the packed body
// (docs/internals/disk-format.md, "Commands").
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/error.h"
#include "block/types.h"
#include "env/loop.h"
#include "metaserver/namespace/records/census_records.h"
#include "metaserver/namespace/records/data_commands.h"
#include "metaserver/namespace/records/folder_commands.h"
#include "metaserver/namespace/records/layer_commands.h"
#include "metaserver/namespace/records/running_time.h"
#include "metaserver/namespace/records/server_commands.h"
#include "metaserver/namespace/records/snapshot_commands.h"
#include "metaserver/namespace/records/user_commands.h"
#include "protocol/meta/clone.h"
#include "protocol/meta/known_rename.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/xattr.h"

namespace mendfs::metaserver {

/// The first command of a start of the metaserver; Command::epoch is the new epoch, greater than all before.
struct StartEpoch {
  template <class V>
  void fields(V&) {}
};

/// A mount begins. Ok, and nothing changes, if the session is open; Refused if it was fenced.
struct OpenSession {
  SessionId session;
  std::string client_name;
  SessionId follows = {};  // a fenced session of the same client, whose replies this one may ask for
  Release release = {};
  template <class V>
  void fields(V& v) {
    v("session", session);
    v("client_name", client_name);
    v("follows", follows);
    v.since(17, "release", release);
  }
};

/// A clean end: marks still there are recovered as those of a dead session, without a fence.
struct CloseSession {
  SessionId session;
  template <class V>
  void fields(V& v) {
    v("session", session);
  }
};

/// The session has not renewed in time: it gets the next fence number, and the files it had open for writing queue up
/// for the recovery of their sizes. The reply is a FenceReply; again the same for a fenced one.
struct LapseSession {
  SessionId session;
  template <class V>
  void fields(V& v) {
    v("session", session);
  }
};
/// The same, and these files without a name are kept: the session may have them open, and its machine may only be
/// suspended. Again with another list: that one counts.
struct FenceSession {
  SessionId session;
  std::vector<InodeNumber> left_open;
  template <class V>
  void fields(V& v) {
    v("session", session);
    v("left_open", left_open);
  }
};
struct FenceReply {
  std::uint64_t number = 0;
  template <class V>
  void fields(V& v) {
    v("number", number);
  }
};

/// All holders have recorded the file's cuts up to `number`: those below it are told to nobody any more.
struct AcknowledgeCuts {
  InodeNumber inode = 0;
  std::uint64_t number = 0;
  std::uint64_t truncated_at = 0;  // and the truncate that has this index in the log
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("number", number);
    v.since(18, "truncated_at", truncated_at);
  }
};

/// Every session has said that it does not have this orphan open, or is fenced. A file's blocks may go from now on
/// (it is in deletions() until ForgetInode); anything else is gone at once.
struct DeleteInode {
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
  }
};

/// All holders have recorded the deletion.
struct ForgetInode {
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
  }
};

/// Every slot has answered how far the file's data reaches, after the dead writer's fence: the size is at least that.
/// Stale when the file was cut meanwhile: ask again with the new cuts.
struct RecoverSize {
  InodeNumber inode = 0;
  std::uint64_t cut = 0;
  std::uint64_t fence = 0;  // the greatest that was waited for: a writer that died later queues it up again
  std::uint64_t size = 0;
  bool has_strays = false;  // bytes are stored beyond `size`
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("cut", cut);
    v("fence", fence);
    v("size", size);
    v.since(17, "has_strays", has_strays);
  }
};

/// The first command of each start since starts have identities; else as StartEpoch.
struct BeginEpoch {
  Uuid start;                    // protocol/control/leader.h
  std::uint64_t fence_last = 0;  // the greatest that dataservers know: the next ones are above it
  Level level = kFirstLevel;     // a filesystem that is new, or of level 16, gets it
  bool is_log_whole = false;     // no entry that was answered can be missing, so no mount has to claim its locks
  template <class V>
  void fields(V& v) {
    v("start", start);
    v("fence_last", fence_last);
    v.since(17, "level", level);
    v.since(17, "is_log_whole", is_log_whole);
  }
};

/// The commands after it are logged and applied at this level. A lower one than the present changes nothing.
struct RaiseLevel {
  Level level = kFirstLevel;
  template <class V>
  void fields(V& v) {
    v("level", level);
  }
};

/// The fence of a lapsed session holds, and the sizes of what it was writing are known: others may have its locks.
struct EndLocks {
  SessionId session;
  template <class V>
  void fields(V& v) {
    v("session", session);
  }
};

/// Of a name in the map that clients of another kind keep (version_map.cpp).
struct VersionRecord {
  struct Hash {
    bool is_number = false;  // as it came
    std::string text;
    template <class V>
    void fields(V& v) {
      v("is_number", is_number);
      v("text", text);
    }
  };
  std::int64_t version = 0;
  std::vector<Hash> hashes;
  Uuid request;  // that has made it
  template <class V>
  void fields(V& v) {
    v("version", version);
    v("hashes", hashes);
    v("request", request);
  }
};
/// Taken for a new name, or one version above the last; the reply is an UpdateVersionReply.
struct UpdateVersion {
  std::string name;
  VersionRecord record;
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("record", record);
  }
};
struct UpdateVersionReply {
  bool is_taken = false;
  template <class V>
  void fields(V& v) {
    v("is_taken", is_taken);
  }
};
/// The same clients keep bytes under their hash.
struct KeepBytes {
  std::string hash;
  std::string bytes;
  template <class V>
  void fields(V& v) {
    v("hash", hash);
    v("bytes", bytes);
  }
};

/// Mode, owner, size or times as a client asks for them. (A request that stands in the log by itself is of an earlier
/// version: then the session's own write mark made each change of size a cut.)
struct SetAttributes : protocol::SetAttributesRequest {
  /// The leader expects a cut, and will tell the dataservers of it before it answers. Without this, a change that needs
  /// a cut is Unavailable.
  bool may_cut = false;
  template <class V>
  void fields(V& v) {
    SetAttributesRequest::fields(v);
    v("may_cut", may_cut);
  }
};

/// This metadata is an old backup, and its owner goes on with it. Dataservers were told of changes up to this one, and
/// are not believed to know better.
struct AcceptLoss {
  std::uint64_t told = 0;
  bool is_late = false;  // it only adds what a dataserver was told that was away then
  template <class V>
  void fields(V& v) {
    v("told", told);
    v.since(18, "is_late", is_late);
  }
};
/// When old metadata was last accepted.
struct RestoreRecord {
  std::uint64_t epoch = 0;
  WallTime time = 0;
  bool is_unfinished = false;  // until EndRestore
  bool has_dropped_hold = false;
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("time", time);
    v("is_unfinished", is_unfinished);
    v("has_dropped_hold", has_dropped_hold);
  }
};
/// All files were compared with what the dataservers know.
struct EndRestore {
  static constexpr Level kSince = 18;
  bool has_dropped_hold = false;  // only the way back has a held snapshot
  template <class V>
  void fields(V& v) {
    v("has_dropped_hold", has_dropped_hold);
  }
};
/// Nobody is going back to the metadata from before the last restore: what only that needs may be freed.
struct AcceptRestore {
  static constexpr Level kSince = 18;
  template <class V>
  void fields(V&) {}
};

/// From here on: what dataservers know better than this metadata, which is older than their data
/// (service/newer_data.h). The file that has this name was deleted since.
struct DropDeleted {
  InodeNumber parent = 0;
  std::string name;
  template <class V>
  void fields(V& v) {
    v("parent", parent);
    v("name", name);
  }
};

/// The place of `Kind` among the alternatives of a variant. Their number, if it is none of them.
template <class Kind, class Variant>
constexpr std::size_t kPlaceIn = 0;
template <class Kind, class... All>
constexpr std::size_t kPlaceIn<Kind, std::variant<All...>> = [] {
  std::size_t place = 0;
  (void)((!std::is_same_v<Kind, All> && ++place > 0) && ...);
  return place;
}();

struct Command {
  WallTime time = 0;
  std::uint64_t epoch = 0;  // of the metaserver that logged it; refused once a later one has begun

  /// An alternative's place is its tag in the log: append, never reorder. A new one names its level as kSince.
  using Kinds = std::variant<
      StartEpoch, CreateCluster, GrantTerm, ConfirmTerm, ConfirmGeneration, DeclareLost, OpenSession, CloseSession,
      LapseSession, AcknowledgeCuts, DeleteInode, ForgetInode, RecoverSize, protocol::MakeRequest,
      protocol::RemoveRequest, protocol::LinkRequest, protocol::RenameRequest, protocol::SetAttributesRequest,
      protocol::OpenRequest, protocol::SettleRequest, protocol::SetXattrRequest, protocol::RemoveXattrRequest,
      protocol::AbandonRequest, protocol::UnmarkRequest, BeginEpoch, protocol::LockRequest, protocol::UnlockRequest,
      protocol::ClaimLocksRequest, EndLocks, protocol::ReportRequest, protocol::RecordReadsRequest, MoveSlot,
      UpdateVersion, KeepBytes, SetAttributes, FenceSession, protocol::KnownRenameRequest, protocol::ReportManyRequest,
      AcceptLoss, DropDeleted, TakeData, MakeCluster, SetHolders, AddServer, SetLeaving, RemoveServer, RenewRings,
      SetRedundancy, MakeCopy, MoveData, TakePlace, EndFollowing, TakeRing, LimitCopies, SetLocation, SetManyLeaving,
      SetPool, EndRings, CountInodes, ChangeUser, CountNames, SetFolder, DropTrash, RestoreTrash, RestoreVersion,
      ThawFile, SettleCopy, TidyLayer, EndMerge, protocol::CloneRequest, TakeSnapshot, AdvanceSnapshot, SetSchedule,
      TrashOrphans, EndCensus, RaiseLevel, LogRunningTime, AcceptRestore, EndRestore, SetAudit, ChangeShare, HoldSnapshot>;
  /// One of the kinds. Its constructors and special members are compiled once: each of them goes through all kinds.
  struct Body : Kinds {
    Body();
    template <class Kind>
    requires(kPlaceIn<Kind, Kinds> < std::variant_size_v<Kinds>) Body(Kind kind) : Body(kPlaceIn<Kind, Kinds>, &kind) {}
    Body(const Body& other);
    Body(Body&& other) noexcept;
    Body& operator=(const Body& other);
    Body& operator=(Body&& other) noexcept;
    ~Body();

   private:
    /// Moves from `kind`, which is of the alternative at `place`.
    Body(std::size_t place, void* kind);
  };
  Body body;
};

template <class... Commands>
bool is_one_of(const Command::Body& body) {
  return (std::holds_alternative<Commands>(body) || ...);
}

template <class Kind>
constexpr Level since_of() {
  if constexpr (requires { Kind::kSince; })
    return Kind::kSince;
  else
    return kPromisedLevel;
}
/// Below this level the command is not logged: older members could not read it.
Level since_of(const Command::Body& body);

/// The header of a client's request; nullptr for the metaserver's own commands.
const protocol::CallHeader* call_of(const Command& command);
const protocol::CallHeader* call_of(const Command::Body& body);

std::string encode(const Command& command);
/// Malformed when the bytes are no command of a version known here.
Result<Command> decode_command(std::string_view bytes);

}  // namespace mendfs::metaserver

// Everything that can change the namespace, as the log keeps it. A command carries all that applying it needs: the
// time, the epoch and every random number are in it, so applying the same log twice gives the same state.
//
// What clients ask is logged as it came (protocol/meta/meta.h), with its CallHeader; the rest is the metaserver's own.
// Encoded: format version (u8), tag (u8, from its CommandTraits), time, epoch, the packed body
// (docs/internals/disk-format.md, "Commands").
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "answers/client_kind.h"
#include "base/error.h"
#include "block/types.h"
#include "env/loop.h"
#include "metaserver/namespace/records/census_records.h"
#include "metaserver/namespace/records/command_traits.h"
#include "metaserver/namespace/records/data_commands.h"
#include "metaserver/namespace/records/folder_commands.h"
#include "metaserver/namespace/records/layer_commands.h"
#include "metaserver/namespace/records/request_commands.h"
#include "metaserver/namespace/records/running_time.h"
#include "metaserver/namespace/records/server_commands.h"
#include "metaserver/namespace/records/snapshot_commands.h"
#include "metaserver/namespace/records/user_commands.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

/// The first command of a start of the metaserver; Command::epoch is the new epoch, greater than all before.
struct StartEpoch {
  static constexpr CommandTraits kTraits{
      0, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::BeginsEpoch};
  template <class V>
  void fields(V&) {}
};

/// A mount begins. Ok, and nothing changes, if the session is open; Refused if it was fenced.
struct OpenSession {
  static constexpr CommandTraits kTraits{6, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::NotRescued};
  SessionId session;
  std::string client_name;
  SessionId follows = {};  // a fenced session of the same client, whose replies this one may ask for
  Release release = {};
  answers::ClientKind client_kind = answers::ClientKind::Unstated;
  template <class V>
  void fields(V& v) {
    v("session", session);
    v("client_name", client_name);
    v("follows", follows);
    v.since(17, "release", release);
    v.since(19, "client_kind", client_kind);
  }
};

/// A clean end: marks still there are recovered as those of a dead session, without a fence.
struct CloseSession {
  static constexpr CommandTraits kTraits{
      7, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::NotRescued | Special::LoadsOnMiss};
  SessionId session;
  template <class V>
  void fields(V& v) {
    v("session", session);
  }
};

/// The session has not renewed in time: it gets the next fence number, and the files it had open for writing queue up
/// for the recovery of their sizes. The reply is a FenceReply; again the same for a fenced one.
struct LapseSession {
  static constexpr CommandTraits kTraits{8, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  SessionId session;
  template <class V>
  void fields(V& v) {
    v("session", session);
  }
};
/// The same, and these files without a name are kept: the session may have them open, and its machine may only be
/// suspended. Again with another list: that one counts.
struct FenceSession {
  static constexpr CommandTraits kTraits{35, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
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
  static constexpr CommandTraits kTraits{9, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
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
  static constexpr CommandTraits kTraits{10, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
  }
};

/// All holders have recorded the deletion.
struct ForgetInode {
  static constexpr CommandTraits kTraits{11, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
  }
};

/// Every slot has answered how far the file's data reaches, after the dead writer's fence: the size is at least that.
/// Stale when the file was cut meanwhile: ask again with the new cuts.
struct RecoverSize {
  static constexpr CommandTraits kTraits{12, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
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
  static constexpr CommandTraits kTraits{
      24, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::BeginsEpoch | Special::SetsLevel};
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
  static constexpr CommandTraits kTraits{
      75, 17, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::SetsLevel};
  Level level = kFirstLevel;
  template <class V>
  void fields(V& v) {
    v("level", level);
  }
};

/// The fence of a lapsed session holds, and the sizes of what it was writing are known: others may have its locks.
struct EndLocks {
  static constexpr CommandTraits kTraits{
      28, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::LoadsOnMiss};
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
  static constexpr CommandTraits kTraits{32, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::Forwarded};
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
  static constexpr CommandTraits kTraits{33, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::Forwarded};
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
  static constexpr CommandTraits kTraits{34, 16, Affects::Files, Announce::AtOnce, Quotas::Obeyed, Special::None};
  /// The leader expects a cut, and will tell the dataservers of it before it answers. Without this, a change that needs
  /// a cut is Unavailable.
  bool may_cut = false;
  template <class V>
  void fields(V& v) {
    SetAttributesRequest::fields(v);
    v("may_cut", may_cut);
  }
  void adjust(CommandTraits& traits) const {
    if (cuts_writes) traits.quotas = Quotas::Ignored;
  }
};

/// This metadata is an old backup, and its owner goes on with it. Dataservers were told of changes up to this one, and
/// are not believed to know better.
struct AcceptLoss {
  static constexpr CommandTraits kTraits{38, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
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
  static constexpr CommandTraits kTraits{78, 18, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  bool has_dropped_hold = false;  // only the way back has a held snapshot
  template <class V>
  void fields(V& v) {
    v("has_dropped_hold", has_dropped_hold);
  }
};
/// Nobody is going back to the metadata from before the last restore: what only that needs may be freed.
struct AcceptRestore {
  static constexpr CommandTraits kTraits{77, 18, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  template <class V>
  void fields(V&) {}
};

/// From here on: what dataservers know better than this metadata, which is older than their data
/// (service/newer_data.h). The file that has this name was deleted since.
struct DropDeleted {
  static constexpr CommandTraits kTraits{39, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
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

  /// A default Body holds the first kind. Otherwise the order has no meaning, because each kind declares its tag.
  using Kinds = std::variant<
      StartEpoch, AcceptLoss, AcceptRestore, AcknowledgeCuts, AddServer, AdvanceSnapshot, BeginEpoch, ChangeShare,
      ChangeUser, CloseSession, ConfirmGeneration, ConfirmTerm, CountInodes, CountNames, CreateCluster, DeclareLost,
      DeleteInode, DropDeleted, DropTrash, EndCensus, EndFollowing, EndLocks, EndMerge, EndRestore, EndRings,
      FenceSession, ForgetInode, GrantTerm, HoldSnapshot, KeepBytes, LapseSession, LimitCopies, LogRunningTime,
      MakeCluster, MakeCopy, MoveData, MoveSlot, OpenSession, RaiseLevel, RecoverSize, RemoveServer, RenewRings,
      RestoreTrash, RestoreVersion, SetAttributes, SetInherited, SetFolder, SetHolders, SetLeaving, SetLocation,
      SetManyLeaving, SetPool, SetRedundancy, SetSchedule, SettleCopy, TakeData, TakePlace, TakeRing, TakeSnapshot,
      ThawFile, TidyLayer, TrashOrphans, UpdateVersion, protocol::AbandonRequest, protocol::ClaimLocksRequest,
      protocol::CloneRequest, protocol::KnownRenameRequest, protocol::LinkRequest, protocol::LockRequest,
      protocol::MakeRequest, protocol::OpenRequest, protocol::RecordReadsRequest, protocol::RemoveRequest,
      protocol::RemoveXattrRequest, protocol::RenameRequest, protocol::ReportManyRequest, protocol::ReportRequest,
      protocol::SetAttributesRequest, protocol::SetXattrRequest, protocol::SettleRequest, protocol::UnlockRequest,
      protocol::UnmarkRequest>;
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

/// Returns the traits of the command's kind, adjusted to its fields.
CommandTraits traits_of(const Command::Body& body);

/// The header of a client's request; nullptr for the metaserver's own commands.
const protocol::CallHeader* call_of(const Command& command);
const protocol::CallHeader* call_of(const Command::Body& body);

std::string encode(const Command& command);
/// Malformed when the bytes are no command of a version known here.
Result<Command> decode_command(std::string_view bytes);

}  // namespace mendfs::metaserver

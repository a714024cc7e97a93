// The bytes of each stored struct at each level, and of each message from level 18 on. level-N.txt has a line for each
// struct that level N has added or changed. The file of a released level never changes: stores and programs out there
// have these bytes.
#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <fstream>
#include <map>
#include <set>
#include <type_traits>
#include <utility>

#include "client/state/notes.h"
#include "dataserver/replication/base/damage_log.h"
#include "dataserver/replication/base/write_window.h"
#include "dataserver/service/scrub_record.h"
#include "dataserver/store/store_parts.h"
#include "fuseclient/keeper/link.h"
#include "fuseclient/mount.h"
#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/records/command.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/records/snapshot_records.h"
#include "metaserver/raft/founding.h"
#include "metaserver/raft/member_file.h"
#include "metaserver/raft/message.h"
#include "mirror/base/records.h"
#include "mirror/receive/progress_note.h"
#include "protocol/block/data.h"
#include "protocol/block/map_data.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/write_data.h"
#include "protocol/control/census.h"
#include "protocol/control/check_blocks.h"
#include "protocol/control/control.h"
#include "protocol/control/conversion.h"
#include "protocol/control/known_cuts.h"
#include "protocol/control/known_ring.h"
#include "protocol/control/leader.h"
#include "protocol/control/merge.h"
#include "protocol/control/rescue.h"
#include "protocol/control/settle.h"
#include "protocol/control/short_heartbeat.h"
#include "protocol/meta/changed_names.h"
#include "protocol/meta/clone.h"
#include "protocol/meta/compare.h"
#include "protocol/meta/folder.h"
#include "protocol/meta/known_rename.h"
#include "protocol/meta/load.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/reports.h"
#include "protocol/meta/session.h"
#include "protocol/meta/take_over.h"
#include "protocol/meta/users.h"
#include "protocol/meta/xattr.h"
#include "tests/formats/sample.h"

namespace mendfs {
namespace {

std::string hex_of(const std::string& bytes) {
  std::string hex = "0x";
  for (const char byte : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return hex;
}

class KeptBytes {
 public:
  KeptBytes() {
    for (unsigned level = kFirstLevel; level <= kLevel; ++level) {
      std::ifstream file(fmt::format("{}/level-{}.txt", MENDFS_FORMATS, level));
      REQUIRE(file.is_open());
      for (std::string name, hex; file >> name >> hex;) kept_[name][static_cast<Level>(level)] = hex;
    }
  }

  template <class T>
  void check(const std::string& name) {
    checked_.insert(name);
    const std::map<Level, std::string>& kept = kept_[name];
    const T value = sample<T>();
    for (Level level = kept.empty() ? kLevel : kept.begin()->first; level <= kLevel; ++level) {
      const std::string bytes = pack(value, level);
      INFO(name << " at level " << int{level});
      const bool is_as_kept = !kept.empty() && hex_of(bytes) == std::prev(kept.upper_bound(level))->second;
      // Catch would fold the line, which a new level needs for its file.
      if (!is_as_kept) fmt::print("{} {}\n", name, hex_of(bytes));
      CHECK(is_as_kept);
      const Result<T> read = unpack<T>(bytes);
      REQUIRE(read.ok());
      CHECK(hex_of(pack(*read, level)) == hex_of(bytes));
    }
  }

  /// A command is kept under its tag. It must name its first level, or it would be logged for members that cannot read
  /// it.
  template <class Kind>
  void check_command() {
    const metaserver::CommandTraits traits = metaserver::kTraitsOf<Kind>;
    const std::string name = fmt::format("command-{}", int{traits.tag});
    check<Kind>(name);
    INFO("the level in the traits of " << name);
    if (!kept_[name].empty()) CHECK(int{traits.since} == int{kept_[name].begin()->first});
  }

  /// A call is kept under the name or number that travels, so that cannot change either.
  template <class Request>
  void check_call() {
    std::string name;
    if constexpr (requires { Request::kMethod; })
      name = Request::kMethod;
    else
      name = fmt::format("message-{}", static_cast<int>(Request::kType));
    check<Request>(name);
    check<typename Request::Reply>(name + "-reply");
  }

  template <class... Requests>
  void check_calls() {
    (check_call<Requests>(), ...);
  }

  /// Only for a struct that no program reads any more, and that no disk or log holds.
  void retire(const std::string& name) {
    INFO(name);
    CHECK(kept_.contains(name));
    checked_.insert(name);
  }

  /// A struct that was stored once must stay readable.
  void check_that_none_is_left_out() const {
    for (const auto& [name, levels] : kept_) {
      INFO(name);
      CHECK(checked_.contains(name));
    }
  }

 private:
  std::map<std::string, std::map<Level, std::string>> kept_;
  std::set<std::string> checked_;
};

template <class... Kinds>
void check_commands(KeptBytes& kept, std::type_identity<std::variant<Kinds...>> /*kinds*/) {
  (kept.check_command<Kinds>(), ...);
}

template <std::size_t... kTags>
void check_raft_messages(KeptBytes& kept, std::index_sequence<kTags...> /*tags*/) {
  (kept.check<std::variant_alternative_t<kTags, raft::Message::Body>>(fmt::format("raft-{}", kTags)), ...);
}

void check_metaserver(KeptBytes& kept) {
  using namespace metaserver;
  check_commands(kept, std::type_identity<Command::Kinds>());
  kept.check<AcceptedLoss>("AcceptedLoss");
  kept.check<CensusRecord>("CensusRecord");
  kept.check<ClusterRecord>("ClusterRecord");
  kept.check<CountedNames>("CountedNames");
  kept.check<Counters>("Counters");
  kept.check<DentryRecord>("DentryRecord");
  kept.check<EarlyExpiries>("EarlyExpiries");
  kept.check<FolderRecord>("FolderRecord");
  kept.check<FollowingRecord>("FollowingRecord");
  kept.check<FormerAddresses>("FormerAddresses");
  kept.check<HolderList>("HolderList");
  kept.check<InodeRecord>("InodeRecord");
  kept.check<Layering>("Layering");
  kept.check<LeavingRecord>("LeavingRecord");
  kept.check<LeftOpenRecord>("LeftOpenRecord");
  kept.check<LockedFile>("LockedFile");
  kept.check<PoolRecord>("PoolRecord");
  kept.check<ReplyRecord>("ReplyRecord");
  kept.check<RestoreRecord>("RestoreRecord");
  kept.check<RingRecord>("RingRecord");
  kept.check<RingUse>("RingUse");
  kept.check<RunningTime>("RunningTime");
  kept.check<SessionRecord>("SessionRecord");
  kept.check<SlotRecord>("SlotRecord");
  kept.check<SnapshotRecord>("SnapshotRecord");
  kept.check<SnapshotTotals>("SnapshotTotals");
  kept.check<FolderSnapshots>("FolderSnapshots");
  kept.check<InSnapshots>("InSnapshots");
  kept.check<SavedRecord>("SavedRecord");
  kept.check<SavedInode>("SavedInode");
  kept.check<SavedBytes>("SavedBytes");
  kept.check<protocol::Schedule>("Schedule");
  kept.check<TrashedName>("TrashedName");
  kept.check<TrashRecord>("TrashRecord");
  kept.check<TrashTotals>("TrashTotals");
  kept.check<protocol::UserRecord>("UserRecord");
  kept.check<protocol::ShareRecord>("ShareRecord");
  kept.check<VersionRecord>("VersionRecord");
  // Within kept replies.
  kept.check<protocol::Attributes>("Attributes");
  kept.check<protocol::OpenRequest::Answer>("OpenAnswer");
  kept.check<protocol::CloneRequest::Answer>("CloneAnswer");
  kept.check<raft::Member>("Member");
  kept.check<raft::MemberFile>("MemberFile");
}

void check_dataserver(KeptBytes& kept) {
  using namespace store;
  kept.check<BeginMeta>("BeginMeta");
  kept.check<Checkpoint>("Checkpoint");
  kept.check<ConfirmedStore>("ConfirmedStore");
  kept.check<CutEntry>("CutEntry");
  kept.check<CutsMeta>("CutsMeta");
  kept.check<DeadEntry>("DeadEntry");
  kept.check<DeletionsMeta>("DeletionsMeta");
  kept.check<Inventory>("Inventory");
  kept.check<NumberPage>("NumberPage");
  kept.check<RunHeader>("RunHeader");
  kept.check<SegmentSummary>("SegmentSummary");
  kept.check<StoredRun>("StoredRun");
  kept.check<Superblock>("Superblock");
  kept.check<SyncMeta>("SyncMeta");
  kept.check<dataserver::ScrubRecord>("ScrubRecord");
  kept.check<protocol::Leader>("Leader");
  kept.check<protocol::RescueBatch>("RescueBatch");
  kept.check<replication::DamageEvent>("DamageEvent");
  // Within the saved window of writes.
  kept.check<WriteId>("WriteId");
  kept.check<Version>("Version");
}

/// A mount outlives an upgrade: its keeper and its ledger meet the workers of later releases.
void check_mount(KeptBytes& kept) {
  // A worker ignores these notes if it finds any.
  kept.retire("DirectoryNote");
  kept.check<client::FileNote>("FileNote");
  kept.check<client::HandleNote>("HandleNote");
  kept.check<client::LocksNote>("LocksNote");
  kept.check<client::MountNote>("MountNote");
  kept.check<fuse::KernelNote>("KernelNote");
  kept.check<fuse::WorkerSetup>("WorkerSetup");
  kept.check<fuse::WorkerTurn>("WorkerTurn");
}

/// Two sites may run different releases. tests/compat keeps whole streams.
void check_mirror(KeptBytes& kept) {
  kept.check<protocol::Arrival>("Arrival");
  kept.check<mirror::ProgressNote>("ProgressNote");
  kept.check<mirror::Hello>("MirrorHello");
  kept.check<mirror::Offer>("MirrorOffer");
  kept.check<mirror::Report>("MirrorReport");
}

/// During an upgrade, programs of two releases talk to each other.
void check_messages(KeptBytes& kept) {
  using namespace protocol;
  kept.check<MessageHeader>("MessageHeader");
  kept.check_calls<HelloRequest, ReadRequest, AuditRequest, RepairRequest, SyncRequest, MapRequest, ForwardRequest,
                   FetchRequest, ListRequest, HandshakeRequest, AskWriteRequest, WriteAnewRequest, OfferRequest,
                   WriteRequest, DirectWriteRequest>();
  // A ping and its reply are only headers, so they have no struct.
  CHECK(static_cast<int>(MessageType::Ping) == 2);
  kept.retire("message-2");
  kept.retire("message-2-reply");
  kept.check<ControlReply>("ControlReply");
  kept.check_calls<SurveyRequest, DeadRequest, CheckRequest, UnmendedRequest, ReserveRequest, HeartbeatRequest,
                   CutsRequest, PassOnRequest, ExtentsRequest, KnownCutsRequest, KnownRingRequest, LeadRequest,
                   RefuseGroupRequest, MergePieceRequest, ListRescueRequest, AppendRescueRequest, FillRescueRequest,
                   DropRescueRequest, ReadRescueRequest, SettleRingRequest, ShortHeartbeatRequest>();
  kept.check_calls<DataserverConversionRequest, MetaserverConversionRequest>();
  kept.check<MetaReply>("MetaReply");
  kept.check_calls<ChangedNamesRequest, CloneRequest, SeeRequest, CompareRequest, KnownRenameRequest, LoadReport,
                   LockRequest, AwaitLockRequest, EndWaitRequest, UnlockRequest, TestLockRequest, ClaimLocksRequest,
                   LookupRequest, GetAttributesRequest, SetAttributesRequest, MakeRequest, RemoveRequest, LinkRequest,
                   RenameRequest, ReadLinkRequest, ReadDirectoryRequest, OpenRequest, StatFsRequest, ReportRequest,
                   ReportManyRequest, RecordReadsRequest, UnmarkRequest, AbandonRequest, OpenSessionRequest,
                   RenewRequest, ChangesRequest, CloseSessionRequest, TakeOverRequest, SetXattrRequest,
                   RemoveXattrRequest, GetXattrRequest, ListXattrRequest>();
  // No program since 2.0.0 sends this call, and no earlier one is served.
  kept.retire("fs.sync");
  kept.retire("fs.sync-reply");
  kept.check<FolderReply>("FolderReply");
  kept.check<UserTable>("UserTable");
  kept.check_call<raft::IntroduceRequest>();
  check_raft_messages(kept, std::make_index_sequence<std::variant_size_v<raft::Message::Body>>());
}

}  // namespace

TEST_CASE("each stored struct and each message has the bytes that it had at each level", "[formats]") {
  KeptBytes kept;
  check_metaserver(kept);
  check_dataserver(kept);
  check_mount(kept);
  check_mirror(kept);
  check_messages(kept);
  kept.check_that_none_is_left_out();
}

}  // namespace mendfs

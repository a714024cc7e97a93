// Each command's part of apply(): checks everything first, changes the state, returns the packed reply. A returned
// refusal has its changes discarded by the caller.
#pragma once

#include <string>

#include "metaserver/namespace/records/command.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

using Body = Result<std::string>;

// make.cpp
Body apply_body(Context& context, const protocol::MakeRequest& request);
// links.cpp
Body apply_body(Context& context, const protocol::LinkRequest& request);
Body apply_body(Context& context, const protocol::RemoveRequest& request);
// rename.cpp
Body apply_body(Context& context, const protocol::RenameRequest& request);
Body apply_body(Context& context, const protocol::KnownRenameRequest& request);
// set_attributes.cpp
Body apply_body(Context& context, const protocol::SetAttributesRequest& request);
Body apply_body(Context& context, const SetAttributes& command);
Body apply_body(Context& context, const protocol::RecordReadsRequest& request);
// writers.cpp
Body apply_body(Context& context, const protocol::OpenRequest& request);
Body apply_body(Context& context, const protocol::SettleRequest& request);
Body apply_body(Context& context, const protocol::ReportRequest& request);
Body apply_body(Context& context, const protocol::ReportManyRequest& request);
Body apply_body(Context& context, const protocol::AbandonRequest& request);
Body apply_body(Context& context, const protocol::UnmarkRequest& request);
Body apply_body(Context& context, const RecoverSize& command);
// locked_files.cpp
Body apply_body(Context& context, const protocol::LockRequest& request);
Body apply_body(Context& context, const protocol::UnlockRequest& request);
Body apply_body(Context& context, const protocol::ClaimLocksRequest& request);
Body apply_body(Context& context, const EndLocks& command);
// xattrs.cpp
Body apply_body(Context& context, const protocol::SetXattrRequest& request);
Body apply_body(Context& context, const protocol::RemoveXattrRequest& request);
// sessions.cpp
Body apply_body(Context& context, const OpenSession& command);
Body apply_body(Context& context, const CloseSession& command);
Body apply_body(Context& context, const LapseSession& command);
Body apply_body(Context& context, const FenceSession& command);
// deletion.cpp
Body apply_body(Context& context, const DeleteInode& command);
Body apply_body(Context& context, const ForgetInode& command);
// cuts.cpp
Body apply_body(Context& context, const AcknowledgeCuts& command);
// ring.cpp
Body apply_body(Context& context, const StartEpoch& command);
Body apply_body(Context& context, const BeginEpoch& command);
Body apply_body(Context& context, const RaiseLevel& command);
Body apply_body(Context& context, const CreateCluster& command);
Body apply_body(Context& context, const MakeCluster& command);
Body apply_body(Context& context, const GrantTerm& command);
Body apply_body(Context& context, const ConfirmTerm& command);
Body apply_body(Context& context, const ConfirmGeneration& command);
Body apply_body(Context& context, const DeclareLost& command);
Body apply_body(Context& context, const MoveSlot& command);
Body apply_body(Context& context, const SetLocation& command);
Body apply_body(Context& context, const AcceptLoss& command);
Body apply_body(Context& context, const EndRestore& command);
Body apply_body(Context& context, const AcceptRestore& command);
// newer_data.cpp
Body apply_body(Context& context, const DropDeleted& command);
Body apply_body(Context& context, const TakeData& command);
Body apply_body(Context& context, const TakePlace& command);
// servers.cpp
Body apply_body(Context& context, const AddServer& command);
Body apply_body(Context& context, const SetLeaving& command);
Body apply_body(Context& context, const SetManyLeaving& command);
Body apply_body(Context& context, const RemoveServer& command);
// rings.cpp
Body apply_body(Context& context, const SetHolders& command);
Body apply_body(Context& context, const RenewRings& command);
Body apply_body(Context& context, const SetRedundancy& command);
Body apply_body(Context& context, const TakeRing& command);
Body apply_body(Context& context, const LimitCopies& command);
// pools.cpp
Body apply_body(Context& context, const SetPool& command);
Body apply_body(Context& context, const EndRings& command);
// ring_use.cpp
Body apply_body(Context& context, const CountInodes& command);
// moved_data.cpp
Body apply_body(Context& context, const MakeCopy& command);
Body apply_body(Context& context, const SetInherited& command);
Body apply_body(Context& context, const MoveData& command);
Body apply_body(Context& context, const EndFollowing& command);
// layers.cpp
Body apply_body(Context& context, const ThawFile& command);
// merges.cpp
Body apply_body(Context& context, const TidyLayer& command);
Body apply_body(Context& context, const EndMerge& command);
// clone.cpp
Body apply_body(Context& context, const protocol::CloneRequest& request);
// frozen_copies.cpp
Body apply_body(Context& context, const SettleCopy& command);
// snapshots.cpp
Body apply_body(Context& context, const TakeSnapshot& command);
Body apply_body(Context& context, const AdvanceSnapshot& command);
Body apply_body(Context& context, const HoldSnapshot& command);
Body apply_body(Context& context, const SetSchedule& command);

// sums.cpp
Body apply_body(Context& context, const CountNames& command);
Body apply_body(Context& context, const SetFolder& command);
// trash.cpp
Body apply_body(Context& context, const DropTrash& command);
// restore.cpp
Body apply_body(Context& context, const RestoreTrash& command);
Body apply_body(Context& context, const RestoreVersion& command);
// census.cpp
Body apply_body(Context& context, const TrashOrphans& command);
Body apply_body(Context& context, const EndCensus& command);
// logged_time.cpp
Body apply_body(Context& context, const LogRunningTime& command);
// users.cpp
Body apply_body(Context& context, const ChangeUser& command);
Body apply_body(Context& context, const ChangeShare& command);
// version_map.cpp
Body apply_body(Context& context, const UpdateVersion& command);
Body apply_body(Context& context, const KeepBytes& command);

/// The reply of commands that answer nothing but that they were done.
inline Body done() { return std::string(); }

}  // namespace mendfs::metaserver

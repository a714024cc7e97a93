// The traits of the clients' requests that are logged as commands (command.h). They are declared here because the
// structs belong to lib/protocol, which knows nothing about the log.
#pragma once

#include "metaserver/namespace/records/command_traits.h"
#include "protocol/meta/clone.h"
#include "protocol/meta/known_rename.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/reports.h"
#include "protocol/meta/xattr.h"

namespace mendfs::metaserver {

template <>
inline constexpr CommandTraits kTraitsOf<protocol::MakeRequest>{
    13, 16, Affects::Files, Announce::AtOnce, Quotas::Obeyed, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::RemoveRequest>{
    14, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::LinkRequest>{
    15, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::RenameRequest>{
    16, 16, Affects::Files, Announce::AtOnce, Quotas::Obeyed, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::SetAttributesRequest>{
    17, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::OpenRequest>{
    18, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::SettleRequest>{
    19, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::SetXattrRequest>{
    20, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::RemoveXattrRequest>{
    21, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::AbandonRequest>{
    22, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::UnmarkRequest>{
    23, 16, Affects::Files, Announce::Never, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::LockRequest>{
    25, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::NotRescued};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::UnlockRequest>{
    26, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::NotRescued};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::ClaimLocksRequest>{
    27, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::LoadsOnMiss};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::ReportRequest>{
    29, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::RecordReadsRequest>{
    30, 16, Affects::Files, Announce::Later, Quotas::Ignored, Special::NotRescued};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::KnownRenameRequest>{
    36, 16, Affects::Files, Announce::AtOnce, Quotas::Obeyed, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::ReportManyRequest>{
    37, 16, Affects::Files, Announce::AtOnce, Quotas::Ignored, Special::None};
template <>
inline constexpr CommandTraits kTraitsOf<protocol::CloneRequest>{
    69, 17, Affects::Files, Announce::AtOnce, Quotas::Obeyed, Special::None};

}  // namespace mendfs::metaserver

// The times that programs expect of each other, or that a user may notice, and the bounds of queues
// (docs/operating/fault-model.md, "Times").
//
// Not here: the short pauses within one algorithm, which stand beside it, and what sockets, locks and a stopping
// process wait for, which stands in lib/env/posix and lib/program. The scrub's times are in
// dataserver/service/scrub_options.h.
#pragma once

#include <chrono>
#include <cstddef>

namespace mendfs::timing {

using namespace std::chrono_literals;

// Client and metaserver.
constexpr auto kSessionLease = 10s;
constexpr auto kSessionRenew = 3s;
constexpr auto kSessionLookEvery = 500ms;  // so often the metaserver looks for leases that are over
constexpr auto kSessionAnswer = 500ms;     // what a renewal asks, whether unlinked files are open, the next one answers
constexpr auto kMetaCallTimeout = 10s;     // one attempt; the call is retried with the same sequence
constexpr auto kMountTimeout = 10s;        // no metaserver, or a ring that is not complete
constexpr auto kSizeReportEvery = 1s;      // while a file is being written
constexpr auto kTimesTick = 4ms;           // an fsync leaves the time of the last write untold that differs by less
constexpr auto kTimesReport = 50ms;        // but it is told this much later
constexpr auto kReadTimesReport = 1s;      // times of reads wait for others for so long
constexpr auto kChangesWaitMax = 1s;    // a client's question for others' changes is answered after this at the latest
constexpr auto kChangesGather = 20ms;   // changes that nobody waits for are told together if they come this soon
constexpr auto kForgetLookEvery = 5ms;  // a client whose kernel still has something that has changed asks again
constexpr auto kForgetAgainAfter = 30ms;    // the kernel is told again: it may just have taken in an old answer
constexpr auto kKeepAfterChange = 1s;       // since the kernel was first told how a file is that others have changed
constexpr auto kCacheTrust = 3s;            // a client trusts its cache for so long after it asked for others' changes
constexpr auto kKernelTrustLess = 100ms;    // and its kernel so much less: it counts from when it takes an answer in
constexpr auto kDirectoryNameKept = 100ms;  // names of directories are not taken from a kernel: they run out

// Metaserver and dataservers.
constexpr auto kHeartbeatEvery = 1s;
constexpr auto kHeartbeatTimeout = 2s;
constexpr auto kControlTimeout = 10s;      // calls that wait for a dataserver's disk: cuts, extents
constexpr auto kWriteGrant = 10s;          // a dataserver takes writes this long after the metaserver's last call
constexpr auto kReadGrant = 2500ms;        // the same for reads where writes go on without a holder: lists change later
constexpr auto kFenceWait = 11s;           // after the last grant sent, when a dataserver cannot be reached
constexpr auto kLostRangeWait = 5s;        // a range without a source for this long may be declared lost by itself
constexpr auto kReserveEvery = 200ms;      // dataservers that do not fit a new ring yet are asked again
constexpr auto kRingCreationMax = 9s;      // within kMountTimeout, so that the sentence still arrives
constexpr auto kLeaderSilent = 3s;         // a metaserver that called so lately may be alive: no other one may lead
constexpr auto kLeadAgainAfter = 200ms;    // dataservers are asked again whether a start may lead
constexpr auto kRivalWait = 8s;            // one that still calls after this is alive: who wants to lead gives up
constexpr auto kMetaserverSilentMax = 5s;  // a dataserver not called for this long says so in its log
constexpr auto kToldSaveEvery = 10s;       // how far the metadata has come, when nothing else is to be saved
constexpr auto kReserveTimeout = 30s;      // a blank dataserver keeps itself for one metaserver

// Block protocol.
constexpr auto kPingEvery = 500ms;
constexpr auto kPeerSilentMax = 2s;  // no answer to a ping for this long: down
constexpr auto kConnectTimeout = 2s;
constexpr auto kRetryBackoffMin = 20ms;
constexpr auto kRetryBackoffMax = 1s;
constexpr auto kConnectionIdleMax = 10s;            // a server drops a peer that has not even pinged for this long
constexpr std::size_t kRequestsInFlightMax = 4096;  // per connection
constexpr std::size_t kRequestBytesInFlightMax = 256u << 20;  // per connection, answers not yet sent included
constexpr auto kReadHedgeAfter = 1s;                          // a reader turns to the other copy

// Dataserver.
constexpr auto kDataSyncEvery = 5s;         // un-fsynced data is on the device after this
constexpr auto kPromiseKept = 4s;           // the version of a file's next synced write is promised for so long,
constexpr auto kPromiseUsed = 2s;           // and used by the client for so long
constexpr auto kPromisesClose = 2s;         // so often holders are asked what they have under versions not used
constexpr auto kDirectConfirm = 500ms;      // by then the client has said that all holders have what it sent directly
constexpr auto kPeerCallTimeout = 5s;       // one fetch, list or handshake of another dataserver
constexpr auto kForwardTimeout = 30s;       // one forward, which may wait for a slow disk; then it is sent again
constexpr auto kForwardAgainAfter = 100ms;  // a forward or handshake that a connected holder refused
constexpr auto kFullLookEvery = 100ms;      // a dataserver looks at most so often whether its disk is full
constexpr auto kFullAskEvery = 500ms;       // a holder whose disk is full is asked whether it has space again
constexpr auto kReadyWait = 1s;             // a write waits this long for a handshake or a grant before it is refused
constexpr auto kBlockedAfter = 1s;          // a write waiting longer for another holder counts as blocked
constexpr auto kSourceLookEvery = 200ms;    // a rebuild looks again for a holder that can be fetched from
constexpr auto kProgressLogEvery = 5s;      // a start that takes long says how far it is
constexpr std::size_t kForwardBytesMax = 256u << 20;  // parked for one holder; beyond it writes are refused

// Client.
constexpr auto kListsLookEvery = 200ms;  // so often a client asks who holds what, while a holder does not do its part
constexpr auto kBlockedLogAfter = 1s;
constexpr auto kBlockedLogEvery = 10s;
constexpr auto kCallerLookEvery = 1s;  // so often the mount looks whether the processes that wait for it still live
constexpr auto kExitWaitMax = 10s;     // exit(2) closes files and cannot be interrupted: it is waited for so long
constexpr auto kUnmarkAfter = 50ms;    // marks of closed files of which there is nothing to tell go this much later
constexpr auto kReportWait = 5ms;      // a chmod waits this long for the file's bytes, to be told with the size
constexpr auto kUnmountDrain = 5s;
constexpr auto kSpaceWait = 10s;         // a disk is full once it has said so for this long,
constexpr auto kSpaceWaitMax = 30s;      // or longer if files are deleted meanwhile, but no longer than this
constexpr auto kAuditTimeout = 5s;       // the sums of the copies that a read did not give out
constexpr auto kAuditQuiet = 50ms;       // they are asked for when nothing was read for so long,
constexpr auto kAuditWaitMax = 500ms;    // and after this at the latest
constexpr auto kKeptCheckEvery = 300ms;  // so often a file's copies are compared while opens find it in the kernel
// Checks must keep up with reads, or mending would come late: reads go first only while a server can be expected to
// answer all that waits for it in this time. With twice as much, the next read waits.
constexpr auto kAuditCatchUp = 400ms;
constexpr auto kAuditPerBlock = 3us;  // a server is expected to check a block in this time, until it is measured
constexpr auto kRepairTimeout = 10s;
constexpr auto kAtimeEvery = 24h;          // a read moves an atime that is older than this (relatime)
constexpr auto kDataMapKeep = 100ms;       // whoever goes from hole to hole has the servers asked again so often
constexpr auto kReadAheadKeep = 1s;        // what was fetched before it was asked for counts for so long
constexpr auto kReadAheadTurnMax = 100ms;  // a read-ahead waits this long for those before it: a server may be slow
constexpr std::size_t kReadAheadPerHandleMax = 4u << 20;
constexpr std::size_t kReadAheadBytesMax = 64u << 20;  // of a mount, in all
constexpr auto kWriteResendAfter = 30s;                // a write unanswered on a live connection is sent again
constexpr std::size_t kQueuedBytesPerFileMax = 16u << 20;
constexpr std::size_t kQueuedBytesMax = 128u << 20;
constexpr std::size_t kWriteMessageSizeMax = 512u << 10;
constexpr auto kWriteGather = 1ms;                   // small writes wait this long for the next of their file,
constexpr std::size_t kWriteGatherSize = 64u << 10;  // or until so much has come together

}  // namespace mendfs::timing

// The dataserver's side of the metaserver's calls (protocol/control/control.h): adopts, keeps terms and fences in the
// superblock before it answers, and passes on what they allow. Decisions are adoption.h's. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "dataserver/rebuild/rebuild.h"
#include "dataserver/replication/replica.h"
#include "dataserver/service/adoption.h"
#include "dataserver/service/last_heartbeat.h"
#include "dataserver/service/missing_disk.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "env/mutex.h"
#include "protocol/control/census.h"
#include "protocol/control/control.h"
#include "protocol/control/conversion.h"
#include "protocol/control/known_cuts.h"
#include "protocol/control/known_ring.h"
#include "protocol/control/leader.h"
#include "protocol/control/merge.h"
#include "protocol/control/settle.h"
#include "rpc/method_table.h"

namespace mendfs::dataserver {

class Control {
 public:
  struct Parts {
    Env& env;
    store::BlockStore& store;
    replication::Replica& replica;
    rebuild::Rebuild& rebuild;
    std::function<void(Error)> stop;  // ends the program
  };
  struct Settings {
    OwnLine line;
    Address self;
    std::vector<Address> metaservers;  // to call first
    StorePlace place;
    /// Is set if the process has listened since this time, before its store was open, and no leader has called.
    std::optional<Time> no_leader_since;
  };
  Control(Parts parts, Settings settings);

  /// Takes up what the superblock says, and calls or waits for the metaserver.
  void start();
  void add_methods(rpc::MethodTable& table);

  const OwnLine& line() const { return settings_.line; }
  const StorePlace& place() const { return settings_.place; }
  /// When the metaserver called last, if it has.
  std::optional<Time> heard() const { return heard_; }

 private:
  template <class Request>
  void add_method(rpc::MethodTable& table, const std::string& help);
  template <class Request>
  Task<std::string> answer(std::string packed);

  Task<Result<protocol::ReserveReply>> handle(protocol::ReserveRequest request);
  Task<Result<protocol::HeartbeatReply>> handle(protocol::HeartbeatRequest request);
  Task<Result<protocol::HeartbeatReply>> handle(protocol::ShortHeartbeatRequest request);
  Task<Result<protocol::LeadReply>> handle(protocol::LeadRequest request);
  Task<Result<protocol::RefuseGroupReply>> handle(protocol::RefuseGroupRequest request);
  Task<Result<protocol::CutsReply>> handle(protocol::CutsRequest request);
  Task<Result<protocol::ExtentsReply>> handle(protocol::ExtentsRequest request);
  Task<Result<protocol::SettleRingReply>> handle(protocol::SettleRingRequest request);
  Task<Result<protocol::MergePieceReply>> handle(protocol::MergePieceRequest request);
  Task<Result<protocol::KnownCutsReply>> handle(protocol::KnownCutsRequest request);
  Task<Result<protocol::SurveyReply>> handle(protocol::SurveyRequest request);
  Task<Result<protocol::DeadReply>> handle(protocol::DeadRequest request);
  Task<Result<protocol::KnownRingReply>> handle(protocol::KnownRingRequest request);
  Task<Result<protocol::DataserverConversionReply>> handle(protocol::DataserverConversionRequest request);
  Task<Result<protocol::PassOnReply>> handle(protocol::PassOnRequest request);

  Task<void> answer_in_background(protocol::HeartbeatRequest request, Promise<Result<protocol::HeartbeatReply>> answer);
  Task<Result<protocol::HeartbeatReply>> answer_heartbeat(protocol::HeartbeatRequest request);
  Task<Result<void>> handle_heartbeat(protocol::HeartbeatRequest request);
  void hear_of_restore(const Uuid& start, std::uint64_t epoch);
  void extend_grants(const protocol::HeartbeatRequest& request);
  Task<Result<void>> enter_level(Level level);
  replication::MetadataGuard& guard() { return parts_.replica.node().metadata_guard(); }
  Result<void> check_cluster(const ClusterId& cluster) const;
  protocol::HeartbeatReply make_reply() const;
  std::vector<Address> metaservers_to_tell() const;
  Task<Result<void>> announce(std::vector<Address> metaservers);
  Task<void> announce_until_called();
  Task<void> watch_for_silence();

  Parts parts_;
  Settings settings_;
  Uuid start_id_;
  std::optional<Reservation> reservation_;
  Time started_;
  std::optional<Time> heard_;
  Time granted_until_{};
  Uuid restore_told_by_;
  bool unsaved_ = false;              // the superblock has changed, and the last save failed or was given up
  std::vector<Range> lists_changed_;  // the replica does not know yet
  LastHeartbeat last_heartbeat_;
  Mutex heartbeats_;
  bool is_in_background_ = false;  // One heartbeat at most is, so that they do not pile up at a disk that hangs.
  Signal background_ended_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::dataserver

// The "ns.*" and "ring.*" methods, for people and tools: named parameters, structs back.
#pragma once

#include <string>
#include <vector>

#include "metaserver/api/health_methods.h"
#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/ring_keeper.h"
#include "metaserver/cluster/slot_mover.h"
#include "metaserver/commit/core.h"
#include "metaserver/recovery/leadership.h"
#include "metaserver/sessions/owed_sizes.h"
#include "metaserver/sessions/session_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class AdminMethods {
 public:
  AdminMethods(Core& core, RingKeeper& ring, Leadership& leadership, SessionKeeper& sessions, CutTeller& cuts)
      : core_(core),
        ring_(ring),
        mover_(core, ring),
        leadership_(leadership),
        sessions_(sessions),
        cuts_(cuts),
        sizes_(core),
        health_(core, ring) {}

  void add_to(rpc::MethodTable& methods);
  /// The text of /health.
  std::string health() const;

 private:
  using Parameters = std::vector<rpc::Value>;
  using Handler = Task<Result<rpc::Value>> (AdminMethods::*)(Parameters);
  void add(rpc::MethodTable& methods, std::string name, std::string signature, std::string help, Handler handler,
           Rights rights = Rights::All);

  Task<Result<rpc::Value>> stat(Parameters parameters);
  Task<Result<rpc::Value>> list(Parameters parameters);
  Task<Result<rpc::Value>> locate(Parameters parameters);
  Task<Result<rpc::Value>> read_link(Parameters parameters);
  Task<Result<rpc::Value>> status(Parameters parameters);
  Task<Result<rpc::Value>> status_with_verdict(Parameters parameters);
  Task<Result<rpc::Value>> declare_lost(Parameters parameters);
  Task<Result<rpc::Value>> announce(Parameters parameters);
  Task<Result<rpc::Value>> move_server(Parameters parameters);
  Task<Result<rpc::Value>> accept_old_metadata(Parameters parameters);

  /// Once its size is known.
  Task<Result<protocol::Attributes>> resolve(Parameters parameters);
  Result<rpc::Struct> describe_ring();
  rpc::Struct describe_slot(Slot slot, const RingState& ring) const;
  rpc::Array describe_lists(const RingState& ring) const;

  Core& core_;
  RingKeeper& ring_;
  SlotMover mover_;
  Leadership& leadership_;
  SessionKeeper& sessions_;
  CutTeller& cuts_;
  OwedSizes sizes_;
  HealthMethods health_;
};

}  // namespace mendfs::metaserver

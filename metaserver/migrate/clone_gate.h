// What a clone has to wait for before it is logged. Loop thread only.
#pragma once

#include "env/loop.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/migrate/layer_settler.h"
#include "metaserver/namespace/namespace.h"
#include "protocol/meta/clone.h"

namespace mendfs::metaserver {

class CloneGate {
 public:
  CloneGate(Loop& loop, Namespace& names, Submitter& submitter, LayerSettler& settler)
      : loop_(loop), names_(names), submitter_(submitter), settler_(settler) {}

  /// Logs the clone once the source is at rest and its bytes survive a power cut: no fsync of the clone asks for them.
  /// Busy: that takes more than a moment.
  Task<Result<Outcome>> submit(protocol::CloneRequest request);
  /// Logs a refusal, since another attempt of the same call may be under way and must not make the clone afterwards. If
  /// that one was first, this answers its outcome.
  Task<Result<Outcome>> refuse(protocol::CloneRequest request, Error why);

 private:
  /// Answers the request as it is to be logged.
  Task<Result<protocol::CloneRequest>> prepare(protocol::CloneRequest request);

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  LayerSettler& settler_;
};

}  // namespace mendfs::metaserver

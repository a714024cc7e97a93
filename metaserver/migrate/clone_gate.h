// What a clone has to wait for before it is logged. Loop thread only.
#pragma once

#include "metaserver/cluster/leading.h"
#include "metaserver/migrate/layer_settler.h"
#include "protocol/meta/clone.h"

namespace mendfs::metaserver {

class CloneGate {
 public:
  CloneGate(Leading& leading, LayerSettler& settler) : leading_(leading), settler_(settler) {}

  /// Logs the clone once the source is at rest and its bytes survive a power cut: no fsync of the clone asks for them.
  /// Fails with Busy if that takes more than a moment.
  Task<Result<Outcome>> submit(protocol::CloneRequest request);
  /// Logs a refusal, since another attempt of the same call may be under way and must not make the clone afterwards. If
  /// that one was first, this answers its outcome.
  Task<Result<Outcome>> refuse(protocol::CloneRequest request, Error why);

 private:
  /// Answers the request as it is to be logged.
  Task<Result<protocol::CloneRequest>> prepare(protocol::CloneRequest request);

  Leading& leading_;
  LayerSettler& settler_;
};

}  // namespace mendfs::metaserver

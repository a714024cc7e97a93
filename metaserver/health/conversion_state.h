// What the conversion of a filesystem of an earlier release waits for (docs/decisions/0045-conversion.md). Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/loop.h"
#include "metaserver/health/upgrade_state.h"

namespace mendfs::metaserver {

/// What an administrator has chosen not to wait for.
struct ConversionWaiver {
  std::set<std::string> servers = {};  // by address; only those that do not answer are given up
  bool loses_unsent_writes = false;
};

struct ConversionState {
  /// All metaservers and dataservers. A server that answers with no release runs an earlier one.
  std::vector<Participant> servers = {};
  /// The clients of the earlier release that have files open for writing and may still be running.
  std::vector<Participant> writers = {};
  bool is_restore_unaccepted = false;
  /// This metadata is then a copy from before the commit point, and no way back is left to protect.
  bool is_any_dataserver_converted = false;

  /// Returns what is missing and what the administrator can do about it, or nothing if the conversion may go on. The
  /// text names no mount point, because users without the cluster key see it.
  std::string waits_for(const ConversionWaiver& waiver) const;
};

/// Tells whether the silence of an old client proves that it no longer runs.
class ClientSilence {
 public:
  /// Call it after each survey. Returns true if all metaservers have been able to hear clients for a whole lease.
  bool is_proof(const std::vector<Participant>& servers, Time now);

 private:
  std::optional<Time> listening_since_;
};

}  // namespace mendfs::metaserver

// Before metadata that may be older than the data is gone on with: who holds what, and where the dataservers are.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/recovery/ring_news.h"

namespace mendfs::metaserver {

/// How many of the dataservers that hold something must answer.
enum class Answers { Half, MoreThanHalf, All };

struct RingSurvey {
  std::vector<RingAnswer> answers;
  NewerRing newer;
  Result<void> has_enough;  // Unavailable names one that must answer first
};
/// Asks the dataservers at all addresses that `named`, `ring` or one of them names. Changes nothing.
Task<RingSurvey> survey_ring(Env& env, RingState ring, Answers wanted, std::vector<std::string> named);

/// Asks them in the same way, and logs what they know better.
/// Answers who is there. Unavailable: too few answer, and nothing has happened. Those that have left since are
/// not waited for.
Task<Result<std::set<Slot>>> take_newer_ring(Env& env, Submitter& submitter, ClusterMap& map, Answers wanted,
                                             std::vector<std::string> named);

}  // namespace mendfs::metaserver

// What an operator does on the metaservers' hosts to get past a hold (docs/using/snapshots.md, "Override a hold").
#pragma once

#include <string>

#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

/// Creates the file that the refusal names. Returns false if it names none.
inline bool give_permit(Cluster& cluster, const std::string& refusal) {
  const std::size_t begin = refusal.find("allow-");
  if (begin == std::string::npos) return false;
  for (std::size_t member = 0; member < cluster.member_count(); ++member)
    cluster.meta(member).disk().put(refusal.substr(begin, refusal.find(' ', begin) - begin), "");
  return true;
}

}  // namespace mendfs::sim

// Changes of attributes, and what one that sets a size has to wait for, before and after. Loop thread only.
#pragma once

#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/leading.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

class Truncates {
 public:
  Truncates(Leading& leading, CutTeller& cuts) : leading_(leading), cuts_(cuts) {}

  /// Logs the change, and says whether it may have cut bytes off. After Unavailable, the mount has to ask again.
  Task<Result<Outcome>> submit(protocol::SetAttributesRequest request, bool* may_be_cut);
  /// Call it before answering a change that may have cut bytes off. `attributes` are those after the change. After
  /// Unavailable, the mount has to ask again.
  Task<Result<void>> until_safe(protocol::SetAttributesRequest request, protocol::Attributes attributes);

 private:
  Result<bool> may_lack_sizes(const SessionId& asking);
  Task<Result<void>> until_sizes_are_back(SessionId asking);

  Leading& leading_;
  CutTeller& cuts_;
};

}  // namespace mendfs::metaserver

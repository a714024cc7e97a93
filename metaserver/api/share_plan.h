// Decides what a new share stands for: which folder it is bound to, and with whose rights it is read. Loop thread only.
#pragma once

#include <string>

#include "metaserver/namespace/namespace.h"
#include "protocol/meta/shares.h"

namespace mendfs::metaserver {

struct ShareWish {
  std::string path;
  std::string token;
  bool is_public = false;
  std::string user;  // empty: the owner of the path
};

/// Returns the record without its times. Refuses what nobody could read.
Result<protocol::ShareRecord> plan_share(Namespace& names, const ShareWish& wish);
/// Whether the path still leads to what was shared.
bool is_in_place(Namespace& names, const protocol::ShareRecord& share);

}  // namespace mendfs::metaserver

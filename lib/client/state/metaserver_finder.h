// Finds the metaservers again after all of them have moved to other addresses: the dataservers know who calls them.
// Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "client/session/meta_client.h"
#include "client/state/servers.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"

namespace mendfs::client {

class MetaserverFinder {
 public:
  MetaserverFinder(Loop& loop, Network& network, MetaClient& meta, Servers& servers)
      : loop_(loop), network_(network), meta_(meta), servers_(servers) {}

  /// Asks the dataservers whenever no metaserver has answered for a while.
  Task<void> run();

 private:
  Task<Result<std::vector<Address>>> ask(Address dataserver);

  Loop& loop_;
  Network& network_;
  MetaClient& meta_;
  Servers& servers_;
};

}  // namespace mendfs::client

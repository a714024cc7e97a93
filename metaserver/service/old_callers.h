// Remembers which sessions try to call this metaserver while the metadata awaits its conversion. A mount of the earlier
// release keeps calling the metaserver that led last, which need not be the one that is elected now. So each member
// listens, and the leader asks them all. Loop thread only.
#pragma once

#include <map>
#include <string>

#include "env/loop.h"
#include "env/task.h"
#include "protocol/control/conversion.h"
#include "rpc/method_table.h"
#include "rpc/xml.h"

namespace mendfs::metaserver {

class OldCallers {
 public:
  explicit OldCallers(const Loop& loop) : loop_(loop) {}

  void add_to(rpc::MethodTable& methods);
  /// Call it with each call that is turned away before the conversion.
  void hear(const rpc::Call& call);
  protocol::MetaserverConversionReply report();

 private:
  Task<std::string> answer();
  void forget_silent();

  const Loop& loop_;
  std::map<SessionId, Time> heard_;
};

}  // namespace mendfs::metaserver

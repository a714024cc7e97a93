// The facts of one period in which this metaserver leads. They are set before it serves. Only the epoch changes later,
// when old metadata is accepted. So keep a reference, not a copy.
#pragma once

#include <cstdint>
#include <string>

#include "block/types.h"
#include "metaserver/log/log.h"

namespace mendfs::metaserver {

struct Incarnation {
  std::uint64_t epoch = 0;
  Uuid start = {};         // random: dataservers know it by that (protocol/control/leader.h)
  LogIndex recovered = 0;  // the last change there was when it began
  std::string self = {};   // where others call this metaserver
  std::string place = {};  // the machine and the directory it runs in
};

}  // namespace mendfs::metaserver

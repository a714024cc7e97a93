// What a command has done to inodes and names, read off the records it wrote: no command needs to say it itself.
#pragma once

#include "base/error.h"
#include "metaserver/namespace/records/state.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

/// Of the command that is being applied.
/// `with_layers`: with Attributes::below, which costs a read for each layer of each inode.
Result<protocol::Touched> touched_by_command(State& state, bool with_layers);

}  // namespace mendfs::metaserver

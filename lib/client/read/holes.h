// Where files have holes, and how much space they use. Only files that the metaserver has marked may have holes; of
// these the dataservers are asked. What nobody can tell now counts as data, so no call waits for a server that is away.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>

#include "client/cache/kernel_cache.h"
#include "client/state/data_map.h"
#include "client/state/handle.h"
#include "client/state/inodes.h"
#include "client/state/open_file.h"
#include "client/state/servers.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/block/map_data.h"

namespace mendfs::client {

class Holes {
 public:
  Holes(Loop& loop, KernelCache& kernel, Inodes& inodes, Servers& servers)
      : loop_(loop), kernel_(kernel), inodes_(inodes), servers_(servers) {}

  // As in Filesystem.
  Task<std::uint64_t> used_size(protocol::Attributes attributes);
  Task<Result<std::optional<std::uint64_t>>> seek(std::shared_ptr<Handle> handle, std::uint64_t offset, SeekTo what);
  Task<Result<DataMap>> map_layers(protocol::FileRef file, std::size_t layer_count, std::uint64_t offset);
  Task<Result<DataMap>> map_stored(std::shared_ptr<Handle> handle, std::uint64_t offset);

 private:
  struct Used {
    ContentMark content;
    std::uint64_t size = 0;
  };

  ContentMark content_of(const protocol::Attributes& attributes) const;
  Task<DataMap> map(InodeNumber inode, protocol::FileRef file, std::uint64_t offset);
  Task<Result<DataMap>> map_surely(protocol::MapRequest request);
  /// Each holder of the file. Nothing of one that is silent.
  Task<std::vector<std::optional<protocol::MapReply>>> ask_all(protocol::MapRequest request);
  Task<std::optional<protocol::MapReply>> ask(Slot slot, protocol::MapRequest request);

  Loop& loop_;
  KernelCache& kernel_;
  Inodes& inodes_;
  Servers& servers_;
  std::unordered_map<InodeNumber, Used> used_;
};

}  // namespace mendfs::client

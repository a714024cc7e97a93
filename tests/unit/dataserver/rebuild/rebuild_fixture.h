// A ring of dataservers that rebuild themselves, and files in it.
#pragma once

#include <catch2/catch.hpp>
#include <memory>
#include <string>
#include <vector>

#include "dataserver/rebuild/rebuild.h"
#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test {

struct RebuildWithRunner {
  RebuildWithRunner(Env& env, store::BlockStore& store, replication::Replica& replica)
      : jobs(env.loop, env.log), work(env, jobs, store, replica) {}

  JobRunner jobs;
  rebuild::Rebuild work;
};

/// `known`: whether the metaserver knows of each start at once.
inline void attach_rebuild(Ring& ring, bool known = true) {
  ring.attach = [known](Env& env, store::BlockStore& store, replication::Replica& replica) -> std::shared_ptr<void> {
    auto rebuild = std::make_shared<RebuildWithRunner>(env, store, replica);
    if (known) rebuild->work.set_start_known();
    return rebuild;
  };
  for (Slot slot = 0; slot < 3; ++slot) {
    ring.kill(slot);
    ring.start(slot);
  }
}

inline rebuild::Rebuild& rebuild_of(Ring& ring, Slot slot) {
  return std::static_pointer_cast<RebuildWithRunner>(ring.server(slot).attached)->work;
}

inline JobStatus rebuild_job_of(Ring& ring, Slot slot) {
  return std::static_pointer_cast<RebuildWithRunner>(ring.server(slot).attached)->jobs.states().at(0);
}

inline void wipe(Ring& ring, Slot slot) {
  ring.kill(slot);
  ring.process(slot).wipe();
}

/// Content of a block that only this block has.
inline std::string content(InodeNumber inode, BlockIndex block) {
  std::string text = std::to_string(inode) + "/" + std::to_string(block) + " ";
  while (text.size() < test_block_size()) text += text;
  return text.substr(0, test_block_size());
}

inline void write_files(Ring& ring, InodeNumber file_count, BlockIndex block_count) {
  for (InodeNumber inode = 10; inode < 10 + file_count; ++inode)
    for (BlockIndex block = 0; block < block_count; ++block)
      REQUIRE(ring.write(inode, block, content(inode, block)).ok());
}

inline void check_files(Ring& ring, Slot slot, InodeNumber file_count, BlockIndex block_count) {
  for (InodeNumber inode = 10; inode < 10 + file_count; ++inode)
    for (BlockIndex block = 0; block < block_count; ++block) {
      const std::vector<Slot> holders = ring.lists.find(Range{static_cast<std::uint32_t>(block % 3)})->slots();
      if (std::find(holders.begin(), holders.end(), slot) == holders.end()) continue;
      Result<BlockRead> read = ring.read(slot, inode, block);
      REQUIRE(read.ok());
      CHECK(read->state == BlockState::Data);
      CHECK(read->bytes == content(inode, block));
      CHECK(read->verified);
    }
}

}  // namespace mendfs::test

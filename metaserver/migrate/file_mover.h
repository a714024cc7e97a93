// Gives a file's bytes another place while people use it (docs/decisions/0026-data-numbers.md). It copies them as any
// client does, through a mount of its own that lasts as long as there is something to move. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "env/mutex.h"
#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/sessions/session_keeper.h"

// Not included: whoever includes this header would get the client with it.
namespace mendfs::client {
class Filesystem;
using HandleId = std::uint64_t;
}  // namespace mendfs::client

namespace mendfs::metaserver {

class FileMover {
 public:
  FileMover(Leading& leading, CutTeller& cuts, SessionKeeper& sessions);
  ~FileMover();

  /// Before anything else. What a start before this one was copying is given free.
  Task<void> begin();
  /// The file lies in this ring then, or in the one that has taken its place. Busy: somebody has it open for writing,
  /// or has changed it meanwhile. StaleHandle: it is gone, or the copy is. Many files may be moved at once.
  Task<Result<void>> move(InodeNumber inode, RingNumber ring, std::uint32_t stripe_blocks);
  /// How many bytes a copy of the file has: its holes do not count.
  Task<Result<std::uint64_t>> used_size(protocol::Attributes file);
  /// There is nothing to move for a while. Requires: no other call is under way.
  Task<void> rest();

 private:
  Task<Result<void>> mount();
  Task<Result<void>> copy(InodeNumber from, client::HandleId to);
  enum class Zeros { AreData, AreHoles };
  Task<Result<void>> copy_data(client::HandleId from, client::HandleId to, Zeros zeros);
  Task<Result<void>> copy_strays(client::HandleId from, client::HandleId to, std::uint64_t end_of_file);

  Leading& leading_;
  CutTeller& cuts_;
  SessionKeeper& sessions_;
  Mutex mounting_;
  std::unique_ptr<client::Filesystem> filesystem_;
};

}  // namespace mendfs::metaserver

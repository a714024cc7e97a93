// The names in folders, in the order of S3's keys. The metaserver keeps them in the order of a hash, so a folder is
// read whole, and then kept. Of a large one, only the names that have changed are asked for later. Nobody's rights are
// checked here. Loop thread only.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "env/threads.h"
#include "gateway/files/tree.h"

namespace mendfs::gateway::s3 {

class SortedFolders {
 public:
  /// The names are written as in keys, with "/" behind those of folders. What belongs to unfinished uploads is left
  /// out.
  using Names = std::vector<std::string>;
  /// A moment says when a listing began. The listing shows all that was there then, and perhaps more.
  using Moment = std::uint64_t;

  SortedFolders(Tree& tree, Threads& threads) : tree_(tree), threads_(threads), reading_(tree.loop()) {}

  Moment now() { return ++clock_; }
  /// Notes that a page of a listing has ended at `place`. Whoever soon asks for what follows goes on with that listing.
  void pause(const std::string& place, Moment begun);
  /// Returns when the listing that paused at `place` began, or now() if there is none.
  Moment resume(const std::string& place);

  /// The attributes in `folder` must be from `begun` or later. A large folder is read once for a listing, however much
  /// it changes.
  Task<Result<std::shared_ptr<const Names>>> names_of(protocol::Attributes folder, Moment begun);

 private:
  struct Kept {
    InodeNumber inode = 0;
    std::uint64_t content_change = 0;
    Moment as_of = 0;
    std::size_t cost = 0;  // in bytes
    std::shared_ptr<Names> names;
    protocol::FeedPosition position;  // of a large folder: the names know of all changes up to there
  };
  struct Pause {
    Moment begun = 0;
    Time end;
  };
  Task<Result<void>> read(Kept* folder);
  Task<Result<bool>> catch_up(Kept* folder);
  void keep(Kept kept);
  void forget(InodeNumber folder);

  Tree& tree_;
  Threads& threads_;
  NameLocks reading_;
  Moment clock_ = 0;
  std::map<std::string, Pause> pauses_;  // by the hashes of their places, which can be long
  std::list<Kept> by_use_;               // latest first
  std::unordered_map<InodeNumber, std::list<Kept>::iterator> kept_;
  std::size_t cost_ = 0;
};

}  // namespace mendfs::gateway::s3

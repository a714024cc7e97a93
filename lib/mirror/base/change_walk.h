// Walks what differs between two states of a folder, in the order of a stream. It holds a page of names for each folder
// that it is in. Loop thread only.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "mirror/base/folder.h"
#include "mirror/base/paths.h"

namespace mendfs::mirror {

struct Step {
  enum class Kind { Enter, Leave, Remove, File };
  Kind kind = Kind::File;
  Place place;
  std::string path;
  /// It lies in a new folder, is one, or is to be sent whole. Then it counts as changed, whatever `before` is.
  bool is_new = false;
  MaybeFile before;
  MaybeFile after;  // all but Remove have it

  bool has_other_state() const { return is_new || !before || !after || state_of(*before) != state_of(*after); }
};

class ChangeWalk {
 public:
  /// A directory is new unless `before` has the same inode under that path. The top is new only if `before` is 0. All
  /// in `whole` is new too. Places before `from` are left out, but for the folders on its way.
  ChangeWalk(client::Filesystem& files, InodeNumber before, InodeNumber after, PathSet whole = {},
             std::vector<Place> from = {})
      : files_(files), before_(before), after_(after), whole_(std::move(whole)), from_(std::move(from)) {}

  /// Returns nothing after the Leave of the top.
  Task<Result<std::optional<Step>>> next();
  /// After the Enter of a new folder: its steps take their `before` from this directory.
  void compare_with(InodeNumber directory) { folders_.back().before = directory; }

 private:
  struct Open {
    Step leave;  // without its path
    InodeNumber before = 0;
    std::size_t parent_path_size = 0;
    std::optional<Place> first = {};  // if it is on the way of `from_`
    std::uint64_t cookie = 0;
    bool is_read = false;
    std::deque<protocol::SeenPair> left = {};
  };

  Task<Result<void>> read_page();
  Result<std::optional<Step>> look_at(protocol::SeenPair pair);
  Step enter(Step step, bool is_on_way);

  client::Filesystem& files_;
  InodeNumber before_;
  InodeNumber after_;  // 0 once it is entered
  PathSet whole_;
  std::vector<Place> from_;
  std::vector<Open> folders_;
  std::string path_;  // of the last folder
};

}  // namespace mendfs::mirror

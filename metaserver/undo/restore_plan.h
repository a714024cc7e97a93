// Where the entries that are to come back will go, and whether they may. Nothing is changed here. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "metaserver/undo/restore_choice.h"
#include "metaserver/undo/subject.h"

namespace mendfs::metaserver {

class RestorePlan {
 public:
  /// `base`: that of the subject.
  RestorePlan(Subject& subject, InodeNumber base) : subject_(subject), base_(base) {}

  /// With the deleted folders above it. AccessDenied: the user may not write where it goes.
  Result<void> add(const RestoreChoice::Candidate& chosen);
  /// OverQuota unless all that was added fits.
  Result<void> check_quotas();

  struct Step {
    std::uint64_t id = 0;
    InodeNumber parent = 0;     // as in the trash
    InodeNumber directory = 0;  // its inode, if it is one
  };
  /// By the depth of their parents: each needs the folders of those before.
  const std::map<std::size_t, std::vector<Step>>& steps() const { return steps_; }
  /// The folder with a name that stands for this parent without being restored. 0: it is restored by a step.
  InodeNumber live(InodeNumber parent) const;

 private:
  struct Target {
    InodeNumber nearest = 0;  // the folder that there is now, or the nearest one above
    bool is_new = false;
    bool is_restored = false;
  };
  struct Need {
    std::uint64_t bytes = 0;
    std::uint64_t inodes = 0;
  };
  Result<Target> target_for(InodeNumber directory);
  Result<void> add_directory(const Subject::Folder& folder);
  Result<void> put_into(const Target& target, Need need);

  Subject& subject_;
  InodeNumber base_;
  std::map<InodeNumber, Target> targets_;
  std::map<InodeNumber, Need> needs_;  // by Target::nearest
  std::set<InodeNumber> writable_;
  std::set<InodeNumber> files_;
  std::map<std::size_t, std::vector<Step>> steps_;
};

}  // namespace mendfs::metaserver

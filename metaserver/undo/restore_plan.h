// Where the entries that are to come back will go, and whether they may. Nothing is changed here. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "metaserver/undo/restore_choice.h"
#include "metaserver/undo/subject.h"

namespace mendfs::metaserver {

class RestorePlan {
 public:
  /// The last name of the subject's path comes back in `base`. `is_elsewhere`: that is not Subject::base(), so the
  /// live folders on the way to an entry are copied too.
  RestorePlan(Subject& subject, InodeNumber base, bool is_elsewhere)
      : subject_(subject), base_(base), is_elsewhere_(is_elsewhere) {}

  /// Adds the entry and the deleted folders above it. AccessDenied: the user may not write where it goes.
  Result<void> add(const RestoreChoice::Candidate& chosen);
  /// Checks one folder. Call it after the last add(), until is_checked(). Fails with OverQuota if what was added does
  /// not fit.
  Result<void> check_next_quota();
  bool is_checked() const { return needs_.empty(); }

  struct Step {
    std::uint64_t id = 0;
    InodeNumber parent = 0;     // as in the trash
    InodeNumber directory = 0;  // its inode, if it is one
    bool is_live = false;       // that directory, which has no entry then
  };
  /// The steps are sorted by the depth of their parents, since each needs the folders that earlier ones restore.
  const std::map<std::size_t, std::vector<Step>>& steps() const { return steps_; }
  /// Returns the live folder that stands for this parent, or 0 if a step restores the parent.
  InodeNumber live(InodeNumber parent) const;
  /// Call it just before a step is carried out, because another folder may have taken its name since add().
  Result<void> check_again(const Step& step, InodeNumber into);
  /// What the steps will bring back.
  const protocol::Amount& amount() const { return amount_; }
  /// Whether something has the name of the step already, so that it comes back beside that.
  Result<bool> goes_beside(const Step& step, const std::string& name) const;

 private:
  struct Target {
    InodeNumber folder = 0;  // one that there is now, or if `is_new` the one of which a copy is made
    bool is_new = false;
    bool is_restored = false;
  };
  struct Need {
    std::uint64_t bytes = 0;
    std::uint64_t inodes = 0;
  };
  Result<Target> target_for(InodeNumber directory);
  Result<std::optional<Target>> stand_in_for(const Subject::Folder& folder, const Target& parent);
  Result<void> add_need(const Target& target, Need need);
  Result<void> check_may_bring(const FolderRecord& settings, InodeNumber folder);
  Result<void> add_directory(const Subject::Folder& folder);
  Result<void> check_writable(InodeNumber folder);
  Result<void> put_into(const Target& target, Need need);

  Subject& subject_;
  InodeNumber base_;
  bool is_elsewhere_;
  protocol::Amount amount_;
  std::set<InodeNumber> merged_;  // directories that get no copy
  std::map<InodeNumber, Target> targets_;
  std::map<std::pair<InodeNumber, std::string>, InodeNumber> new_folders_;  // by Target::folder of the parent, and name
  // These are keyed by Target::folder.
  std::map<std::tuple<bool, std::size_t, InodeNumber>, Need> needs_;  // with Target::is_new and its depth first
  std::map<InodeNumber, FolderRecord> gained_;                        // the settings of those that are merged into it
  std::set<InodeNumber> writable_;
  std::set<InodeNumber> files_;
  std::map<std::size_t, std::vector<Step>> steps_;
};

}  // namespace mendfs::metaserver

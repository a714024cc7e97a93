// When a folder is kept otherwise from now on (`mend set`), what is in it already follows in the background: files,
// many at once, and folders that were set as it was. Loop thread only.
//
// Which folders are left is in the metadata (FollowingRecord), so the next metaserver that leads goes on with them.
//
// A file that is moved into a folder with more copies is migrated too (move_gate.h). The list of such files is kept in
// memory only: a new leader finds them again by comparing each file with its folders.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/places.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/migrate/file_mover.h"
#include "metaserver/placement/redundancy.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/recovery/held_bytes.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

class Follower {
 public:
  Follower(Leading& leading, const RestoreGate& gate, HeldBytes& held, SpaceMeter& space, SessionKeeper& sessions,
           RedundancyKeeper& redundancy, Lowerings& lowerings, FileMover& mover);

  /// Once clients may ask: it is one of them.
  void start() { scope_.spawn(begin()); }

  /// Migrates the file if one of its folders has more copies than the file has.
  void raise_copies(InodeNumber file);

  /// What is still kept as it was set before.
  struct Left {
    struct File {
      std::string path;
      std::string reason;  // why it has to wait
    };
    std::uint64_t folder_count = 0;
    std::vector<File> files;
  };
  /// In this folder and below it.
  Task<Result<Left>> left_in(InodeNumber folder);

 private:
  /// A file that could not follow when it was tried.
  struct Waiting {
    std::string name;
    std::string reason;
    Duration pause{};
    Time next{};
  };
  struct Folder {
    std::uint64_t since = 0;  // as FollowingRecord, once all files in it were tried; 0: not yet
    std::map<InodeNumber, Waiting> files;
    std::size_t moving_count = 0;
    /// Those with several names that have followed. Another folder may want them otherwise, and take them back.
    std::set<InodeNumber> linked;
    bool awaits_administrator = false;  // something was not lowered, because it may have been moved in
  };
  /// The entry of `folders_` for the files of raise_copies(). No inode has this number.
  static constexpr InodeNumber kMovedFiles = 0;

  Task<Result<Progress>> step();
  Task<void> begin();
  Task<Result<void>> log_doubts();
  /// Answers whether there may be more to do, or why the folder has to wait.
  Task<Result<bool>> follow(InodeNumber folder, FollowingRecord record);
  /// Answers false if so much has changed meanwhile that it may have missed a renamed file.
  Task<Result<bool>> walk(InodeNumber folder, std::vector<StorageSetting> before);
  Task<Result<void>> follow_as_folder(InodeNumber parent, InodeNumber folder, std::vector<StorageSetting> before);
  Task<Result<bool>> follow_moved_files();
  Task<Result<void>> search_moved_files();
  bool is_list_of_moved_full();
  Task<void> retry_files(InodeNumber folder);
  bool is_waiting(InodeNumber folder, InodeNumber inode) const;
  bool is_waiting_in_parent(InodeNumber inode);
  bool may_weaken(InodeNumber folder, InodeNumber inode);
  /// Returns the folder whose settings the file is to get, or nothing if the file stays as it is.
  std::optional<InodeNumber> model_for(InodeNumber folder, InodeNumber inode);
  Result<InodeNumber> strongest_parent(InodeNumber inode);
  Task<void> begin_file(InodeNumber folder, InodeNumber inode, std::string name);
  bool may_begin(InodeNumber inode, std::uint64_t size) const;
  Task<void> follow_as_file(InodeNumber folder, InodeNumber inode, std::string name);
  void record_attempt(InodeNumber folder, InodeNumber inode, std::string name, const Result<void>& moved,
                      Duration taken);
  Task<void> until_files_are_tried(InodeNumber folder);
  Task<Result<void>> give_setting(InodeNumber folder, InodeNumber inode, InodeNumber model);
  Task<Result<void>> move(InodeNumber folder, InodeNumber inode);
  Task<Result<void>> leave_bytes_to_snapshots(InodeNumber inode, std::uint32_t copy_count);
  Task<Result<void>> until_safe();

  Leading& leading_;
  const RestoreGate& gate_;
  HeldBytes& held_;
  SpaceMeter& space_;
  SessionKeeper& sessions_;
  RedundancyKeeper& redundancy_;
  Lowerings& lowerings_;
  FileMover& mover_;
  std::map<InodeNumber, Folder> folders_;        // those that are being gone through, or have files that wait
  std::map<InodeNumber, std::uint64_t> moving_;  // files, with their sizes
  std::uint64_t moving_size_ = 0;
  std::optional<InodeNumber> searched_up_to_;  // set while the search for moved files is under way
  bool is_search_due_ = true;                  // some moved files may be missing from `folders_`
  bool has_begun_ = false;
  bool are_doubts_logged_ = false;
  Places turns_;  // one folder at a time reads a page of its names, or begins with a file
  Signal moved_;
  // These come last, since their coroutines use all of the above.
  Scope scope_;
  Job job_;
};

}  // namespace mendfs::metaserver

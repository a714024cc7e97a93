// When a folder is kept otherwise from now on (`mend set`), what is in it already follows in the background: files,
// many at once, and folders that were set as it was. Loop thread only.
//
// Which folders are left is in the metadata (FollowingRecord), so the next metaserver that leads goes on with them.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/places.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/migrate/file_mover.h"
#include "metaserver/placement/redundancy.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/recovery/held_bytes.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

class Follower {
 public:
  Follower(Leading& leading, HeldBytes& held, SpaceMeter& space, SessionKeeper& sessions, RedundancyKeeper& redundancy,
           FileMover& mover);

  /// Once clients may ask: it is one of them.
  void start() { scope_.spawn(begin()); }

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
  };

  Task<Result<Progress>> step();
  Task<void> begin();
  /// Answers whether there may be more to do, or why the folder has to wait.
  Task<Result<bool>> follow(InodeNumber folder, FollowingRecord record);
  /// Answers false if so much has changed meanwhile that it may have missed a renamed file.
  Task<Result<bool>> walk(InodeNumber folder, std::vector<StorageSetting> before);
  Task<Result<void>> follow_as_folder(InodeNumber parent, InodeNumber folder, std::vector<StorageSetting> before);
  bool is_to_follow(InodeNumber folder, InodeNumber inode);
  Task<void> begin_file(InodeNumber folder, InodeNumber inode, std::string name);
  bool may_begin(InodeNumber inode, std::uint64_t size) const;
  Task<void> follow_as_file(InodeNumber folder, InodeNumber inode, std::string name);
  void record_attempt(InodeNumber folder, InodeNumber inode, std::string name, const Result<void>& moved,
                      Duration taken);
  Task<void> until_files_are_tried(InodeNumber folder);
  Task<Result<void>> give_setting(InodeNumber folder, InodeNumber inode);
  Task<Result<void>> move(InodeNumber folder, InodeNumber inode);
  Task<Result<void>> leave_bytes_to_snapshots(InodeNumber inode);
  Task<Result<void>> until_safe();

  Leading& leading_;
  HeldBytes& held_;
  SpaceMeter& space_;
  SessionKeeper& sessions_;
  RedundancyKeeper& redundancy_;
  FileMover& mover_;
  std::map<InodeNumber, Folder> folders_;        // those that are being gone through, or have files that wait
  std::map<InodeNumber, std::uint64_t> moving_;  // files, with their sizes
  std::uint64_t moving_size_ = 0;
  bool has_begun_ = false;
  Places turns_;  // one folder at a time reads a page of its names, or begins with a file
  Signal moved_;
  // These come last, since their coroutines use all of the above.
  Scope scope_;
  Job job_;
};

}  // namespace mendfs::metaserver

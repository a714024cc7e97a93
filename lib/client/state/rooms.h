// Tracks how many more bytes the quotas allow. Bytes never pass the metaserver, so each mount holds itself back: by the
// room that it was told last, less what it has written and not reported. Pure; loop thread only.
//
// The metaserver counts a deleted file in no folder. While it is open here, this mount counts all of it for the quotas
// that it had.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "client/state/open_file.h"
#include "env/loop.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::client {

class Rooms {
 public:
  explicit Rooms(const Loop& loop) : loop_(loop) {}

  /// Takes the rooms from any answer. `epoch` is that of the metaserver that gave it.
  void learn(const std::vector<protocol::Room>& rooms, std::uint64_t epoch);
  /// Takes the rooms from an answer about this file alone, which names all quotas above it. An answer without any takes
  /// none away, since the file may be deleted.
  void learn(const File& file, const std::vector<protocol::Room>& rooms, std::uint64_t epoch);
  /// Notes which files a change by this mount has deleted.
  void learn(const protocol::Touched& touched);
  /// Sets the directories whose quotas apply to the file.
  void set_directories(const File& file, std::vector<InodeNumber> directories);
  /// Forgets the files that the mount no longer keeps.
  void forget_unused();

  /// Returns whether the metaserver must be asked before the file grows by `more` bytes: others may have used the room
  /// since it was told, or have set a quota. The question then counts as asked.
  bool begin_question(const File& file, std::uint64_t more);
  /// Returns whether the file may grow by `more` bytes.
  bool admit(const File& file, std::uint64_t more);
  /// Returns the directories above the file that have a quota.
  std::vector<InodeNumber> directories_of(const File& file) const;
  bool is_deleted(const File& file) const;
  /// Returns files below a quota that are longer than the metaserver knows.
  std::vector<File> unreported();

 private:
  struct Known {
    std::uint64_t bytes = 0;
    Change as_of;
  };
  struct Written {
    std::weak_ptr<OpenFile> file;
    std::vector<InodeNumber> directories;
    Time good_until{};
    bool is_deleted = false;  // its attributes may not say so yet
  };

  Written& entry_of(const File& file);
  std::vector<File> growing();
  /// Returns what the file takes of its quotas beyond what the metaserver counts.
  std::uint64_t uncounted(const File& file) const;

  const Loop& loop_;
  std::map<InodeNumber, Known> rooms_;  // by directory
  std::map<InodeNumber, Written> files_;
  std::map<InodeNumber, std::weak_ptr<OpenFile>> growing_;  // of these, all that may have something uncounted
};

}  // namespace mendfs::client

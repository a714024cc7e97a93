// How much longer the quotas let files become. Bytes never pass the metaserver, so each mount holds itself back: by the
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

  /// Of any answer. `epoch`: the start of the metaserver that gave it.
  void learn(const std::vector<protocol::Room>& rooms, std::uint64_t epoch);
  /// Of an answer about this file alone: these are all quotas above it. An answer without any takes none away, since
  /// the file may be deleted.
  void learn(const File& file, const std::vector<protocol::Room>& rooms, std::uint64_t epoch);
  /// Of a change by this mount, which may have deleted files.
  void learn(const protocol::Touched& touched);
  /// These quotas are left of those that it had.
  void set_directories(const File& file, std::vector<InodeNumber> directories);
  /// Forgets the files that are no more.
  void forget_unused();

  /// Whether the metaserver is to be asked before the file becomes so much longer: others may have used the room since
  /// it was told, or have set a quota. It counts as asked then.
  bool begin_question(const File& file, std::uint64_t more);
  /// Whether the file may become so much longer.
  bool admit(const File& file, std::uint64_t more);
  /// Those with a quota above the file.
  std::vector<InodeNumber> directories_of(const File& file) const;
  bool is_deleted(const File& file) const;
  /// Files below a quota that are longer than the metaserver knows.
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
  /// What the file takes of its quotas beyond what the metaserver counts.
  std::uint64_t uncounted(const File& file) const;

  const Loop& loop_;
  std::map<InodeNumber, Known> rooms_;  // by directory
  std::map<InodeNumber, Written> files_;
  std::map<InodeNumber, std::weak_ptr<OpenFile>> growing_;  // of these, all that may have something uncounted
};

}  // namespace mendfs::client

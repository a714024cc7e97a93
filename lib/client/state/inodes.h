// What this mount knows of inodes: attributes as the metaserver or the cache have them, with what open files know
// better laid over them; and the table of those open files. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/error.h"
#include "client/cache/meta_cache.h"
#include "client/session/meta_client.h"
#include "client/state/open_file.h"
#include "client/state/rooms.h"
#include "client/state/untold_reads.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"

namespace mendfs::client {

class Inodes {
 public:
  Inodes(Loop& loop, MetaClient& meta, MetaCache& cache) : rooms(loop), loop_(loop), meta_(meta), cache_(cache) {}

  /// The open file, or null.
  File find(InodeNumber inode) const;
  /// The same, made if there is none. `epoch`: the start of the metaserver that gave these attributes, here and below.
  File open(const protocol::Attributes& attributes, std::uint64_t epoch);
  /// Goes on with an open file of another worker.
  void inherit(const FileNote& note);
  const std::unordered_map<InodeNumber, File>& open_files() const { return files_; }
  /// Forgets the open files for which `is_unused(const OpenFile&)` holds.
  template <class IsUnused>
  void forget(IsUnused is_unused) {
    std::erase_if(files_, [&](const auto& entry) {
      if (!is_unused(*entry.second)) return false;
      if (std::exchange(entry.second->ledger_, nullptr) != nullptr) ledger->erase(NoteKind::File, entry.first);
      return true;
    });
  }

  /// What the metaserver says, and what this mount knows better.
  protocol::Attributes view(const protocol::Attributes& attributes, std::uint64_t epoch);
  /// From the cache, if that has them.
  Task<Result<protocol::Attributes>> get_attributes(InodeNumber inode);

  /// Asks the metaserver for the attributes of a file. StaleHandle: the file is gone.
  Task<Result<void>> refresh(File file);
  /// Not while this mount cuts the file: the number of that cut would be taken for a stranger's.
  Task<Result<void>> refresh_uncut(File file);
  /// Before something depends on where the file ends: asks, if another mount has changed it since this one last did.
  /// The kernel does not ask before it appends.
  Task<Result<void>> catch_up(File file);
  /// Whether another mount has changed the file since its attributes were last asked for.
  static bool is_behind(const OpenFile& file) { return file.changes_known_ < file.changes_heard_; }
  /// A snapshot may have given the file a new top. Nothing may be sent to the old one then: the snapshot would have
  /// it, and lack what this mount has written to another file before.
  bool may_be_frozen(const OpenFile& file) const { return file.freeze_known_ < meta_.newest_freeze(); }
  Task<Result<void>> look_for_freeze(File file);
  /// Its attributes were asked for when MetaClient::newest_freeze() was this.
  static void record_freeze(OpenFile& file, std::uint64_t freeze) {
    file.freeze_known_ = std::max(file.freeze_known_, freeze);
  }
  /// Others have changed files.
  void hear_of(const protocol::ChangesRequest::Answer& changes);
  /// Catches the news of a change that overtakes the answer to an open, when there may be no OpenFile to count it.
  class Listener {
   public:
    /// A create does not know the number of its inode yet, and listens for all.
    static constexpr InodeNumber kAny = 0;
    struct News {
      bool has_changed = false;
      std::vector<InodeNumber> changed = {};  // only for kAny
    };

    Listener(Inodes& inodes, InodeNumber inode) : inodes_(inodes), entry_(inodes.listeners_.emplace(inode, News())) {}
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;
    ~Listener() { inodes_.listeners_.erase(entry_); }
    void pass_on_to(OpenFile& file) const {
      const News& news = entry_->second;
      if (news.has_changed || std::ranges::count(news.changed, file.inode) > 0) record_change(file);
    }

   private:
    Inodes& inodes_;
    std::multimap<InodeNumber, News>::iterator entry_;
  };

  /// Null: nobody goes on after this process.
  Ledger* ledger = nullptr;
  /// Of ReadTimes.
  UntoldReads untold_reads;
  /// Whoever gets an answer that has some tells them.
  Rooms rooms;

  /// Names of files lately seen, for the log.
  void record_name(InodeNumber inode, std::string name);
  std::string name_of(InodeNumber inode) const;

 private:
  static void record_change(OpenFile& file) { ++file.changes_heard_; }

  Loop& loop_;
  MetaClient& meta_;
  MetaCache& cache_;
  std::unordered_map<InodeNumber, File> files_;
  std::multimap<InodeNumber, Listener::News> listeners_;
  std::unordered_map<InodeNumber, std::string> names_;
};

}  // namespace mendfs::client

// What a mount keeps in its ledger (base/ledger.h). A note is put there before the call that it tells of is answered.
// It may be older than the truth, but never more hopeful.
#pragma once

#include <optional>
#include <vector>

#include "client/base/ledger.h"
#include "client/base/types.h"
#include "client/state/file_report.h"
#include "client/state/unsynced.h"

namespace mendfs::client {

/// There is one, under the key 0.
struct MountNote {
  static constexpr NoteKind kKind = NoteKind::Mount;
  ClusterId cluster;
  SessionId session;                // it has the locks
  std::vector<SessionId> unfenced;  // those of other workers that may be open
  std::uint64_t worker = 0;         // how many there were before this one
  bool is_handed_over = false;      // nothing is under way, and the kernel keeps no name or attribute
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("session", session);
    v("unfenced", unfenced);
    v("worker", worker);
    v("is_handed_over", is_handed_over);
  }
};

/// By inode: an OpenFile that has or had a handle.
struct FileNote {
  static constexpr NoteKind kKind = NoteKind::File;
  protocol::Attributes attributes;
  std::uint64_t epoch = 0;
  bool has_queued = false;  // these bytes die with the worker
  bool has_untold_loss = false;
  bool is_appending = false;
  bool has_holes = false;
  std::uint64_t committed_end = 0;
  std::vector<UnsyncedPart> unsynced;
  Unreported unreported;  // only its times: no call returns before a new mode or owner is reported
  template <class V>
  void fields(V& v) {
    v("attributes", attributes);
    v("epoch", epoch);
    v("has_queued", has_queued);
    v("has_untold_loss", has_untold_loss);
    v("is_appending", is_appending);
    v("has_holes", has_holes);
    v("committed_end", committed_end);
    v("unsynced", unsynced);
    v("mtime", unreported.mtime);
    v("ctime", unreported.ctime);
    v("atime", unreported.atime);
    v("are_times_set", unreported.are_times_set);
    v("is_mtime_set", unreported.is_mtime_set);
  }
};

/// By HandleId.
struct HandleNote {
  static constexpr NoteKind kKind = NoteKind::Handle;
  InodeNumber inode = 0;
  OpenFlags flags;
  bool has_lost_lock = false;
  bool is_cut_off = false;
  ErrorCode loss = ErrorCode::Ok;
  ErrorCode loss_left_to_fsync = ErrorCode::Ok;
  std::optional<std::uint64_t> secret;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("read", flags.read);
    v("write", flags.write);
    v("sync", flags.sync);
    v("noatime", flags.noatime);
    v("has_lost_lock", has_lost_lock);
    v("is_cut_off", is_cut_off);
    v("loss", loss);
    v("loss_left_to_fsync", loss_left_to_fsync);
    v("secret", secret);
  }
};

/// By inode: a file on which this mount has locks.
struct LocksNote {
  static constexpr NoteKind kKind = NoteKind::Locks;
  struct Taken {
    protocol::LockOwner owner;
    HandleId handle = 0;
    template <class V>
    void fields(V& v) {
      v("owner", owner);
      v("handle", handle);
    }
  };
  protocol::FileLocks locks;
  std::vector<Taken> taken;
  template <class V>
  void fields(V& v) {
    v("locks", locks);
    v("taken", taken);
  }
};

}  // namespace mendfs::client

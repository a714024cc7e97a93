// What a front end and the filesystem (client/filesystem.h) pass to each other.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "answers/client_kind.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/threads.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class LoadMeter;

struct Options {
  /// There is at least one. Any members of a group will do, since they name the others.
  std::vector<Address> metaservers;
  /// These come from the command line, and the first mount creates the ring from them. If there are none, the mount
  /// uses the ring that the metaserver has.
  std::vector<Address> dataservers;
  std::uint32_t root_uid = 0;  // owner of the root directory if this mount creates the filesystem
  std::uint32_t root_gid = 0;
  std::string client_name;  // The status shows it.
  answers::ClientKind client_kind = answers::ClientKind::Tool;
  /// A wait for a server ends with EIO after this time, and bytes queued for as long are dropped. Zero means no limit.
  Duration timeout{0};
  bool read_only = false;
  bool sync = false;  // every write waits until it is on all copies and survives a power cut
  bool noatime = false;
  /// The kernel may keep data over opens for as long as nobody changes the file. What is read from there is not
  /// verified again, but its copies are compared.
  bool keep_pages = false;
  /// If this is off, a read checks only the copy that it returns. The other copies, and those of pages that the kernel
  /// keeps, are left to the scrub.
  bool audit = true;
  /// If this is off, copy_file_range(2) copies all bytes, and never clones.
  bool clones = true;
  /// These threads verify large reads, and outlive the filesystem. If this is null, the loop verifies them.
  Threads* verifiers = nullptr;
  /// What the front end counts there is reported to the metaserver. It outlives the filesystem. If this is null,
  /// nothing is reported.
  LoadMeter* load = nullptr;
};

/// What a front end does when the core asks. Called on the loop thread; must not call back into the core at once.
struct Hooks {
  /// Pages of this file in the kernel may be wrong (bytes were dropped): forget them.
  std::function<void(InodeNumber)> invalidate = [](InodeNumber) {};
  /// Forgets the pages of a file that has changed. `when_done` is called on the loop when they are forgotten.
  std::function<void(InodeNumber, std::function<void()> when_done)> forget_pages =
      [](InodeNumber, const std::function<void()>& when_done) { when_done(); };
  /// Attributes, or a name, may have changed: whatever the front end keeps of them must go, soon. It may have been
  /// answered with what is wrong now a moment before, and not have taken that in yet.
  /// `when_done` is called on the loop when it keeps nothing of them any more: others wait for that.
  std::function<void(InodeNumber, std::function<void()> when_done)> forget_attributes =
      [](InodeNumber, const std::function<void()>& when_done) { when_done(); };
  /// `given_at` is when the front end was last answered with the name.
  std::function<void(InodeNumber parent, const std::string& name, Time given_at, std::function<void()> when_done)>
      forget_name = [](InodeNumber, const std::string&, Time, const std::function<void()>& when_done) { when_done(); };
  /// Every call of forget_attributes() so far has had its effect when this returns, and will have none later: the inode
  /// is being opened, and the front end will go by the attributes that it is given next.
  std::function<void(InodeNumber)> finish_forgetting = [](InodeNumber) {};
  /// The file has this size, which is not 0. The front end knows that before the next forget_pages() is done.
  std::function<void(InodeNumber, std::uint64_t size)> raise_size = [](InodeNumber, std::uint64_t) {};
  /// Returns whether the front end has had the file cut to this size, and may still go by the size before.
  std::function<bool(InodeNumber, std::uint64_t size)> may_miss_cut = [](InodeNumber, std::uint64_t) { return false; };
};

using HandleId = std::uint64_t;
/// Returns the block size of the handle's file, for prepare_write(). Any thread may call it, since the size is part of
/// the ID.
std::uint32_t block_size_of(HandleId handle);

/// Where to copy bytes from, or to.
struct FilePlace {
  HandleId handle = 0;
  std::uint64_t offset = 0;
};

struct OpenFlags {
  bool read = true;
  bool write = false;
  bool sync = false;      // O_SYNC, O_DSYNC
  bool truncate = false;  // O_TRUNC, when the kernel leaves it to us
  bool noatime = false;
  protocol::Actor by = {};  // who truncates
};

struct Opened {
  HandleId handle = 0;
  protocol::Attributes attributes;
  /// The kernel keeps its pages of this file: they are of now (Options::keep_pages), or a read of it waits, and
  /// dropping them would hang the open with it. Unless `is_unchanged`, nothing may be read from them.
  bool keep_cache = false;
  /// With Options::keep_pages, this says that all that was read since the last open with `false` here is still current.
  bool is_unchanged = false;
  /// Another mount has the file open for writing, or died with it open. What this one maps would not be what others
  /// see.
  bool is_written_elsewhere = false;
};

struct WriteFlags {
  bool from_page_cache = false;  // written back from mmap'ed pages: O_APPEND does not move it
  bool sync = false;             // as if the handle had it: pwritev2(RWF_DSYNC)
  bool append = false;           // O_APPEND: the bytes go to the end, wherever the caller takes that to be
  bool may_go_on = false;        // the caller may have cut an append in two, and bring the rest next
  bool ignores_quotas = false;   // the bytes count there already, in files that the caller deletes next
};

enum class AllocateMode {
  Extend,    // mode 0: the file has at least this many bytes
  KeepSize,  // FALLOC_FL_KEEP_SIZE: nothing to do, blocks take no space before they are written
  PunchHole,
  ZeroRange,
  ZeroRangeKeepSize,
};

/// What a process wants to lock. In its owner, the session stays zero.
struct LockWish {
  HandleId handle = 0;
  InodeNumber inode = 0;
  protocol::FileLock lock;
  bool waits = false;
};
enum class LockOutcome {
  Granted,
  Taken,     // by another owner, and the wish does not wait
  Deadlock,  // those who have it wait for this owner
  TooMany,   // there are as many locks as there may be
};

enum class SeekTo { Data, Hole };

/// Says whether the mount reaches a server.
struct ServerState {
  std::optional<Slot> slot;  // nothing: the metaserver, of a group the one that leads
  Address address;
  bool is_up = false;
};

/// Counters since the mount.
struct Counters {
  std::uint64_t blocks_verified = 0;  // read and found right here
  std::uint64_t blocks_audited = 0;   // other copies found right on their server
  std::uint64_t blocks_mended = 0;
  std::uint64_t reads_hedged = 0;        // turned to the other copy because the first was slow or away
  std::uint64_t bytes_queued = 0;        // taken by write() and not yet on all copies
  std::uint64_t cache_hits = 0;          // names and attributes, from memory
  std::uint64_t cache_misses = 0;        // from the metaserver
  std::uint64_t locks_granted_here = 0;  // under a delegation
  std::uint64_t recalls = 0;             // of delegations, as the metaserver has sent them
};

}  // namespace mendfs::client

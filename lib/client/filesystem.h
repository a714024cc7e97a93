// The filesystem without FUSE: one object per mount. Front ends (fuseclient, a gateway, tests) stand on it.
//
// It knows where blocks are, verifies every byte it gives out, has damaged copies mended, queues and retries writes
// until all copies have them, keeps the session with the metaserver, and waits, for as long as it takes, for servers
// that are away. Attributes and names are cached and kept true (meta_cache.h); data is not, unless it is asked for.
//
// Every operation may be destroyed while it waits (see interrupt.h), and must be before the filesystem is: taken bytes
// stay queued. In requests, `call` is filled in here. Errors carry the errno to answer (to_errno) and a sentence for
// the log. Loop thread only, but for prepare_write() and block_size_of().
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/error.h"
#include "base/logger.h"
#include "block/holders.h"
#include "client/prepared_write.h"
#include "client/wait_log.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/random.h"
#include "env/task.h"
#include "protocol/locks.h"
#include "protocol/meta.h"
#include "protocol/session.h"
#include "protocol/xattr.h"

namespace mendfs::client {

struct Mount;

struct Options {
  /// One at least. Of a group, any members: they name the others.
  std::vector<Address> metaservers;
  /// As on the command line; empty: whatever ring the metaserver has. The first mount creates the ring from them.
  std::vector<Address> dataservers;
  std::uint32_t root_uid = 0;  // owner of the root directory if this mount creates the filesystem
  std::uint32_t root_gid = 0;
  std::string client_name;  // host, pid and mountpoint, for the status page
  /// Zero: wait for ever. Else a wait for a server ends with EIO after this, and bytes queued as long are dropped.
  Duration timeout{0};
  bool read_only = false;
  bool sync = false;     // every write waits until it is on all copies and survives a power cut
  bool dirsync = false;  // every change of a directory waits until it survives a power cut
  bool noatime = false;
  /// The kernel may keep data over opens for as long as nobody changes the file. What is read from there is not
  /// verified again, but its copies are compared.
  bool keep_pages = false;
  /// Off: a read checks the copy that it gives out, and the scrub alone the others and what the kernel keeps.
  bool audit = true;
};

/// What a front end does when the core asks. Called on the loop thread; must not call back into the core at once.
struct Hooks {
  /// Pages of this file in the kernel may be wrong (bytes were dropped): forget them.
  std::function<void(InodeNumber)> invalidate = [](InodeNumber) {};
  /// The same, because the file has changed; `when_done` is called on the loop when they are forgotten.
  std::function<void(InodeNumber, std::function<void()> when_done)> forget_pages =
      [](InodeNumber, const std::function<void()>& when_done) { when_done(); };
  /// Attributes, or a name, may have changed: whatever the front end keeps of them must go, soon. It may have been
  /// answered with what is wrong now a moment before, and not have taken that in yet.
  /// `when_done` is called on the loop when it keeps nothing of them any more: others wait for that.
  std::function<void(InodeNumber, std::function<void()> when_done)> forget_attributes =
      [](InodeNumber, const std::function<void()>& when_done) { when_done(); };
  /// `given_at`: when it was last answered with the name.
  std::function<void(InodeNumber parent, const std::string& name, Time given_at, std::function<void()> when_done)>
      forget_name = [](InodeNumber, const std::string&, Time, const std::function<void()>& when_done) { when_done(); };
  /// Every call of forget_attributes() so far has had its effect when this returns, and will have none later: the inode
  /// is being opened, and the front end will go by the attributes that it is given next.
  std::function<void(InodeNumber)> finish_forgetting = [](InodeNumber) {};
  /// The file has this size, which is not 0. The front end knows that before the next forget_pages() is done.
  std::function<void(InodeNumber, std::uint64_t size)> raise_size = [](InodeNumber, std::uint64_t) {};
  /// Whether the front end has had the file cut to this size, and may still go by the size before.
  std::function<bool(InodeNumber, std::uint64_t size)> may_miss_cut = [](InodeNumber, std::uint64_t) { return false; };
};

using HandleId = std::uint64_t;
/// Of the file behind a handle, for prepare_write(). Any thread: it is a part of the id.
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
};

struct Opened {
  HandleId handle = 0;
  protocol::Attributes attributes;
  /// The kernel keeps its pages of this file: they are of now (Options::keep_pages), or a read of it waits, and
  /// dropping them would hang the open with it. Unless `is_unchanged`, nothing may be read from them.
  bool keep_cache = false;
  /// With Options::keep_pages: whatever was read since the last open that said no here is as the file is now.
  bool is_unchanged = false;
  /// Another mount has the file open for writing, or died with it open. What this one maps would not be what others
  /// see.
  bool is_written_elsewhere = false;
};

struct WriteFlags {
  bool from_page_cache = false;  // written back from mmap'ed pages: O_APPEND does not move it
  bool sync = false;             // as if the handle had it: pwritev2(RWF_DSYNC)
  bool by_stranger = false;      // somebody whose write takes a file's S_ISUID and S_ISGID away
  bool append = false;           // O_APPEND: the bytes go to the end, wherever the caller takes that to be
  bool may_go_on = false;        // the caller may have cut an append in two, and bring the rest next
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

/// How the mount and a server get on.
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
  std::uint64_t reads_hedged = 0;  // turned to the other copy because the first was slow or away
  std::uint64_t bytes_queued = 0;  // taken by write() and not yet on all copies
  std::uint64_t cache_hits = 0;    // names and attributes, from memory
  std::uint64_t cache_misses = 0;  // from the metaserver
};

class Filesystem {
 public:
  Filesystem(Loop& loop, Network& network, Random& random, Logger& log, Options options, Hooks hooks = {});
  ~Filesystem();
  Filesystem(const Filesystem&) = delete;
  Filesystem& operator=(const Filesystem&) = delete;

  /// Opens the session and, with Options::dataservers, creates or compares the ring. Fails after kMountTimeout with a
  /// sentence that says what is missing.
  Task<Result<void>> mount();
  /// Tries what is queued until `deadline`, then drops it and logs each file; ends the session. Called once, no
  /// operation after it.
  Task<void> unmount(Time deadline);

  // Names. Sizes and times in attributes include what this mount has written and not yet told.
  Task<Result<protocol::Attributes>> lookup(InodeNumber parent, std::string name);
  Task<Result<protocol::Attributes>> get_attributes(InodeNumber inode);
  Task<Result<protocol::Attributes>> set_attributes(protocol::SetAttributesRequest request);
  Task<Result<protocol::Attributes>> make(protocol::MakeRequest request);
  /// make() of a regular file and open() in one call.
  Task<Result<Opened>> create(protocol::MakeRequest request, OpenFlags flags);
  Task<Result<void>> remove(protocol::RemoveRequest request);
  Task<Result<protocol::Attributes>> link(protocol::LinkRequest request);
  Task<Result<void>> rename(protocol::RenameRequest request);
  Task<Result<std::string>> read_link(InodeNumber inode);
  /// A page of entries after `cookie` (0: from the start), without "." and "..".
  Task<Result<protocol::ReadDirectoryReply>> read_directory(InodeNumber inode, std::uint64_t cookie,
                                                            std::uint32_t count_max);
  Task<Result<std::string>> get_xattr(InodeNumber inode, std::string name);
  Task<Result<std::vector<std::string>>> list_xattrs(InodeNumber inode);
  Task<Result<void>> set_xattr(protocol::SetXattrRequest request);
  Task<Result<void>> remove_xattr(InodeNumber inode, std::string name);
  Task<Result<protocol::StatFsReply>> statfs();
  /// fsync of a directory, syncfs: what was changed before is durable afterwards.
  Task<Result<void>> sync_directory(InodeNumber inode);
  Task<Result<void>> sync_all();

  /// How many bytes of the file use space. 0 only if none of them is data.
  Task<std::uint64_t> used_size(protocol::Attributes attributes);
  /// For how long attributes, or a name, that were just given out may be kept, unless a hook says otherwise before.
  Duration may_keep(const protocol::Attributes& attributes);
  /// They may not, of an answer that the kernel takes in whatever it was told to forget meanwhile: to SETATTR, to LINK.
  void must_not_keep(InodeNumber inode);
  Duration may_keep_name(InodeNumber parent, const std::string& name, InodeNumber inode);
  /// Whether a call that is under way may have come to the inode by another name, which was kept and is gone since.
  bool was_kept_under_other_name(InodeNumber parent, const std::string& name, InodeNumber inode) const;

  // Files. StaleHandle for a handle that is not open.
  /// Also StaleHandle: the name under which the inode was last given out leads elsewhere by now.
  Task<Result<Opened>> open(InodeNumber inode, OpenFlags flags);
  /// The same for who has just looked up every name of the path, or has come by a descriptor: the inode is opened under
  /// whatever name it has, or none.
  Task<Result<Opened>> open_found(InodeNumber inode, OpenFlags flags);
  /// Fewer bytes than asked only at the end of the file.
  Task<Result<Buffer>> read(HandleId handle, std::uint64_t offset, std::uint32_t size);
  /// The bytes taken: all of them, or an error.
  Task<Result<std::uint32_t>> write(HandleId handle, PreparedWrite bytes, WriteFlags flags = {});
  /// close(2): what was written through any handle of this file is on all copies and its size is known.
  Task<Result<void>> flush(HandleId handle);
  /// What was written before survives a power cut. `data_only`: times may lag (fdatasync).
  Task<Result<void>> fsync(HandleId handle, bool data_only);
  /// The handle is gone at once; what is queued goes on.
  void release(HandleId handle);
  /// The first byte of data, or of a hole, from `offset` on. The end of the file is a hole. Nothing: there is none.
  Task<Result<std::optional<std::uint64_t>>> seek(HandleId handle, std::uint64_t offset, SeekTo what);
  Task<Result<void>> allocate(HandleId handle, AllocateMode mode, std::uint64_t offset, std::uint64_t length);
  /// Copies up to `size` bytes, and says how many: fewer at the end of the file, or if there were very many.
  Task<Result<std::uint64_t>> copy(FilePlace from, FilePlace to, std::uint64_t size);

  // Locks of fcntl(2) and flock(2), between all mounts. Who gives up waiting has what they had before. When a process
  // has lost a lock, the handle through which it was taken answers Io.
  Task<Result<LockOutcome>> lock(LockWish wish);
  Task<Result<LockOutcome>> unlock(InodeNumber inode, protocol::LockOwner owner, protocol::ByteSpan bytes);
  /// The lock that would keep this one from being granted. For type None: one that the owner has of these bytes.
  Task<Result<std::optional<protocol::FileLock>>> test_lock(InodeNumber inode, protocol::FileLock lock);
  /// Whether the process with this number has locks of fcntl(2) on the file, and their end: it has closed a descriptor.
  bool has_locks(InodeNumber inode, std::uint64_t owner) const;
  Task<void> end_locks(InodeNumber inode, std::uint64_t owner);

  /// Who holds what, as the metaserver has told this mount last.
  std::shared_ptr<const HolderTable> lists() const;

  /// What waits for a server longer than kBlockedLogAfter, longest first.
  std::vector<Blocked> blocked() const;
  Counters counters() const;
  /// The metaserver, and the dataservers that hold something.
  std::vector<ServerState> servers() const;

 private:
  /// What connects the mount to its servers, and does all of the above; from mount() on.
  struct Parts;

  std::unique_ptr<Mount> mount_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace mendfs::client

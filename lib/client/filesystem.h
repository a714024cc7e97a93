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
#include "client/base/list_form.h"
#include "client/base/prepared_write.h"
#include "client/base/types.h"
#include "client/base/wait_log.h"
#include "client/state/data_map.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/random.h"
#include "env/task.h"
#include "protocol/meta/changed_names.h"
#include "protocol/meta/clone.h"
#include "protocol/meta/compare.h"
#include "protocol/meta/folder.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "protocol/meta/xattr.h"

namespace mendfs::client {

class Ledger;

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

  // For a mount that outlives its process (succession.h).
  /// As mount(), and keeps `ledger`, which outlives the filesystem. If another worker has left something there, this
  /// one goes on with its handles. Then, or if it `waits`, it tries for as long as it takes.
  Task<Result<void>> mount(Ledger& ledger, bool waits);
  /// The inode of each handle that was opened for writing.
  std::vector<InodeNumber> written_files() const;
  /// Ends when the front end keeps no name or attribute any more. Operations go on, without a cache.
  Task<void> prepare_hand_over();
  /// Hastens what is queued or unreported. Returns whether nothing is left, and no lock is changing.
  bool settle();
  /// Requires: settle() has just said yes, and no operation is under way. True: the ledger has all, and the process
  /// must end before its loop goes on.
  bool hand_over();
  void cancel_hand_over();

  // Names. Sizes and times in attributes include what this mount has written and not yet told.
  Task<Result<protocol::Attributes>> lookup(InodeNumber parent, std::string name);
  Task<Result<protocol::Attributes>> get_attributes(InodeNumber inode);
  /// A truncate through a handle fails if that has lost its lock.
  Task<Result<protocol::Attributes>> set_attributes(protocol::SetAttributesRequest request,
                                                    std::optional<HandleId> handle = std::nullopt);
  Task<Result<protocol::Attributes>> make(protocol::MakeRequest request);
  /// make() of a regular file and open() in one call.
  Task<Result<Opened>> create(protocol::MakeRequest request, OpenFlags flags);
  Task<Result<void>> remove(protocol::RemoveRequest request);
  Task<Result<protocol::Attributes>> link(protocol::LinkRequest request);
  Task<Result<void>> rename(protocol::RenameRequest request);
  Task<Result<std::string>> read_link(InodeNumber inode);
  /// A page of entries after `cookie` (0: from the start), without "." and "..".
  Task<Result<protocol::ReadDirectoryReply>> read_directory(InodeNumber inode, std::uint64_t cookie,
                                                            std::uint32_t count_max,
                                                            ListForm form = ListForm::NamesWithAttributes);
  /// Keeps a listing up to date that was begun after `since`, with ListForm::Fresh.
  Task<Result<protocol::ChangedNamesRequest::Answer>> changed_names(InodeNumber inode, protocol::FeedPosition since);
  // These two tell what the metaserver has, without what this mount has not reported yet.
  Task<Result<protocol::SeeRequest::Answer>> see(InodeNumber inode, std::string name = {});
  Task<Result<protocol::CompareRequest::Answer>> compare(protocol::CompareRequest request);
  Task<Result<std::string>> get_xattr(InodeNumber inode, std::string name);
  Task<Result<std::vector<std::string>>> list_xattrs(InodeNumber inode);
  Task<Result<void>> set_xattr(protocol::SetXattrRequest request);
  Task<Result<void>> remove_xattr(InodeNumber inode, std::string name);
  /// With the quotas of the inode `at`; 0: of the whole filesystem.
  Task<Result<protocol::StatFsReply>> statfs(InodeNumber at = 0);
  /// Sums, the trash and versions, for the user that the request names. A change is tried once: OutcomeUnknown.
  Task<Result<protocol::FolderReply>> ask_folder(protocol::FolderRequest request);
  /// syncfs: what was written before is durable afterwards. A change of names or attributes is durable as soon as the
  /// metaserver has answered it, so a directory needs no sync.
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

  // For the checks that a front end makes before an operation.
  /// Returns the attributes of a file that this mount has in use, without asking. They may be outdated.
  std::optional<protocol::Attributes> last_known_attributes(InodeNumber inode) const;
  /// As get_attributes(), but for a file in use it asks only if another mount has changed the file.
  Task<Result<protocol::Attributes>> current_attributes(InodeNumber inode);
  /// Has the front end forget attributes that it may keep, after a change whose answer it does not see.
  void forget_given_attributes(InodeNumber inode);
  /// Whether the file has a handle, or is about to get one.
  bool is_open(InodeNumber inode) const;
  /// The present time by the metaserver's clock, from which the times of files come.
  WallTime metaserver_time() const;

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
  /// A secret with which the file can be cloned while this handle is open. Only who may read the file gets one.
  Result<Uuid> offer(HandleId source);
  /// The empty file gets the bytes of the offered one, without a copy. Refusals: protocol::CloneRequest.
  Task<Result<void>> clone(Uuid offer, HandleId target, protocol::CloneUse use = protocol::CloneUse::Copy);
  /// Says where the first `layer_count` layers of a file, counted from its top, have blocks from `offset` on. Blocks
  /// that they have made holes count too. Unavailable: not all dataservers tell now, or the attributes are old.
  /// Requires: layer_count > 0.
  Task<Result<DataMap>> map_layers(protocol::Attributes file, std::size_t layer_count, std::uint64_t offset);
  // What the dataservers have of a file, also beyond its end. Unavailable: not all of them tell now.
  Task<Result<DataMap>> map_stored(HandleId handle, std::uint64_t offset);
  /// Requires: size > 0.
  Task<Result<Buffer>> read_stored(HandleId handle, std::uint64_t offset, std::uint32_t size);

  // Locks of fcntl(2) and flock(2), between all mounts. Who gives up waiting has what they had before. When a process
  // has lost a lock, the handle through which it was taken answers Io. In a snapshot nothing needs to be
  // protected, and each lock is granted.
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
  /// Whether the dataserver can be expected to answer, by the last that this mount or the metaserver has heard of it.
  bool is_reachable(Slot slot) const;
  /// The metaserver, and the dataservers that hold something. One is down only if this mount is trying it in vain. One
  /// that the mount is not using is up if the metaserver reaches it, and else left out.
  std::vector<ServerState> servers() const;

 private:
  /// What does all of the above (parts.h).
  struct Parts;
  class Succession;

  std::unique_ptr<Parts> parts_;
};

}  // namespace mendfs::client

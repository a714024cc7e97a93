// The keys of the metadata store, all of them. Numbers are big-endian, so their order is that of the bytes
// (docs/internals/disk-format.md, "State").
//
//   m version | counters | cluster | applied     one of each
//   m accepted                                    see AcceptLoss
//   m start                                       the log index at which the next epoch begins, if it is known
//   m unclaimed                                   SessionIds that have not claimed their locks in this epoch
//   m slot <slot>                                 SlotRecord
//   m former <slot>                               FormerAddresses
//   m leaving <slot>                              LeavingRecord, of dataservers that are being emptied
//   m ring <index>                                RingRecord; of the first ring only once something has changed it
//   m pool <block size> <copies> <write min>      PoolRecord
//   m use <index>                                 RingUse
//   m counted                                     the last inode that is counted in these
//   m people                                      the edition of the users: where in the log they changed last
//   m shared                                      the same of the shares
//   m summed                                      CountedNames
//   m trash                                       TrashTotals
//   m ran                                         RunningTime
//   m early                                       EarlyExpiries
//   m paused                                      until when no layers are merged
//   m snapshots                                   SnapshotTotals
//   m pages                                       the pages of inodes (tables/snapshot_numbers.h)
//   m census                                      CensusRecord
//   G <number>                                    nothing: the last one that its epoch has given out
//   a <name>                                      UserRecord
//   A <id>                                        ShareRecord
//   e <epoch>                                     the log index at which it began
//   b <epoch>                                     Uuid of the start that began it
//   s <session>                                   SessionRecord, of open and fenced sessions
//   r <session> <sequence mod 1024>               ReplyRecord
//   f <number>                                    SessionId that was fenced with it
//   i <inode>                                     InodeRecord
//   d <directory> <hash of name> <name>           DentryRecord
//   t <directory>                                 FolderRecord
//   n <inode> <directory> <name>                  nothing: a name of a file, beside the one in its record
//   T <id>                                        TrashRecord
//   E <until> <id>                                nothing: when that entry expires
//   N <parent> <hash of name> <directory> <name>  TrashedName; the directory is 0 for files
//   x <inode> <name>                              an extended attribute's value
//   w <session> <inode>                           nothing: the session has the file open for writing
//   o <inode>                                     nothing: without a name, perhaps open
//   q <inode>                                     nothing: deleted, not all holders know
//   c <inode>                                     nothing: cut, not all holders know
//   z <inode>                                     nothing: its writer died, the size is to be recovered
//   L <data number>                               the inode of the layer that has it
//   M <inode>                                     nothing: a layer on which one inode lies at most
//   S <inode>                                     nothing: a frozen copy whose size is not known yet
//   P <id>                                        SnapshotRecord
//   Q <slot>                                      the id of the snapshot that is shown with it
//   W <id>                                        nothing: a snapshot that is pending or deleted
//   C <directory>                                 FolderSnapshots
//   D <directory>                                 the newest snapshot at its last change (tables/change_marks.h)
//   Y <directory>                                 Schedule
//   O <key> 0 <id>                                SavedRecord, of a key 'i', 'd', or B <inode> for a file's bytes
//   F <id> <key of a SavedRecord>                 nothing: the newest snapshot for which that is kept
//   l <inode>                                     LockedFile, of files on which somebody has a lock
//   k <session> <inode>                           nothing: the session has a lock on the file
//   v <name>                                      VersionRecord
//   h <hash>                                      bytes kept under it
//   u <session>                                   LeftOpenRecord, of lapsed sessions
//   y <directory>                                 FollowingRecord, until all below is kept as it says
//   p <range>                                     HolderList, unless it follows from its ring's `servers`
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "block/types.h"

namespace mendfs::metaserver::keys {

inline void append_big_endian(std::string& key, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(number >> shift & 0xff));
}
/// Requires: key.size() >= offset + 8.
inline std::uint64_t big_endian_at(std::string_view key, std::size_t offset) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < 8; ++i) number = number << 8 | static_cast<unsigned char>(key[offset + i]);
  return number;
}

inline SessionId session_at(std::string_view key, std::size_t offset) {
  return {big_endian_at(key, offset), big_endian_at(key, offset + 8)};
}

/// The least key greater than all that begin with `prefix`, which begins with a tag.
inline std::string after_prefix(std::string prefix) {
  while (static_cast<unsigned char>(prefix.back()) == 0xff) prefix.pop_back();
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

inline std::string of_number(char tag, std::uint64_t number) {
  std::string key(1, tag);
  append_big_endian(key, number);
  return key;
}
inline std::string of_session(char tag, const SessionId& session) {
  std::string key(1, tag);
  append_big_endian(key, session.high);
  append_big_endian(key, session.low);
  return key;
}

constexpr char kSingleTag = 'm';
constexpr char kEpochTag = 'e';
constexpr char kStartTag = 'b';
constexpr char kSessionTag = 's';
constexpr char kReplyTag = 'r';
constexpr char kFenceTag = 'f';
constexpr char kInodeTag = 'i';
constexpr char kDentryTag = 'd';
constexpr char kXattrTag = 'x';
constexpr char kWriteMarkTag = 'w';
constexpr char kOrphanTag = 'o';
constexpr char kDeletionTag = 'q';
constexpr char kCutTag = 'c';
constexpr char kRecoveryTag = 'z';
constexpr char kLockedFileTag = 'l';
constexpr char kLockMarkTag = 'k';
constexpr char kVersionTag = 'v';
constexpr char kKeptBytesTag = 'h';
constexpr char kLeftOpenTag = 'u';
constexpr char kHoldersTag = 'p';
constexpr char kFollowingTag = 'y';
constexpr char kUserTag = 'a';
constexpr char kShareTag = 'A';
constexpr char kFolderTag = 't';
constexpr char kOtherNameTag = 'n';
constexpr char kTrashTag = 'T';
constexpr char kTrashEndTag = 'E';
constexpr char kTrashedNameTag = 'N';
constexpr char kLayerTag = 'L';
constexpr char kLastGivenTag = 'G';
constexpr char kUntidyTag = 'M';
constexpr char kUnsettledTag = 'S';
constexpr char kSnapshotTag = 'P';
constexpr char kSnapshotSlotTag = 'Q';
constexpr char kSnapshotWorkTag = 'W';
constexpr char kFolderSnapshotsTag = 'C';
constexpr char kChangeMarkTag = 'D';
constexpr char kScheduleTag = 'Y';
constexpr char kSavedTag = 'O';
constexpr char kBytesTag = 'B';
constexpr char kFiledTag = 'F';

inline std::string version() { return "mversion"; }
inline std::string counters() { return "mcounters"; }
inline std::string cluster() { return "mcluster"; }
inline std::string applied() { return "mapplied"; }
inline std::string accepted_loss() { return "maccepted"; }
inline std::string start_index() { return "mstart"; }
inline std::string unclaimed() { return "munclaimed"; }
inline std::string former_addresses(Slot slot) {
  std::string key = "mformer";
  append_big_endian(key, slot);
  return key;
}
inline std::string slot(Slot slot) {
  std::string key = "mslot";
  append_big_endian(key, slot);
  return key;
}

inline std::string leaving(Slot slot) {
  std::string key = "mleaving";
  append_big_endian(key, slot);
  return key;
}
inline std::string ring(std::uint32_t index) {
  std::string key = "mring";
  append_big_endian(key, index);
  return key;
}

inline std::string pools() { return "mpool"; }
inline std::string pool(std::uint32_t block_size, std::uint32_t copy_count, std::uint32_t write_min) {
  std::string key = pools();
  for (const std::uint32_t number : {block_size, copy_count, write_min}) append_big_endian(key, number);
  return key;
}
inline std::string ring_use(std::uint32_t index) {
  std::string key = "muse";
  append_big_endian(key, index);
  return key;
}
inline std::string counted() { return "mcounted"; }

inline std::string holders(Range range) { return of_number(kHoldersTag, static_cast<std::uint32_t>(range)); }
inline std::string epoch(std::uint64_t number) { return of_number(kEpochTag, number); }
inline std::string start(std::uint64_t epoch) { return of_number(kStartTag, epoch); }
inline std::string session(const SessionId& id) { return of_session(kSessionTag, id); }
inline std::string replies(const SessionId& id) { return of_session(kReplyTag, id); }
inline std::string reply(const SessionId& id, std::uint64_t place) {
  std::string key = replies(id);
  append_big_endian(key, place);
  return key;
}
inline std::string fence(std::uint64_t number) { return of_number(kFenceTag, number); }

inline std::string left_open(const SessionId& session) { return of_session(kLeftOpenTag, session); }

inline std::string following(InodeNumber folder) { return of_number(kFollowingTag, folder); }
inline std::string inode(InodeNumber inode) { return of_number(kInodeTag, inode); }
inline std::string dentries(InodeNumber directory) { return of_number(kDentryTag, directory); }
inline std::string dentries_from(InodeNumber directory, std::uint64_t hash) {
  std::string key = dentries(directory);
  append_big_endian(key, hash);
  return key;
}
inline std::string dentry(InodeNumber directory, std::uint64_t hash, std::string_view name) {
  return dentries_from(directory, hash).append(name);
}
constexpr std::size_t kDentryHashOffset = 9;
constexpr std::size_t kDentryNameOffset = 17;

inline std::string counted_names() { return "msummed"; }
inline std::string folder(InodeNumber directory) { return of_number(kFolderTag, directory); }
inline std::string other_names(InodeNumber inode) { return of_number(kOtherNameTag, inode); }
inline std::string other_name(InodeNumber inode, InodeNumber directory, std::string_view name) {
  std::string key = other_names(inode);
  append_big_endian(key, directory);
  return key.append(name);
}
constexpr std::size_t kOtherNameDirectoryOffset = 9;
constexpr std::size_t kOtherNameOffset = 17;

inline std::string layer_of(InodeNumber data) { return of_number(kLayerTag, data); }
inline std::string merges_paused() { return "mpaused"; }
inline std::string last_restore() { return "mrestore"; }

inline std::string trash_totals() { return "mtrash"; }
inline std::string early_expiries() { return "mearly"; }
inline std::string trash(std::uint64_t id) { return of_number(kTrashTag, id); }
inline std::string trash_end(std::int64_t until, std::uint64_t id) {
  std::string key = of_number(kTrashEndTag, static_cast<std::uint64_t>(until));
  append_big_endian(key, id);
  return key;
}
constexpr std::size_t kTrashEndIdOffset = 9;
inline std::string trashed_name(InodeNumber parent, std::uint64_t hash, InodeNumber directory, std::string_view name) {
  std::string key = of_number(kTrashedNameTag, parent);
  append_big_endian(key, hash);
  append_big_endian(key, directory);
  return key.append(name);
}
constexpr std::size_t kTrashedNameOffset = 25;

inline std::string snapshot_totals() { return "msnapshots"; }
inline std::string pages() { return "mpages"; }
inline std::string snapshot(std::uint64_t id) { return of_number(kSnapshotTag, id); }
inline std::string snapshot_in(std::uint64_t slot) { return of_number(kSnapshotSlotTag, slot); }
inline std::string folder_snapshots(InodeNumber directory) { return of_number(kFolderSnapshotsTag, directory); }
inline std::string change_mark(InodeNumber directory) { return of_number(kChangeMarkTag, directory); }
inline std::string schedule(InodeNumber directory) { return of_number(kScheduleTag, directory); }
inline std::string bytes_of_file(InodeNumber inode) { return of_number(kBytesTag, inode); }
inline std::string filed(std::uint64_t id) { return of_number(kFiledTag, id); }
/// No name has a NUL, so all that is saved of one key stands together.
inline std::string saved(const std::string& key, std::uint64_t id) { return kSavedTag + key + of_number('\0', id); }
inline std::string_view saved_key(std::string_view saved) { return saved.substr(1, saved.size() - 10); }
inline std::uint64_t saved_until(std::string_view saved) { return big_endian_at(saved, saved.size() - 8); }

inline std::string xattrs(InodeNumber inode) { return of_number(kXattrTag, inode); }
inline std::string xattr(InodeNumber inode, std::string_view name) { return xattrs(inode).append(name); }
constexpr std::size_t kXattrNameOffset = 9;

inline std::string write_marks(const SessionId& session) { return of_session(kWriteMarkTag, session); }
inline std::string write_mark(const SessionId& session, InodeNumber inode) {
  std::string key = write_marks(session);
  append_big_endian(key, inode);
  return key;
}
constexpr std::size_t kWriteMarkInodeOffset = 17;

inline std::string locked_file(InodeNumber inode) { return of_number(kLockedFileTag, inode); }
constexpr std::size_t kLockedFileInodeOffset = 1;
inline std::string lock_marks(const SessionId& session) { return of_session(kLockMarkTag, session); }
inline std::string lock_mark(const SessionId& session, InodeNumber inode) {
  std::string key = lock_marks(session);
  append_big_endian(key, inode);
  return key;
}
constexpr std::size_t kLockMarkSessionOffset = 1;
constexpr std::size_t kLockMarkInodeOffset = 17;

inline std::string census() { return "mcensus"; }
inline std::string last_given(InodeNumber number) { return of_number(kLastGivenTag, number); }

inline std::string running_time() { return "mran"; }

inline std::string users_edition() { return "mpeople"; }
inline std::string user(std::string_view name) { return std::string(1, kUserTag).append(name); }
inline std::string shares_edition() { return "mshared"; }
inline std::string share(std::string_view id) { return std::string(1, kShareTag).append(id); }

inline std::string version_of(std::string_view name) { return std::string(1, kVersionTag).append(name); }
inline std::string kept_bytes(std::string_view hash) { return std::string(1, kKeptBytesTag).append(hash); }

/// One of the queues of work: kOrphanTag, kDeletionTag, kCutTag, kRecoveryTag, kUntidyTag, kUnsettledTag,
/// kSnapshotWorkTag.
inline std::string queued(char queue, InodeNumber inode) { return of_number(queue, inode); }
constexpr std::size_t kQueuedInodeOffset = 1;

}  // namespace mendfs::metaserver::keys

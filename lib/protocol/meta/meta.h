// What clients ask the metaserver about files and names: one struct per request and reply (sessions: session.h,
// extended attributes: xattr.h).
//
// Hot methods ("fs.*") take one base64 parameter, the packed request, and answer one base64 value, a packed MetaReply;
// methods for people ("ns.*", "ring.*") have named parameters and structs (metaserver/service/).
// Every request carries its CallHeader: a change is applied once however often it arrives, because its reply is
// remembered under (session, sequence) until the client says that it has it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/meta_reply.h"
#include "protocol/meta/reports.h"

namespace mendfs::protocol {

constexpr std::size_t kPathSizeMax = 4096;
constexpr std::size_t kSymlinkSizeMax = 4095;
constexpr std::uint32_t kLinkCountMax = 65000;

struct LookupRequest {
  static constexpr const char* kMethod = "fs.lookup";
  static constexpr bool kMayChange = false;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber parent = 0;
  std::string name;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("parent", parent);
    v("name", name);
  }
};

struct GetAttributesRequest {
  static constexpr const char* kMethod = "fs.getattr";
  static constexpr bool kMayChange = false;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
  }
};

struct TimeChange {
  bool now = false;  // the metaserver's clock, as UTIME_NOW
  std::int64_t time = 0;
  template <class V>
  void fields(V& v) {
    v("now", now);
    v("time", time);
  }
};

/// Who takes a name or all bytes away, as the trash tells it.
struct Actor {
  static constexpr std::uint32_t kUnknown = UINT32_MAX;
  std::uint32_t uid = kUnknown;
  std::uint32_t process = 0;  // on the mount's machine; 0: not known
  auto operator<=>(const Actor&) const = default;
  template <class V>
  void fields(V& v) {
    v("uid", uid);
    v("process", process);
  }
};

/// What is absent stays (UTIME_OMIT). A size below the file's makes a cut; ctime always changes.
struct SetAttributesRequest {
  static constexpr const char* kMethod = "fs.setattr";
  static constexpr bool kMayChange = true;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber inode = 0;
  std::optional<std::uint32_t> mode;  // permission bits; the type is kept
  std::optional<std::uint32_t> uid;
  std::optional<std::uint32_t> gid;
  std::optional<std::uint64_t> size;
  std::optional<TimeChange> atime;
  std::optional<TimeChange> mtime;
  bool clear_suid = false;  // kernel asked: drop S_ISUID, and S_ISGID where group execute is set
  Actor by = {};
  /// The caller has written beyond `size`, and cannot report that yet, since those bytes are still on their way.
  bool cuts_writes = false;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("mode", mode);
    v("uid", uid);
    v("gid", gid);
    v("size", size);
    v("atime", atime);
    v("mtime", mtime);
    v("clear_suid", clear_suid);
    v.since(17, "by", by);
    v.since(18, "cuts_writes", cuts_writes);
  }
};

/// Files, directories, symlinks, FIFOs, sockets and devices: the type is in `mode`. Exists if the name is taken.
struct MakeRequest {
  static constexpr const char* kMethod = "fs.make";
  static constexpr bool kMayChange = true;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber parent = 0;
  std::string name;
  std::uint32_t mode = 0;  // umask applied
  std::uint64_t rdev = 0;
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::string symlink_target;
  bool open_for_write = false;  // files: sets the session's write mark, as OpenRequest does
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("parent", parent);
    v("name", name);
    v("mode", mode);
    v("rdev", rdev);
    v("uid", uid);
    v("gid", gid);
    v("symlink_target", symlink_target);
    v("open_for_write", open_for_write);
  }
};

/// What a name must lead to when a change is made, as whoever asks has seen it. Otherwise the answer is Stale.
struct Expected {
  InodeNumber inode = 0;     // 0: any will do
  std::uint64_t change = 0;  // of that inode, which no other session may have open for writing
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("change", change);
  }
};

struct RemoveRequest {
  static constexpr const char* kMethod = "fs.remove";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  InodeNumber parent = 0;
  std::string name;
  bool directory = false;  // rmdir instead of unlink
  std::optional<Expected> expected = std::nullopt;
  Actor by = {};
  bool is_final = false;  // no trash keeps it: nobody has ever had it for a file
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("parent", parent);
    v("name", name);
    v("directory", directory);
    v.since(17, "expected", expected);
    v.since(17, "by", by);
    v.since(17, "is_final", is_final);
  }
};

struct LinkRequest {
  static constexpr const char* kMethod = "fs.link";
  static constexpr bool kMayChange = true;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber inode = 0;
  InodeNumber parent = 0;
  std::string name;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("parent", parent);
    v("name", name);
  }
};

struct RenameRequest {
  static constexpr const char* kMethod = "fs.rename";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  InodeNumber parent = 0;
  std::string name;
  InodeNumber new_parent = 0;
  std::string new_name;
  bool no_replace = false;
  bool exchange = false;
  std::optional<Expected> expected = std::nullopt;      // under `name`
  std::optional<Expected> new_expected = std::nullopt;  // under `new_name`
  Actor by = {};
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("parent", parent);
    v("name", name);
    v("new_parent", new_parent);
    v("new_name", new_name);
    v("no_replace", no_replace);
    v("exchange", exchange);
    v.since(17, "expected", expected);
    v.since(17, "new_expected", new_expected);
    v.since(17, "by", by);
  }
};

struct ReadLinkReply {
  std::string target;
  template <class V>
  void fields(V& v) {
    v("target", target);
  }
};
struct ReadLinkRequest {
  static constexpr const char* kMethod = "fs.readlink";
  static constexpr bool kMayChange = false;
  using Reply = ReadLinkReply;
  CallHeader call;
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
  }
};

struct Dentry {
  std::string name;
  std::uint64_t cookie = 0;  // where to go on after this entry; stable while the name exists; > 2
  Attributes attributes;
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("cookie", cookie);
    v("attributes", attributes);
  }
};
struct ReadDirectoryReply {
  std::vector<Dentry> entries;  // without "." and ".."
  InodeNumber parent = 0;       // for ".."
  bool end = false;
  template <class V>
  void fields(V& v) {
    v("entries", entries);
    v("parent", parent);
    v("end", end);
  }
};
constexpr std::uint32_t kDirectoryPageMax = 1024;
struct ReadDirectoryRequest {
  static constexpr const char* kMethod = "fs.readdir";
  static constexpr bool kMayChange = false;
  using Reply = ReadDirectoryReply;
  CallHeader call;
  InodeNumber inode = 0;
  std::uint64_t cookie = 0;  // 0: from the start
  std::uint32_t count_max = kDirectoryPageMax;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("cookie", cookie);
    v("count_max", count_max);
  }
};

/// Asks whether the inode is still there and what it is now; with a name, also whether that still leads to it (else
/// StaleHandle). For writing it also sets the session's write mark, which is logged: a mark whose session dies has the
/// size recovered from the data.
struct OpenRequest {
  static constexpr const char* kMethod = "fs.open";
  static constexpr bool kMayChange = true;
  /// Opening a file only to read it changes nothing.
  bool is_change() const { return write; }
  struct Answer {
    Attributes attributes;
    /// Another session has the file open for writing, or died with it open: its bytes may come with no further change.
    bool is_written_elsewhere = false;
    template <class V>
    void fields(V& v) {
      v("attributes", attributes);
      v("is_written_elsewhere", is_written_elsewhere);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber inode = 0;
  bool write = false;
  InodeNumber parent = 0;  // 0: the name does not matter
  std::string name;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("write", write);
    v("parent", parent);
    v("name", name);
  }
};

/// The trash counts as free. Below a quota, this tells of the nearest one.
struct StatFsReply {
  std::uint64_t total_bytes = 0;  // of user data: disk space divided by the copies
  std::uint64_t free_bytes = 0;
  std::uint64_t inode_count = 0;
  std::uint64_t withheld_bytes = 0;               // of a quota: not used, but the disks or another quota have less room
  std::optional<std::uint64_t> free_inodes = {};  // nothing: no quota limits them
  std::uint64_t contested_bytes = 0;              // of the trash: not shown as free, since a repair may take them

  /// A write that is larger cannot succeed, so it may be refused in advance.
  std::uint64_t room_max() const { return free_bytes + contested_bytes; }
  std::uint64_t used_bytes() const { return total_bytes - std::min(total_bytes, free_bytes + withheld_bytes); }
  template <class V>
  void fields(V& v) {
    v("total_bytes", total_bytes);
    v("free_bytes", free_bytes);
    v("inode_count", inode_count);
    v("withheld_bytes", withheld_bytes);
    v("free_inodes", free_inodes);
    v.since(19, "contested_bytes", contested_bytes);
  }
};
struct StatFsRequest {
  static constexpr const char* kMethod = "fs.statfs";
  static constexpr bool kMayChange = false;
  using Reply = StatFsReply;
  CallHeader call;
  InodeNumber at = 0;  // its quotas count; 0: none does
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("at", at);
  }
};

}  // namespace mendfs::protocol

// What every request to the metaserver begins with, and every reply says (meta.h, session.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/inherited_settings.h"
#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::protocol {

/// From the oldest change of a session that is not answered to its newest: those beyond are Malformed.
constexpr std::uint64_t kChangesUnderWayMax = 1024;

struct CallHeader {
  SessionId session;
  std::uint64_t sequence = 0;        // 0 for requests that change nothing
  std::uint64_t answered_below = 0;  // replies to all sequences below it have arrived and may be forgotten
  template <class V>
  void fields(V& v) {
    v("session", session);
    v("sequence", sequence);
    v("answered_below", answered_below);
  }
};

/// Whether a request changes something. Such a request is logged, and it has a sequence under which it happens once
/// however often it arrives.
template <class Request>
bool is_change(const Request& request) {
  if constexpr (requires { request.is_change(); })
    return request.is_change();
  else
    return Request::kMayChange;
}

struct Nothing {
  template <class V>
  void fields(V&) {}
};

/// Times are nanoseconds since 1970 (UTC).
struct Attributes {
  InodeNumber inode = 0;
  std::uint32_t mode = 0;  // type and permissions, as in stat(2)
  std::uint32_t link_count = 0;
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::uint64_t rdev = 0;
  std::uint64_t size = 0;
  std::int64_t atime = 0;
  std::int64_t mtime = 0;
  std::int64_t ctime = 0;
  std::uint64_t change = 0;  // rises with every change of the inode
  Layout layout;             // of files; a directory's is what its new files inherit
  CutList cuts;
  /// Under which number dataservers keep the file's bytes, if it is not that of the inode (DataPlace).
  InodeNumber moved_data = 0;
  /// What `change` was when the bytes last changed, or a directory's names. 0: not since level 17.
  std::uint64_t content_change = 0;
  /// When utimes last gave the mtime: writes from before that are reported later leave it. 0: not since level 17.
  std::int64_t mtime_set_at = 0;
  /// What shows where the file's own blocks were never written, the nearest first. It may change while `change` does
  /// not.
  std::vector<Layer> below = {};
  /// So many of the last numbers of `cuts` were used up by merges of layers, which change no byte.
  std::uint64_t merge_cuts = 0;
  /// The settings that the inode got from its folder. Those of a file may change while `change` does not.
  InheritedSettings inherited = {};

  /// Whether it was truncated since its newest cut had this number.
  bool is_truncated_since(std::uint64_t cut) const { return cut < cuts.number() - merge_cuts || cut > cuts.number(); }
  InodeNumber data() const { return moved_data != 0 ? moved_data : inode; }
  bool operator==(const Attributes&) const = default;
  /// What travels. A field is stored only if InodeRecord::fields() lists it too.
  template <class V>
  void fields(V& v) {
    first_fields(v);
    v("moved_data", moved_data);
    v.since(17, "content_change", content_change);
    v.since(17, "mtime_set_at", mtime_set_at);
    v.since(17, "below", below);
    v.since(17, "merge_cuts", merge_cuts);
    inherited.fields(v);
  }
  /// Those that the metaserver has stored from the beginning.
  template <class V>
  void first_fields(V& v) {
    v("inode", inode);
    v("mode", mode);
    v("link_count", link_count);
    v("uid", uid);
    v("gid", gid);
    v("rdev", rdev);
    v("size", size);
    v("atime", atime);
    v("mtime", mtime);
    v("ctime", ctime);
    v("change", change);
    v("layout", layout);
    v("cuts", cuts);
  }
};

/// A name that a change gave, moved or took.
struct NameState {
  InodeNumber parent = 0;
  std::string name;
  InodeNumber inode = 0;  // 0: there is no such name now
  bool operator==(const NameState&) const = default;
  template <class V>
  void fields(V& v) {
    v("parent", parent);
    v("name", name);
    v("inode", inode);
  }
};
/// All that a change has touched, as it is after it: what a client that caches must put right.
struct Touched {
  std::vector<Attributes> inodes;
  std::vector<InodeNumber> gone;
  std::vector<NameState> names;
  bool operator==(const Touched&) const = default;
  template <class V>
  void fields(V& v) {
    v("inodes", inodes);
    v("gone", gone);
    v("names", names);
  }
};

/// How many more bytes the quota of a directory lets in.
struct Room {
  InodeNumber directory = 0;
  std::uint64_t bytes = 0;
  std::uint64_t as_of = 0;  // the last log entry that this knows of
  template <class V>
  void fields(V& v) {
    v("directory", directory);
    v("bytes", bytes);
    v("as_of", as_of);
  }
};

/// The reply to every "fs.*" method; `body` is the packed reply struct when code is Ok.
struct MetaReply {
  ErrorCode code = ErrorCode::Ok;
  std::string message;
  std::uint64_t index = 0;   // the log entry of this change, which is durable; 0 if it made none
  std::uint64_t unused = 0;  // keeps the layout in which programs before 2.0.0 read their refusal
  std::uint64_t epoch = 0;   // this start of the metaserver
  std::uint64_t as_of = 0;   // the last log entry that body and `touched` know of
  std::int64_t time = 0;     // by the metaserver's clock, when it answered
  /// When it rises, the session keeps nothing of what it was answered under a lower one.
  std::uint64_t view = 0;
  /// The newest list of holders that any mount may know. What it has written since, those who left a list lack.
  std::uint64_t lists = 0;
  /// The id of the newest snapshot that has frozen files which were open for writing. What a mount writes once it has
  /// heard of it must go to their new layers.
  std::uint64_t newest_freeze = 0;
  /// No other session has cached anything of the directories in which this names something.
  bool is_alone = false;
  bool repeated = false;  // this change was made before, and what it touched was told then
  Touched touched;        // by this change
  /// Of all quotas above the files that the request makes, opens for writing, reports, resizes or asks the space for.
  std::vector<Room> rooms;
  std::string body;
  Level level = level_in_use();  // the filesystem's
  template <class V>
  void fields(V& v) {
    v("code", code);
    v("message", message);
    v("index", index);
    v("durable", unused);
    v("epoch", epoch);
    v("as_of", as_of);
    v("time", time);
    v("view", view);
    v("lists", lists);
    v("newest_freeze", newest_freeze);
    v("is_alone", is_alone);
    v("repeated", repeated);
    v("touched", touched);
    v("rooms", rooms);
    v("body", body);
    v("level", level);
  }
};

}  // namespace mendfs::protocol

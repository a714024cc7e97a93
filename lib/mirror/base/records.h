// What a stream consists of (docs/internals/disk-format.md, "A stream"). It is a stored format: a record keeps its
// place in Record, and a new field needs a level.
//
//   Head  Enter(top)  { Enter ... Leave | Remove | Entry { Data | Hole | Check | Unreadable } EntryEnd }  Leave  End
//
// A path is "" for the top folder, and "/a/b" below it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/release.h"
#include "block/types.h"
#include "protocol/meta/arrival.h"
#include "protocol/meta/xattr.h"

namespace mendfs::mirror {

using protocol::SnapshotKey;

/// Streams, notes and their checksums are packed at this level, so they stay the same when a site is upgraded.
constexpr Level kStreamLevel = 18;
constexpr std::uint32_t kPieceSizeMax = 512u << 10;
/// Folders lie at most this deep.
constexpr std::size_t kFolderDepthMax = 4096;

/// What arrives of an inode, beside its bytes.
struct FileState {
  std::uint32_t mode = 0;  // as in stat(2)
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::uint64_t rdev = 0;
  std::uint64_t size = 0;  // 0 unless it is a regular file
  std::int64_t mtime = 0;
  std::string symlink_target;
  std::vector<protocol::Xattr> xattrs;  // by name
  bool operator==(const FileState&) const = default;
  template <class V>
  void fields(V& v) {
    v("mode", mode);
    v("uid", uid);
    v("gid", gid);
    v("rdev", rdev);
    v("size", size);
    v("mtime", mtime);
    v("symlink_target", symlink_target);
    v("xattrs", xattrs);
  }
};

/// A name, and its place in the order of the sender's directory.
struct Place {
  std::uint64_t cookie = 0;
  std::string name;
  auto operator<=>(const Place&) const = default;
  template <class V>
  void fields(V& v) {
    v("cookie", cookie);
    v("name", name);
  }
};

/// All before it has arrived, and survives a power cut.
struct Position {
  std::vector<Place> places;  // of the folders below the top, and of a name in the last one. Empty: the beginning
  std::uint64_t offset = 0;   // in the file of that name
  std::uint64_t keep = 0;     // Entry::keep, with which that file was begun
  template <class V>
  void fields(V& v) {
    v("places", places);
    v("offset", offset);
    v("keep", keep);
  }
};

struct Head {
  Level level = kStreamLevel;
  SnapshotKey key;
  std::string name;
  std::int64_t time = 0;
  std::optional<SnapshotKey> base;  // the stream has the changes since this snapshot
  std::string base_name;
  std::vector<std::string> whole;    // all at or below these paths is sent, and needs no base
  std::vector<std::string> lacking;  // as Arrival::lacking, if the sender has received the snapshot itself
  bool is_resumed = false;           // it begins at the position of the Offer
  bool is_check = false;             // it has Check in the place of Data, and changes nothing
  template <class V>
  void fields(V& v) {
    v("level", level);
    v("key", key);
    v("name", name);
    v("time", time);
    v("base", base);
    v("base_name", base_name);
    v("whole", whole);
    v("lacking", lacking);
    v("is_resumed", is_resumed);
    v("is_check", is_check);
  }
};

/// A folder begins. Each has a folder of the base snapshot, or none: `from`, or else the one of the same name in that
/// of its parent.
struct Enter {
  Place place;
  bool is_new = false;  // it replaces what has the name, and all that is in it follows
  std::optional<std::string> from;
  template <class V>
  void fields(V& v) {
    v("place", place);
    v("is_new", is_new);
    v("from", from);
  }
};

struct Leave {
  FileState state;
  template <class V>
  void fields(V& v) {
    v("state", state);
  }
};

struct Remove {
  Place place;
  template <class V>
  void fields(V& v) {
    v("place", place);
  }
};

/// Anything but a folder. A regular file begins as the first `keep` bytes of a file of the base snapshot: `from`, or
/// else the one of the same name in its folder's base.
struct Entry {
  enum class Bytes : std::uint8_t {
    Follow,    // as far as they differ from those that are kept
    Same,      // it is that file of the base, with the same bytes
    OfLinked,  // they came with an earlier Entry that has this `link`
    kMax = OfLinked,
  };
  Place place;
  FileState state;
  std::uint64_t link = 0;  // hard links have one number here; 0: it has one name
  Bytes bytes = Bytes::Follow;
  std::optional<std::string> from;
  std::uint64_t keep = 0;
  std::uint64_t resumed_at = 0;  // the bytes before this offset have arrived earlier
  template <class V>
  void fields(V& v) {
    v("place", place);
    v("state", state);
    v("link", link);
    v("bytes", bytes);
    v("from", from);
    v("keep", keep);
    v("resumed_at", resumed_at);
  }
};

// The pieces of a file come in the order of their offsets.
struct Data {
  std::uint64_t offset = 0;
  std::string bytes;
  template <class V>
  void fields(V& v) {
    v("offset", offset);
    v("bytes", bytes);
  }
};

struct Hole {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  template <class V>
  void fields(V& v) {
    v("offset", offset);
    v("size", size);
  }
};

struct Check {
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  Digest digest{};
  template <class V>
  void fields(V& v) {
    v("offset", offset);
    v("size", size);
    v("digest", digest);
  }
};

/// The sender cannot read the file. No piece of it counts.
struct Unreadable {
  template <class V>
  void fields(V&) {}
};

struct EntryEnd {
  template <class V>
  void fields(V&) {}
};

struct End {
  template <class V>
  void fields(V&) {}
};

/// About so many bytes of files the stream goes through. It may stand anywhere, and is only for the progress line.
struct Total {
  std::uint64_t bytes = 0;
  template <class V>
  void fields(V& v) {
    v("bytes", bytes);
  }
};

/// The other end gives up. It may stand anywhere.
struct Failure {
  std::string message;
  template <class V>
  void fields(V& v) {
    v("message", message);
  }
};

// The rest is only said between the two ends of a mirror:
//   Hello from the one that has started the other; then any number of Offer, a stream, Report; then Offer and End.

/// What the user has asked for.
struct Wishes {
  static constexpr std::uint32_t kKeepMax = 200;
  std::uint32_t keep = kKeepMax;  // so many of the snapshots that mirrors have brought
  std::int64_t hold = 0;          // nanoseconds, as `every`
  std::int64_t every = 0;
  std::uint64_t bytes_per_second = 0;  // 0: no limit
  bool force = false;
  bool verify = false;
  bool wants_total = false;
  template <class V>
  void fields(V& v) {
    v("keep", keep);
    v("hold", hold);
    v("every", every);
    v("bytes_per_second", bytes_per_second);
    v("force", force);
    v("verify", verify);
    v("wants_total", wants_total);
  }
};

struct Hello {
  bool is_source = false;  // the end that reads this
  std::string path;
  Wishes wishes;
  template <class V>
  void fields(V& v) {
    v("is_source", is_source);
    v("path", path);
    v("wishes", wishes);
  }
};

/// What the target has.
struct Offer {
  struct Snapshot {
    SnapshotKey key;
    std::string name;
    std::vector<std::string> lacking;
    template <class V>
    void fields(V& v) {
      v("key", key);
      v("name", name);
      v("lacking", lacking);
    }
  };
  /// A snapshot of which a part has arrived.
  struct Begun {
    SnapshotKey key;
    std::optional<SnapshotKey> base;
    std::vector<std::string> whole;  // as in its Head
    Position position;
    template <class V>
    void fields(V& v) {
      v("key", key);
      v("base", base);
      v("whole", whole);
      v("position", position);
    }
  };
  std::uint32_t target = 0;         // tells the targets of one source apart
  std::vector<Snapshot> snapshots;  // the oldest first
  std::optional<Begun> begun;
  template <class V>
  void fields(V& v) {
    v("target", target);
    v("snapshots", snapshots);
    v("begun", begun);
  }
};

/// What has become of a stream.
struct Report {
  static constexpr std::size_t kNamedMax = 1000;
  static constexpr std::size_t kLineSizeMax = 4096;
  std::string snapshot;
  bool is_check = false;
  bool was_there = false;
  std::string saved_in;  // the snapshot that has the folder as it was before, if one was taken
  std::uint64_t file_count = 0;
  std::uint64_t problem_count = 0;
  std::vector<std::string> problems;   // the first ones: a path and what is wrong with it
  std::vector<std::string> differing;  // of a check: all that it has found lies at or below these paths

  void add_problem(const std::string& path, const char* what) {
    if (++problem_count <= kNamedMax) problems.push_back((path.empty() ? "/" : path.substr(0, kLineSizeMax)) + what);
  }
  template <class V>
  void fields(V& v) {
    v("snapshot", snapshot);
    v("is_check", is_check);
    v("was_there", was_there);
    v("saved_in", saved_in);
    v("file_count", file_count);
    v("problem_count", problem_count);
    v("problems", problems);
    v("differing", differing);
  }
};

using Record = std::variant<Head, Enter, Leave, Remove, Entry, Data, Hole, Check, Unreadable, EntryEnd, End, Total,
                            Failure, Hello, Offer, Report>;

}  // namespace mendfs::mirror

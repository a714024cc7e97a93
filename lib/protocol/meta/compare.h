// What a mirror asks about two states of a folder (docs/decisions/0043-mirrors.md). The rules of meta.h apply. No
// rights are checked, and nothing is cached.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "block/types.h"
#include "protocol/meta/meta_reply.h"
#include "protocol/meta/xattr.h"

namespace mendfs::protocol {

/// All that the metadata has of an inode, in a snapshot or now.
struct SeenFile {
  Attributes attributes;   // in a snapshot, `change` is the snapshot's id
  InodeNumber origin = 0;  // its number outside of snapshots
  bool was_open = false;   // for writing, so its bytes may be newer than its attributes
  std::vector<Xattr> xattrs;
  std::string symlink_target;
  template <class V>
  void fields(V& v) {
    v("attributes", attributes);
    v("origin", origin);
    v("was_open", was_open);
    v("xattrs", xattrs);
    v("symlink_target", symlink_target);
  }
};

struct SeeRequest {
  static constexpr const char* kMethod = "fs.see";
  static constexpr bool kMayChange = false;
  struct Answer {
    ClusterId cluster;
    std::optional<SeenFile> file;  // nothing: there is no such name. Only a real ".snap" is one
    template <class V>
    void fields(V& v) {
      v("cluster", cluster);
      v("file", file);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber inode = 0;
  std::string name;  // in that directory; empty: the inode itself
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("name", name);
  }
};

/// What one name leads to in two directories.
struct SeenPair {
  std::string name;
  std::uint64_t cookie = 0;
  std::optional<SeenFile> before;
  std::optional<SeenFile> after;
  /// Both are one inode, and nothing has changed of it or below it. If this is false, they may still be alike.
  bool is_unchanged = false;
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("cookie", cookie);
    v("before", before);
    v("after", after);
    v("is_unchanged", is_unchanged);
  }
};

/// A page of the names of two directories, by cookie and then by name. A page may be empty before the end.
struct CompareRequest {
  static constexpr const char* kMethod = "fs.compare";
  static constexpr bool kMayChange = false;
  struct Answer {
    std::vector<SeenPair> pairs;
    std::uint64_t next = 0;  // the cookie to go on with
    bool end = false;
    template <class V>
    void fields(V& v) {
      v("pairs", pairs);
      v("next", next);
      v("end", end);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber before = 0;  // 0: an empty directory
  InodeNumber after = 0;
  std::uint64_t cookie = 0;  // the page has greater ones
  bool with_unchanged = false;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("before", before);
    v("after", after);
    v("cookie", cookie);
    v("with_unchanged", with_unchanged);
  }
};

}  // namespace mendfs::protocol

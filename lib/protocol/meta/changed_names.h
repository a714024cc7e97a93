// For a client that keeps all names of a large directory: what has become of them, so that it need not read them again.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "protocol/meta/meta.h"

namespace mendfs::protocol {

/// Names a log entry, with the epoch of the metaserver that knew it.
struct FeedPosition {
  std::uint64_t epoch = 0;  // 0: none
  std::uint64_t index = 0;
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("index", index);
  }
};

struct ChangedName {
  std::string name;
  std::uint32_t mode = 0;  // of what it leads to now; 0: there is no such name
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("mode", mode);
  }
};

/// Asks for the names that were made, removed or replaced in a directory after `since`, by any session.
struct ChangedNamesRequest {
  static constexpr const char* kMethod = "fs.changed_names";
  static constexpr bool kMayChange = false;
  struct Answer {
    bool is_known = false;  // if not: read the directory, and ask from `up_to` afterwards
    std::vector<ChangedName> names;
    FeedPosition up_to;
    bool has_more = false;  // after `up_to`
    template <class V>
    void fields(V& v) {
      v("is_known", is_known);
      v("names", names);
      v("up_to", up_to);
      v("has_more", has_more);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber inode = 0;
  FeedPosition since;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("since", since);
  }
};

}  // namespace mendfs::protocol

// Sessions as they are stored (docs/internals/disk-format.md, "State").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "answers/client_kind.h"
#include "base/error.h"
#include "base/release.h"
#include "block/types.h"
#include "env/loop.h"

namespace mendfs::metaserver {

struct SessionRecord {
  std::string client_name;
  std::uint64_t fence = 0;           // its number once it lapsed, 0 while it is open
  std::uint64_t answered_below = 0;  // replies below are forgotten, and their requests never applied again
  Release release = {};
  answers::ClientKind client_kind = answers::ClientKind::Unstated;
  template <class V>
  void fields(V& v) {
    v("client_name", client_name);
    v("fence", fence);
    v("answered_below", answered_below);
    v.since(17, "release", release);
    v.since(19, "client_kind", client_kind);
  }
};

/// What a lapsed session may have open and has no name any more. First come the files that it had heard of. The root
/// may follow, and behind it the files that it has only not ruled out.
struct LeftOpenRecord {
  WallTime since = 0;  // when it lapsed
  std::vector<InodeNumber> inodes;
  template <class V>
  void fields(V& v) {
    v("since", since);
    v("inodes", inodes);
  }
};

/// What was answered to a change. A session's replies take turns in kRepliesPerSession places, so a new one takes the
/// place of one that the client has long had, and nothing needs to be looked for and removed.
struct ReplyRecord {
  std::uint64_t sequence = 0;
  std::uint64_t index = 0;
  ErrorCode code = ErrorCode::Ok;
  std::string message;
  std::string body;
  template <class V>
  void fields(V& v) {
    v("sequence", sequence);
    v("index", index);
    v("code", code);
    v("message", message);
    v("body", body);
  }
};

}  // namespace mendfs::metaserver

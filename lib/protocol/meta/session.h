// A client's session with the metaserver: how it begins, is kept, hears of others' changes, and ends. As meta.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "answers/client_kind.h"
#include "block/holders.h"
#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/delegation.h"
#include "protocol/meta/meta.h"

namespace mendfs::protocol {

struct SlotInfo {
  std::string address;     // host:port as on the command line, normalised
  std::uint64_t term = 0;  // last confirmed
  Generation generation;   // the confirmed store
  bool reachable = false;
  template <class V>
  void fields(V& v) {
    v("address", address);
    v("term", term);
    v("generation", generation);
    v("reachable", reachable);
  }
};
/// All dataservers, and who holds what.
struct RingInfo {
  RingNumber number = 0;          // of the first ring
  std::vector<SlotInfo> slots;    // of all rings; without an address: the dataserver has left for good
  std::vector<HolderList> lists;  // above the number that the caller knows
  /// Of `slots`, which is left empty for a caller that names this digest.
  std::uint64_t digest = 0;
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("slots", slots);
    v("lists", lists);
    v.since(17, "digest", digest);
  }
};

/// A mount begins here. With addresses, the ring is created from them if there is none (waits up to 10 s for all to
/// answer), and compared with them if there is one. Idempotent: a retry names the same session.
struct OpenSessionRequest {
  static constexpr const char* kMethod = "fs.mount";
  static constexpr bool kMayChange = false;
  struct Answer {
    ClusterId cluster;
    RingInfo ring;
    template <class V>
    void fields(V& v) {
      v("cluster", cluster);
      v("ring", ring);
    }
  };
  using Reply = Answer;
  CallHeader call;  // a session id of the client's own making: 128 random bits
  SessionId
      follows;  // the client's session that lapsed, if any: changes asked for under it are repeated under this one
  std::uint32_t level = level_in_use();  // Unavailable: the filesystem has a higher one, so ask again at that
  std::vector<std::string> addresses;    // of the dataservers, empty: whatever the ring is
  std::uint32_t root_uid = 0;            // who owns the root directory, if this creates the filesystem
  std::uint32_t root_gid = 0;
  std::string client_name;  // The status shows it.
  Release release = own_release();
  answers::ClientKind client_kind = answers::ClientKind::Tool;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("follows", follows);
    v("level", level);
    v("addresses", addresses);
    v("root_uid", root_uid);
    v("root_gid", root_gid);
    v("client_name", client_name);
    v.since(17, "release", release);
    v.since(19, "client_kind", client_kind);
  }
};

/// Every 3 s. Refused when the session lapsed and was fenced: begin a new one. The reply lists inodes that lost their
/// last name; the next renewal says of each whether this session has it open.
struct RenewRequest {
  static constexpr const char* kMethod = "fs.renew";
  static constexpr bool kMayChange = false;
  struct Answer {
    RingInfo ring;
    std::vector<InodeNumber> unlinked;      // to be answered
    std::vector<InodeNumber> broken_locks;  // files on which all locks of this session are to be given up
    template <class V>
    void fields(V& v) {
      v("ring", ring);
      v("unlinked", unlinked);
      v("broken_locks", broken_locks);
    }
  };
  using Reply = Answer;
  CallHeader call;
  std::vector<InodeNumber> open;      // of those asked: open here
  std::vector<InodeNumber> not_open;  // of those asked: not open here, and never will be again
  std::uint64_t lists = 0;            // as FileRef::lists
  std::uint64_t digest = 0;           // of the last RingInfo
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("lists", lists);
    v("open", open);
    v("not_open", not_open);
    v.since(17, "digest", digest);
  }
};

/// What other sessions changed after log entry `since`: answered as soon as there is something, or after
/// timing::kChangesWaitMax. Asked again and again, it keeps a client's cache true (docs/internals/protocol.md,
/// "Changes").
///
/// It also says that the client has dropped what changed up to `since`. Others' calls wait for that.
struct ChangesRequest {
  static constexpr const char* kMethod = "fs.changes";
  static constexpr bool kMayChange = false;
  struct Answer {
    std::uint64_t up_to = 0;   // the log entry from which to ask next
    std::uint64_t newest = 0;  // that of the last change told here
    bool unknown = false;      // not all that changed since then is known any more: keep nothing
    std::vector<InodeNumber> inodes;
    std::vector<NameState> names;  // without the inode they lead to now
    std::vector<Recall> recalls;
    template <class V>
    void fields(V& v) {
      v("up_to", up_to);
      v("newest", newest);
      v("unknown", unknown);
      v("inodes", inodes);
      v("names", names);
      v("recalls", recalls);
    }
  };
  using Reply = Answer;
  CallHeader call;
  std::uint64_t epoch = 0;  // that `since` was heard in
  std::uint64_t since = 0;
  std::uint64_t view = 0;               // MetaReply::view, as it was last heard
  std::vector<InodeNumber> kept;        // changed directories of which it still has other names
  std::vector<InodeNumber> unfinished;  // of these its kernel may still have what has changed
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("epoch", epoch);
    v("since", since);
    v("view", view);
    v("kept", kept);
    v("unfinished", unfinished);
  }
};

/// A clean end: nothing is queued, nothing open.
struct CloseSessionRequest {
  static constexpr const char* kMethod = "fs.unmount";
  static constexpr bool kMayChange = false;
  using Reply = Nothing;
  CallHeader call;
  template <class V>
  void fields(V& v) {
    v("call", call);
  }
};

}  // namespace mendfs::protocol

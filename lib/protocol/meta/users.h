// The people who use the gateways, as the metaservers keep them and tell the gateways (docs/using/users.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/loop.h"
#include "protocol/meta/shares.h"

namespace mendfs::protocol {

/// A gateway uses a table for this long after it has asked for it. So a change is answered only after this time.
constexpr Duration kUserTableLease = std::chrono::seconds(1);
/// An idle gateway asks too, so that its table is recent if the metaserver goes away.
constexpr Duration kUserTableAskEvery = std::chrono::seconds(5);
/// Stands in for root as the owner of a home, as in NFS.
constexpr std::uint32_t kNobody = 65534;

/// Whether the text has only ASCII letters, digits and `signs`.
bool is_made_of(std::string_view text, std::string_view signs);
/// Whether a folder of this name in a home is a bucket.
bool names_a_bucket(std::string_view name);

struct UserRecord {
  std::string name;
  std::string access_key;
  std::string secret_key;             // as it is: S3's signatures cannot be checked with a hash of it
  std::uint32_t uid = 0;              // never 0
  std::vector<std::uint32_t> groups;  // new files get the first
  std::string home;                   // "/", or "/a/b"
  bool is_admin = false;
  bool is_read_only = false;
  std::vector<std::string> buckets = {};  // the only folders of the home that the user sees; empty: all
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("access_key", access_key);
    v("secret_key", secret_key);
    v("uid", uid);
    v("groups", groups);
    v("home", home);
    v("is_admin", is_admin);
    v.since(18, "is_read_only", is_read_only);
    v.since(18, "buckets", buckets);
  }
};

/// The packed answer of kMethod, whose parameter is the edition that the caller has. Two URLs of the gateway
/// follow: that of its main port, and that of S3 or "".
struct UserTable {
  static constexpr const char* kMethod = "user.table";
  /// The edition begins with this until the first user is added, and is just this until the first share is.
  static constexpr std::string_view kFirstEdition = "0-0";
  std::string edition;                           // another one after each change; never empty
  std::optional<std::vector<UserRecord>> users;  // nothing: the caller has this edition
  std::vector<ShareRecord> shares;               // they come with the users
  ShareClock clock;
  template <class V>
  void fields(V& v) {
    v("edition", edition);
    v("users", users);
    v.since(18, "shares", shares);
    v.since(18, "clock", clock);
  }
};

}  // namespace mendfs::protocol

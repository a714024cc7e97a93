// The people who use the gateways, as the metaservers keep them and tell the gateways (docs/using/users.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "env/loop.h"

namespace mendfs::protocol {

/// A gateway uses a table for this long after it has asked for it. So a change is answered only after this time.
constexpr Duration kUserTableLease = std::chrono::seconds(1);
/// Stands in for root as the owner of a home, as in NFS.
constexpr std::uint32_t kNobody = 65534;

struct UserRecord {
  std::string name;
  std::string access_key;
  std::string secret_key;             // as it is: S3's signatures cannot be checked with a hash of it
  std::uint32_t uid = 0;              // never 0
  std::vector<std::uint32_t> groups;  // new files get the first
  std::string home;                   // "/", or "/a/b"
  bool is_admin = false;
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("access_key", access_key);
    v("secret_key", secret_key);
    v("uid", uid);
    v("groups", groups);
    v("home", home);
    v("is_admin", is_admin);
  }
};

/// The packed answer of kMethod, whose parameter is the edition that the caller has.
struct UserTable {
  static constexpr const char* kMethod = "user.table";
  std::string edition;                           // another one after each change; never empty
  std::optional<std::vector<UserRecord>> users;  // nothing: the caller has this edition
  template <class V>
  void fields(V& v) {
    v("edition", edition);
    v("users", users);
  }
};

}  // namespace mendfs::protocol

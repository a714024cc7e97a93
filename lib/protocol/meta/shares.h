// What the gateways let people read without an account: links, and public parts of buckets (docs/using/sharing.md).
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "env/loop.h"

namespace mendfs::protocol {

/// A link is kLinkPrefix, its token, and a path. The token begins with the ID of its share, and the rest is secret.
constexpr std::string_view kLinkPrefix = "/share/";
constexpr std::size_t kShareIdSize = 8;
constexpr std::size_t kLinkTokenSize = 40;
std::string hash_of_token(std::string_view token);

/// What the leader knows of the time.
struct ShareClock {
  WallTime wall = 0;
  std::int64_t ran = 0;           // the running time that was logged last
  std::uint64_t first_epoch = 0;  // what is older has come back with a restore
  template <class V>
  void fields(V& v) {
    v("wall", wall);
    v("ran", ran);
    v("first_epoch", first_epoch);
  }
};

/// Paused: it has come back with a restore, so it may have been revoked.
enum class ShareState { Active, Expired, Paused };

struct ShareRecord {
  std::string id;
  std::string token_hash;  // empty: it is public
  std::string path;        // "/", or "/a/b"
  bool is_folder = false;
  /// The share holds while this many names of the path lead to this inode. That is the bucket of what is public, and
  /// otherwise the shared folder, or the one around the shared file.
  std::uint32_t anchor_depth = 0;
  std::uint64_t anchor = 0;
  std::uint32_t uid = 0;  // with whose rights it is read; never 0
  std::vector<std::uint32_t> groups;
  std::uint64_t epoch = 0;  // in which it was made or resumed
  WallTime ends = 0;        // 0: never
  std::int64_t ends_ran = 0;
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("token_hash", token_hash);
    v("path", path);
    v("is_folder", is_folder);
    v("anchor_depth", anchor_depth);
    v("anchor", anchor);
    v("uid", uid);
    v("groups", groups);
    v("epoch", epoch);
    v("ends", ends);
    v("ends_ran", ends_ran);
  }

  bool is_public() const { return token_hash.empty(); }
  /// The first `anchor_depth` names of the path.
  std::vector<std::string> anchor_names() const;
  /// The name of the bucket. A link has none.
  std::string bucket() const;
  /// A share has expired as soon as one of the two clocks says so.
  ShareState state(const ShareClock& clock) const;
};

/// Splits a path at its slashes. No name is empty.
std::vector<std::string> split_path(std::string_view path);

}  // namespace mendfs::protocol

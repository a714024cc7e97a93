// The answers to the methods "user.*" and "share.*". user.list and share.list answer a list of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace mendfs::answers {

struct User {
  std::string name;
  std::string access_key;
  std::uint32_t uid = 0;
  std::vector<std::uint32_t> groups;
  std::string home;
  bool admin = false;
  bool read_only = false;
  std::vector<std::string> buckets;  // empty: all

  template <class V>
  void fields(V& v) {
    v("name", name);
    v("access_key", access_key);
    v("uid", uid);
    v("groups", groups);
    v("home", home);
    v("admin", admin);
    v("read_only", read_only);
    v("buckets", buckets);
  }
};

struct Share {
  std::string id;
  std::string path;
  bool is_folder = false;
  bool is_public = false;
  std::string state;  // "active", "missing", "expired" or "paused"
  std::uint32_t uid = 0;
  std::optional<double> until;         // seconds since 1970
  std::string gateway;                 // the URL of one that serves it; empty: none runs
  std::optional<std::string> s3_path;  // of what is public: "/BUCKET/KEY"

  template <class V>
  void fields(V& v) {
    v("id", id);
    v("path", path);
    v("folder", is_folder);
    v("public", is_public);
    v("state", state);
    v("uid", uid);
    v("until", until);
    v("gateway", gateway);
    v("s3_path", s3_path);
  }
};

}  // namespace mendfs::answers

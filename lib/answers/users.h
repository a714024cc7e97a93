// The answer to user.add, user.rotate and user.remove. user.list answers a list of them.
#pragma once

#include <cstdint>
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

  template <class V>
  void fields(V& v) {
    v("name", name);
    v("access_key", access_key);
    v("uid", uid);
    v("groups", groups);
    v("home", home);
    v("admin", admin);
  }
};

}  // namespace mendfs::answers

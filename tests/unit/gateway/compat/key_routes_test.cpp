#include <catch2/catch.hpp>
#include <set>

#include "gateway/compat/store_routes.h"

namespace mendfs::gateway {

TEST_CASE("Each key has a file of its own", "[gateway]") {
  CHECK(file_name_of_key("user:1") == "user%3A1");
  CHECK(file_name_of_key(".profile") == ".profile");
  CHECK(file_name_of_key(".upload-settings-backup1") == "%2Eupload-settings-backup1");
  const std::string draft = ".upload-0123456789abcdef";
  const std::string long_key(256, 'x');
  const std::vector<std::string> keys = {"a/b",
                                         "a//b",
                                         "/a/b",
                                         "a/b/",
                                         "a%2Fb",
                                         ".",
                                         "..",
                                         "%2E",
                                         "%2E.",
                                         "./",
                                         draft,
                                         "%2E" + draft.substr(1),
                                         "+",
                                         std::string(255, 'x'),
                                         long_key,
                                         long_key + "x",
                                         file_name_of_key(long_key),
                                         std::string(100, '\xe9'),
                                         std::string("a\0b", 3),
                                         "a"};
  std::set<std::string> names;
  for (const std::string& key : keys) {
    const std::string name = file_name_of_key(key);
    CHECK(check_name(name).ok());
    CHECK_FALSE(is_draft_name(name));
    names.insert(name);
  }
  CHECK(names.size() == keys.size());
}

}  // namespace mendfs::gateway

#include "tests/sim/models/name_model.h"

#include <catch2/catch.hpp>

namespace mendfs::sim::name_model_test {
namespace {

constexpr InodeNumber kRoot = 1;

NameChange make(const std::string& name) { return {NameChange::Kind::MakeFile, kRoot, name, 0, "", 0}; }
NameChange rename(const std::string& name, const std::string& new_name) {
  return {NameChange::Kind::Rename, kRoot, name, kRoot, new_name, 0};
}
NameModel tree(const std::map<std::string, InodeNumber>& names) {
  NameModel model(kRoot);
  for (const auto& [name, inode] : names) model.add(kRoot, name, inode, false);
  return model;
}

}  // namespace

TEST_CASE("no change of names that was answered may be undone", "[oracle]") {
  NameModel names(kRoot);
  REQUIRE(names.apply(make("a"), 2) == ErrorCode::Ok);
  REQUIRE(names.apply(make("b"), 3) == ErrorCode::Ok);
  REQUIRE(names.apply(rename("a", "c"), 0) == ErrorCode::Ok);
  CHECK(names.may_have_become(tree({{"c", 2}, {"b", 3}}), std::nullopt));
  CHECK_FALSE(names.may_have_become(tree({{"a", 2}, {"b", 3}}), std::nullopt));
  CHECK_FALSE(names.may_have_become(tree({{"c", 2}}), std::nullopt));
}

TEST_CASE("a change that was under way has happened or not", "[oracle]") {
  const NameModel names = tree({{"a", 2}});
  CHECK(names.may_have_become(tree({{"a", 2}}), make("b")));
  CHECK(names.may_have_become(tree({{"a", 2}, {"b", 7}}), make("b")));
  CHECK(names.may_have_become(tree({{"b", 2}}), rename("a", "b")));
  CHECK_FALSE(names.may_have_become(tree({{"b", 7}}), make("b")));
  CHECK_FALSE(names.may_have_become(tree({{"a", 2}, {"c", 7}}), make("b")));
}

}  // namespace mendfs::sim::name_model_test

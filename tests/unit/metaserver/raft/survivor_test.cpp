#include "metaserver/raft/survivor.h"

#include <catch2/catch.hpp>

#include "tests/unit/metaserver/raft/one_member.h"

namespace mendfs::raft {
namespace {

Introduction as_before(std::size_t number, EntryId last) {
  const std::vector<Member> all = members({kSelf, kOther, kThird}).members;
  return {.id = all[number].id, .address = all[number].address, .group = kGroup, .last = last, .members = all};
}

Introduction emptied(std::size_t number) { return {.id = {9, number}, .address = as_before(number, {}).address}; }

Introduction renamed(std::size_t number, EntryId last) {
  Introduction answer = as_before(number, last);
  answer.former = std::exchange(answer.id, {9, number});
  answer.address = "new-" + answer.address;
  return answer;
}

std::string survivor(const std::vector<Introduction>& answers) {
  const Introduction* found = find_survivor(answers);
  return found == nullptr ? "" : found->address;
}

}  // namespace

TEST_CASE("a survivor is named only when a majority is known to be gone", "[raft]") {
  CHECK(survivor({as_before(0, {1, 5})}).empty());
  CHECK(survivor({as_before(0, {1, 5}), emptied(1)}).empty());
  CHECK(survivor({emptied(0), emptied(1), emptied(2)}).empty());
  CHECK(survivor({emptied(0), as_before(1, {1, 5}), emptied(2)}) == "m2:1111");
  CHECK(survivor({renamed(0, {1, 9}), renamed(1, {2, 6}), renamed(2, {2, 5})}) == "new-m2:1111");
  Introduction follows = as_before(1, {1, 5});
  follows.hears_leader = true;
  CHECK(survivor({emptied(0), follows, emptied(2)}).empty());
}

}  // namespace mendfs::raft

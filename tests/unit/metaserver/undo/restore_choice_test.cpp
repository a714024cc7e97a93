#include "metaserver/undo/restore_choice.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver::restore_choice_test {
namespace {

using Ids = std::vector<std::uint64_t>;

/// Files of one folder that is still there. They are numbered from 1, and times are in seconds.
struct Deleted {
  void add(const std::string& name, protocol::Actor by, std::int64_t time, std::int64_t modified = 0) {
    TrashRecord entry;
    entry.id = entry.inode = choice.count() + 1;
    entry.name = name;
    entry.by = by;
    entry.time = time * 1'000'000'000;
    protocol::Attributes inode;
    inode.mtime = modified * 1'000'000'000;
    choice.add(entry, 0, inode);
  }
  Ids chosen() {
    Ids ids;
    while (!choice.is_done())
      for (const RestoreChoice::Candidate& one : choice.next(false)) ids.push_back(one.id);
    return ids;
  }
  RestoreChoice choice{3};
};

TEST_CASE_METHOD(Deleted, "of too many entries a restore takes the newest, and counts all", "[undo]") {
  for (const char* name : {"a", "b", "c", "d", "e"}) add(name, {1, 1}, 100);
  CHECK(chosen() == Ids{5, 4, 3});
  CHECK(choice.count() == 5);
}

TEST_CASE_METHOD(Deleted, "a loop is one deletion, however long it runs", "[undo]") {
  add("yarn.lock", {1, 1}, 100);
  add("b", {1, 2}, 109);
  add("c", {1, 3}, 118, 5000);
  CHECK(chosen() == Ids{3, 2, 1});
}

TEST_CASE_METHOD(Deleted, "what is no part of the last deletion stays", "[undo]") {
  SECTION("before a pause") { add("a", {1, 1}, 89); }
  SECTION("before a write") { add("a", {1, 1}, 97); }
  SECTION("of another user") { add("a", {2, 1}, 99); }
  SECTION("a journal") { add("db-journal", {1, 1}, 99, 98); }
  add("db", {1, 2}, 100, 98);
  CHECK(chosen() == Ids{2});
}

TEST_CASE_METHOD(Deleted, "a journal that was deleted with its database comes back with it", "[undo]") {
  add("db-wal", {1, 1}, 100, 99);
  add("db", {1, 1}, 100, 99);
  add("other", {1, 2}, 101);
  CHECK(chosen() == Ids{3, 2, 1});
}

}  // namespace
}  // namespace mendfs::metaserver::restore_choice_test

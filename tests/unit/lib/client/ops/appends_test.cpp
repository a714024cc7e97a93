// Who may append, as one mount sees it. How several share a file: tests/sim/appends_test.cpp.
#include "client/ops/appends.h"

#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

}  // namespace

TEST_CASE("appends go to the end of the file as this mount knows it", "[appends]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.append(file.handle, 0, pattern(700, 1));
  mount.append(file.handle, 0, pattern(700, 2));
  mount.flush(file.handle);
  auto expected = pattern(700, 1);
  const auto second = pattern(700, 2);
  expected.insert(expected.end(), second.begin(), second.end());
  CHECK((mount.cluster.stored(file.attributes.inode) == expected));
}

TEST_CASE("others see all of an append, or nothing while a part of it waits for a server", "[appends]") {
  Mounted mount;
  const Opened file = mount.create("a");
  const protocol::Attributes& known = mount.cluster.names.inodes.at(file.attributes.inode);
  mount.append(file.handle, 0, pattern(700, 1));
  mount.flush(file.handle);
  FakeStore& away = mount.cluster.stores[1];
  away.write_refusal = Error{ErrorCode::Unavailable, "away"};
  mount.append(file.handle, 0, pattern(2000, 2));
  mount.cluster.world.run_for(3 * timing::kSizeReportEvery);
  CHECK(known.size == 700);
  away.write_refusal.reset();
  mount.cluster.world.run_for(3 * timing::kSizeReportEvery);
  CHECK(known.size == 2700);
}

TEST_CASE("a mount that appends alone asks once", "[appends]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  const Opened file = mount.create("a");
  const std::uint32_t before = names.calls;
  for (int i = 0; i < 10; ++i) mount.append(file.handle, 0, pattern(100, 1));
  CHECK(names.calls == before + 1);
  CHECK(names.appending == std::set{file.attributes.inode});
  mount.flush(file.handle);
  CHECK(names.inodes[file.attributes.inode].size == 1000);
}

TEST_CASE("the right to append is given back when it is not used", "[appends]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.append(file.handle, 0, pattern(100, 1));
  mount.cluster.world.run_for(4s);
  CHECK(mount.cluster.names.appending.size() == 1);
  mount.cluster.world.run_for(3s);
  CHECK(mount.cluster.names.appending.empty());
  mount.append(file.handle, 0, pattern(100, 1));
  CHECK(mount.cluster.names.appending.size() == 1);
}

TEST_CASE("others may append once all copies have what was appended, and its size is known", "[appends]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  names.tells_changes = true;
  const Opened file = mount.create("a");
  const InodeNumber inode = file.attributes.inode;
  mount.append(file.handle, 0, pattern(100, 1));
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::Unavailable, "not now"};
  mount.append(file.handle, 0, pattern(100, 1));
  names.recalls = {{inode, protocol::Right::Append}};
  mount.cluster.world.run_for(2s);
  CHECK(names.appending == std::set{inode});
  for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  mount.cluster.world.run_for(2s);
  CHECK(names.appending.empty());
  CHECK(names.inodes[inode].size == 200);
}

TEST_CASE("others do not append between two parts of a write", "[appends]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  names.tells_changes = true;
  const Opened file = mount.create("a");
  const InodeNumber inode = file.attributes.inode;
  mount.append(file.handle, 0, pattern(100, 1), {.append = true, .may_go_on = true});
  names.recalls = {{inode, protocol::Right::Append}};
  mount.cluster.world.run_for(400ms);
  CHECK(names.appending == std::set{inode});
  mount.append(file.handle, 0, pattern(100, 1));
  mount.cluster.world.run_for(100ms);
  CHECK(names.appending.empty());
  CHECK(names.inodes[inode].size == 200);

  mount.append(file.handle, 0, pattern(100, 1), {.append = true, .may_go_on = true});
  names.recalls = {{inode, protocol::Right::Append}};
  mount.cluster.world.run_for(1s);
  CHECK(names.appending.empty());
}

TEST_CASE("a right that the metaserver knows and the mount does not is given back", "[appends]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  names.tells_changes = true;
  const Opened used = mount.create("a");
  mount.append(used.handle, 0, pattern(100, 1));
  const Opened other = mount.create("b");
  names.appending.insert(other.attributes.inode);
  names.recalls = {{other.attributes.inode, protocol::Right::Append}};
  mount.cluster.world.run_for(200ms);
  CHECK(names.appending == std::set{used.attributes.inode});
}

}  // namespace mendfs::client

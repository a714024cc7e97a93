#include "metaserver/rescue/rescue_plan.h"

#include <catch2/catch.hpp>

#include "metaserver/group/log_tail.h"
#include "protocol/control/rescue_log.h"

namespace mendfs::metaserver {
namespace {

TEST_CASE("rescue copies go to different hosts, stay where they are, and avoid what fails too", "[rescue]") {
  using enum RescueCandidate::Has;
  using Chosen = std::set<Slot>;
  const Location a{.host = "a"};
  const Location b{.host = "b"};
  const Location memory{.host = "c", .is_volatile = true};
  std::vector<RescueCandidate> all{{0, &a, Nothing, 10, 900}, {1, &a, Nothing, 11, 800},
                                   {2, &a, Nothing, 11, 700}, {3, &a, Nothing, 12, 600},
                                   {4, &b, Nothing, 13, 1},   {5, &memory, Nothing, 14, 999}};
  CHECK(choose_rescue_disks(all, 10) == Chosen{1, 3, 4});
  all[0].has = all[1].has = all[2].has = Copy;
  CHECK(choose_rescue_disks(all, 10) == Chosen{1, 2, 4});
  all[1].disk_id = all[2].disk_id = 10;
  CHECK(choose_rescue_disks({all[0], all[1], all[2], all[3]}, 10) == Chosen{0, 1, 3});
  CHECK(choose_rescue_disks({all[5]}, 10) == Chosen{5});
  CHECK(choose_rescue_disks({}, 10).empty());
}

TEST_CASE("a rescue copy is renewed by the size of its log, and ranked without its time", "[rescue]") {
  CHECK_FALSE(is_due_for_renewal({.export_size = 1000, .log_size = 1u << 20}, 1ULL << 40));
  CHECK(is_due_for_renewal({.export_size = 1000, .log_size = 1u << 20}, 64u << 20));
  CHECK_FALSE(is_due_for_renewal({.export_size = 300u << 20, .log_size = 100u << 20}, 1ULL << 40));
  CHECK(is_due_for_renewal({.export_size = 300u << 20, .log_size = 200u << 20}, 1ULL << 40));
  CHECK(is_better_copy({.end = {.epoch = 3, .index = 5, .time = 1}}, {.end = {.epoch = 2, .index = 9, .time = 2}}));
  CHECK(is_better_copy({.log_size = 1}, {.log_size = 2}));
}

TEST_CASE("the log of a rescue copy counts up to a frame that is cut off, damaged or out of place", "[rescue]") {
  const std::string first = protocol::rescue_frame({.copy = 7, .end = {.index = 10}});
  const std::string second = protocol::rescue_frame({.copy = 7, .end = {.index = 12}, .entries = {"a", "b"}});
  const auto count = [](const std::string& file) { return protocol::RescueLogReader(7).feed(file).size(); };
  CHECK(count(first + second) == 2);
  CHECK(count(first + second + second) == 2);
  CHECK(count(second) == 0);
  CHECK(protocol::last_rescue_batch(first + second, 7)->end.index == 12);
  CHECK_FALSE(protocol::last_rescue_batch(first + second, 8));
  for (std::size_t at = 0; at < second.size(); ++at) {
    std::string damaged = second;
    damaged[at] ^= 1;
    CHECK(count(first + damaged) == 1);
    CHECK(count(first + second.substr(0, at)) == 1);
    CHECK_FALSE(protocol::last_rescue_batch(first + damaged, 7));
  }
}

TEST_CASE("the tail of the log is bounded, and has no gap", "[rescue]") {
  LogTail tail;
  for (LogIndex index = 1; index <= 5; ++index)
    tail.add(index, {.bytes = std::string(LogTail::kSizeMax / 4, 'x')}, index < 5);
  CHECK(tail.base() == 2);
  CHECK(tail.last_change() == 4);
  tail.add(9, {.bytes = "after a snapshot"}, true);
  CHECK(tail.base() == 8);
  CHECK(tail.at(9).bytes == "after a snapshot");
}

}  // namespace
}  // namespace mendfs::metaserver

#include "mend/cluster/event_text.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::mend;

namespace {

rpc::Struct event_of(const std::string& found_by, bool mended) {
  return {{"number", 7},       {"found_ns", "1785000000123000000"},
          {"seconds", 0.0021}, {"found_by", found_by},
          {"session", "ab"},   {"inode", "1099511627777"},
          {"first", 3},        {"blocks", 1},
          {"what", "damaged"}, {"mended", mended},
          {"source", 2},       {"server", 1}};
}

}  // namespace

TEST_CASE("An event says what was found where, by whom, and what came of it", "[mend]") {
  rpc::Struct event = event_of("read", true);
  CHECK(describe_event(event).ends_with(
      ".123 inode 1099511627777: block 3 was damaged on dataserver 1, found by a read, mended from dataserver 2 in 2.1 "
      "ms\n"));
  add_names(event, {.paths = {{"1099511627777", "/a\nb"}}, .clients = {{"ab", "host:7:/mnt"}}});
  CHECK(describe_event(event).find(" /a?b: block 3 was damaged on dataserver 1, found by a read of host:7:/mnt, ") !=
        std::string::npos);
  event = event_of("scrub", false);
  event["blocks"] = 12;
  CHECK(describe_event(event).ends_with(
      ": 12 blocks from 3 on were damaged on dataserver 1, found by the scrub, not mended: no other copy could be "
      "had\n"));
}

TEST_CASE("Events of several dataservers are sorted by their times", "[mend]") {
  std::vector<rpc::Struct> events = events_of(rpc::Array{event_of("read", true)}, 4);
  rpc::Struct earlier = event_of("write", true);
  earlier["found_ns"] = "1785000000000000000";
  events.push_back(earlier);
  sort_events(events);
  CHECK(events[0].at("found_by") == rpc::Value("write"));
  CHECK(events[1].at("server") == rpc::Value(4));
}

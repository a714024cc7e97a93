#include "mend/cluster/event_text.h"

#include <catch2/catch.hpp>

#include "rpc/answer.h"

using namespace mendfs;
using namespace mendfs::mend;

namespace {

NamedDamage event_of(const std::string& found_by, bool mended) {
  const rpc::Struct told{{"number", 7},       {"found_ns", "1785000000123000000"},
                         {"seconds", 0.0021}, {"found_by", found_by},
                         {"session", "ab"},   {"inode", "1099511627777"},
                         {"first", 3},        {"blocks", 1},
                         {"what", "damaged"}, {"mended", mended},
                         {"source", 2},       {"server", 1}};
  return *rpc::from_value<NamedDamage>(told);
}

std::string line_of_event(const NamedDamage& event) {
  EventLines lines(false);
  lines.add(event);
  return lines.text();
}

}  // namespace

TEST_CASE("An event says what was found where, by whom, and what came of it", "[mend]") {
  NamedDamage event = event_of("read", true);
  CHECK(
      line_of_event(event).ends_with(".123 a file that was deleted or not found (inode 1099511627777): block 3 was "
                                     "damaged on dataserver 1, found by a read, repaired from dataserver 2 in 2.1 "
                                     "ms\n"));
  event.owner.path = "/a\nb";
  event.client = "host:7:/mnt";
  CHECK(line_of_event(event).find(" /a?b: block 3 was damaged on dataserver 1, found by a read of host:7:/mnt, ") !=
        std::string::npos);
  event = event_of("scrub", false);
  event.place.blocks = 12;
  CHECK(
      line_of_event(event).ends_with(": 12 blocks from 3 on were damaged on dataserver 1, found by the scrub, not "
                                     "repaired: no other copy was available\n"));
}

TEST_CASE("Events of several dataservers are sorted by their times", "[mend]") {
  NamedDamage earlier = event_of("write", true);
  earlier.found_ns -= 1;
  earlier.server = 4;
  EventLines lines(false);
  lines.add(event_of("read", true));
  lines.add(earlier);
  CHECK(lines.text() == line_of_event(earlier) + line_of_event(event_of("read", true)));
}

TEST_CASE("An early purge of the trash says how much was purged, and why", "[mend]") {
  answers::TrashEvent event;
  event.what = "expired early";
  event.files = 2;
  event.bytes = 2048;
  event.server = 1;
  EventLines lines(false);
  lines.add(event);
  CHECK(lines.text().ends_with(" 2 files were purged from the trash early (2.0 KiB): dataserver 1 needed the space\n"));
}

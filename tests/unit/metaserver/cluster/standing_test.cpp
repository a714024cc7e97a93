#include "metaserver/cluster/standing.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {
namespace {

using protocol::LeadReply;

LeadReply obeying() { return {.is_obeyed = true}; }
LeadReply led_by_another(bool is_calling = false) {
  return {.is_obeyed = false, .leader = {4, {1, 1}, "m1:1111", "there"}, .is_calling = is_calling};
}

}  // namespace

TEST_CASE("half of the ring and all that answer make a leader", "[membership]") {
  CHECK(Poll{}.standing() == Standing::Leads);  // there is no ring yet
  CHECK(Poll{{obeying(), obeying(), obeying(), obeying()}}.standing() == Standing::Leads);
  CHECK(Poll{{obeying(), obeying(), {}, {}}}.standing() == Standing::Leads);
  CHECK(Poll{{obeying(), {}, {}}}.standing() == Standing::TooFew);
  CHECK(Poll{{{}, {}}}.standing() == Standing::TooFew);
}

TEST_CASE("one dataserver that obeys another start is enough against it", "[membership]") {
  const Poll old{{obeying(), obeying(), led_by_another()}};
  CHECK(old.standing() == Standing::OldBackup);
  CHECK(old.other_leader()->address == "m1:1111");
  CHECK(old.disobeying_count() == 1);
  CHECK(Poll{{obeying(), led_by_another(), led_by_another(true)}}.standing() == Standing::Rival);
}

}  // namespace mendfs::metaserver

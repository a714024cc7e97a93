#include "metaserver/health/upgrade_state.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver::upgrade_state_test {

using Catch::Contains;

struct Three {
  Release old{19, 19, "2.0.0"};
  Release next{19, 20, "2.1.0"};
  UpgradeState state{19, {{"metaserver", "m:1", old}, {"dataserver", "d:2", old}, {"mount", "h:3:/mnt", old}}};
  Participant& metaserver = state.participants[0];
  Participant& dataserver = state.participants[1];
  Participant& mount = state.participants[2];
};

TEST_CASE_METHOD(Three, "another version of the same level needs no finish", "[upgrade]") {
  CHECK_FALSE(state.is_under_way());
  dataserver.release.version = "2.0.1";
  CHECK(state.is_under_way());
  CHECK(state.next_level() == 19);
}

TEST_CASE_METHOD(Three, "force overrules old clients, but no server", "[upgrade]") {
  metaserver.release = next;
  CHECK(state.next_level() == 20);
  CHECK_THAT(state.check_finish(false).error().message, Contains("d:2 runs 2.0.0") && Contains("h:3:/mnt runs 2.0.0"));
  CHECK_THAT(state.check_finish(true).error().message, Contains("d:2") && !Contains("h:3"));
  dataserver.release = next;
  CHECK_THAT(state.check_finish(false).error().message, Contains("h:3:/mnt") && Contains("--force"));
  CHECK(state.check_finish(true).ok());
  mount.release = next;
  CHECK(state.check_finish(false).ok());
  dataserver.answers = false;
  CHECK_THAT(state.check_finish(true).error().message, Contains("d:2 does not answer"));
}

TEST_CASE_METHOD(Three, "the next host waits for a server that is away, starting, or two levels ahead", "[upgrade]") {
  CHECK(state.why_to_wait().empty());
  dataserver.is_ready = false;
  CHECK_THAT(state.why_to_wait(), Contains("d:2 is still catching up"));
  dataserver.answers = false;
  CHECK_THAT(state.why_to_wait(), Contains("d:2 does not answer"));
  metaserver.release = {20, 21, "2.2.0"};
  CHECK_THAT(state.why_to_wait(), Contains("upgrade to a release with format version 20 first"));
}

}  // namespace mendfs::metaserver::upgrade_state_test

#include "metaserver/health/conversion_state.h"

#include <catch2/catch.hpp>
#include <string>

#include "protocol/common/timing.h"

namespace mendfs::metaserver::conversion_state_test {

using Catch::Contains;

/// All servers run this release, and nothing else keeps the conversion waiting.
struct Ready {
  void add_writer() { state.writers.push_back({.kind = "mount", .name = "laptop:7:/home/ann/private"}); }
  void lose_dataserver() {
    dataserver.answers = false;
    dataserver.release = {};
    dataserver.trouble = "nobody listens";
  }

  ConversionState state{.servers = {{"metaserver", "m:1", own_release()}, {"dataserver", "d:2", own_release()}}};
  Participant& metaserver = state.servers[0];
  Participant& dataserver = state.servers[1];
  ConversionWaiver waiver;
};

TEST_CASE_METHOD(Ready, "the conversion waits for nothing if all servers run this release", "[conversion]") {
  CHECK(state.waits_for(waiver).empty());
}

TEST_CASE_METHOD(Ready, "a server of an earlier release cannot be given up", "[conversion]") {
  dataserver.release = {};
  metaserver.release = {17, 18, "1.1.0"};
  waiver.servers = {"m:1", "d:2"};
  waiver.loses_unsent_writes = true;
  const std::string text = state.waits_for(waiver);
  CHECK_THAT(text, Contains("the metaserver at m:1 still runs an earlier version"));
  CHECK_THAT(text, Contains("the dataserver at d:2 still runs an earlier version"));
  CHECK_THAT(text, !Contains("--without-missing"));
}

TEST_CASE_METHOD(Ready, "a missing server is given up only by its own address", "[conversion]") {
  lose_dataserver();
  waiver.servers = {"m:1"};
  waiver.loses_unsent_writes = true;
  const std::string text = state.waits_for(waiver);
  CHECK_THAT(text, Contains("the dataserver at d:2 does not answer (nobody listens)"));
  CHECK_THAT(text, Contains("--without-missing"));
  waiver.servers = {"d:2"};
  CHECK(state.waits_for(waiver).empty());
}

TEST_CASE_METHOD(Ready, "an old writer is named without its mount point, and only force gives it up", "[conversion]") {
  add_writer();
  waiver.servers = {"laptop:7:/home/ann/private"};
  const std::string text = state.waits_for(waiver);
  CHECK_THAT(text, Contains("a mount of the earlier version on laptop may have unsent writes"));
  CHECK_THAT(text, Contains("--force"));
  CHECK_THAT(text, !Contains("/home"));
  waiver.loses_unsent_writes = true;
  CHECK(state.waits_for(waiver).empty());
}

TEST_CASE_METHOD(Ready, "no waiver ends the wait for a restore that is not accepted", "[conversion]") {
  state.is_restore_unaccepted = true;
  waiver.servers = {"m:1", "d:2"};
  waiver.loses_unsent_writes = true;
  CHECK_THAT(state.waits_for(waiver), Contains("mend checkpoint accept"));
}

TEST_CASE_METHOD(Ready, "all obstacles are named at once, and none counts after the commit point", "[conversion]") {
  metaserver.release = {};
  lose_dataserver();
  add_writer();
  state.is_restore_unaccepted = true;
  const std::string text = state.waits_for(waiver);
  CHECK(text.starts_with("the conversion to format version " + std::to_string(oldest_level()) + " waits: "));
  for (const char* obstacle : {"m:1 still runs", "d:2 does not answer", "unsent writes", "is not accepted"})
    CHECK_THAT(text, Contains(obstacle));
  state.is_any_dataserver_converted = true;
  CHECK(state.waits_for(waiver).empty());
}

TEST_CASE_METHOD(Ready, "silent old writers count as running while a metaserver is missing", "[conversion]") {
  const Time start{};
  const Duration lease = timing::kSessionLease;
  ClientSilence silence;
  metaserver.answers = false;
  metaserver.release = {};
  CHECK_FALSE(silence.is_proof(state.servers, start));
  CHECK_FALSE(silence.is_proof(state.servers, start + 3 * lease));

  // The clients get a whole lease to call the metaserver that is back.
  metaserver.answers = true;
  metaserver.release = own_release();
  CHECK_FALSE(silence.is_proof(state.servers, start + 3 * lease + lease / 2));
  CHECK(silence.is_proof(state.servers, start + 5 * lease));
}

TEST_CASE_METHOD(Ready, "a missing dataserver does not prolong the wait for silent old writers", "[conversion]") {
  const Time start{};
  ClientSilence silence;
  lose_dataserver();
  CHECK_FALSE(silence.is_proof(state.servers, start));
  CHECK(silence.is_proof(state.servers, start + timing::kSessionLease));
}

}  // namespace mendfs::metaserver::conversion_state_test

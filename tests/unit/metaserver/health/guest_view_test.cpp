#include "answers/guest_view.h"

#include <catch2/catch.hpp>

#include "rpc/answer.h"
#include "rpc/xml.h"

namespace mendfs::answers {
namespace {

template <class Answer>
std::string as_guests_see(Answer& answer) {
  hide_private_names(answer);
  return rpc::write_reply(rpc::to_value(answer));
}

TEST_CASE("guests see no private name in health checks, reasons and mounts", "[guests]") {
  ClusterStatus status;
  status.sessions = {{"1", "h1:7:/home/secret", 0}, {"2", "h1:8:gateway on 127.0.0.1:5000", 0}};
  status.jobs = std::vector<JobStatus>{{"snapshots", "the snapshot secret is busy", 5}, {"trash", "", 0}};
  Verdict& verdict = status.verdict.emplace();
  verdict.findings = {{"warn", "files", "The mirror in /a b secret is 3 hours old", "Run it."},
                      {"note", "files", "The job `snapshots` has waited for 5 s", "The snapshot secret is busy."},
                      {"note", "dataservers", "The disk of dataserver 1 (/disk/a) is slow", "Look at it."}};
  verdict.headline = verdict.findings[0].title;
  CHECK_THAT(as_guests_see(status), !Catch::Contains("secret"));
  CHECK(verdict.headline == verdict.findings[0].title);
  CHECK(verdict.findings[1].title == "The job `snapshots` has waited for 5 s");
  CHECK(verdict.findings[2].title == "The disk of dataserver 1 (/disk/a) is slow");
  CHECK(status.sessions[0].client.starts_with("h1:7:/"));
  CHECK(status.sessions[1].client == "h1:8:gateway on 127.0.0.1:5000");
  CHECK(status.jobs->at(1).waits_for.empty());

  UpgradeStatus upgrade;
  upgrade.why_not_finish = "the mount h1:7:/home/secret runs 1.0.0";
  CHECK_THAT(as_guests_see(upgrade), !Catch::Contains("secret"));
  MountEvents mounts;
  mounts.events = {{0, MountEvent::kVanished, "h1:7:/home/secret"}};
  CHECK_THAT(as_guests_see(mounts), !Catch::Contains("secret"));
  CensusStatus census;
  census.waits_for = census.trouble = "secret";
  CHECK_THAT(as_guests_see(census), !Catch::Contains("secret"));
}

}  // namespace
}  // namespace mendfs::answers

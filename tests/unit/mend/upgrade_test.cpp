// What `mend` does during the planned stop of an upgrade from a version before 2.0.0.
#include "answers/upgrade.h"

#include <catch2/catch.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "answers/group.h"
#include "answers/loss.h"
#include "base/release.h"
#include "env/future.h"
#include "mend/base/commands.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/xml.h"
#include "tests/sim/world/world.h"

namespace mendfs::mend::upgrade_test {

constexpr const char* kWaitsFor = "the conversion to format version 19 waits: the dataserver at disk:2 does not answer";

/// The elected metaserver of a filesystem that is not converted yet. It serves only if it runs the earlier release.
struct UnconvertedLeader : ConnectionHandler {
  Task<HttpReply> on_request(HttpRequest request) override {
    const rpc::Call call = *rpc::parse_call(request.body);
    calls[call.method] = call.parameters;
    // The leader waits this long for the missing dataserver before it answers.
    if (call.method == "upgrade.status") co_await sleep_for(env.loop, timing::kHeartbeatTimeout);
    co_return reply_to(call.method);
  }
  Task<void> on_stream(std::shared_ptr<FrameStream> /*stream*/) override { co_return; }

  HttpReply reply_to(const std::string& method) const {
    const std::map<std::string, rpc::Value> known{
        {"meta.members", rpc::to_value(group_members())},    {"meta.status", rpc::to_value(group_status())},
        {"upgrade.status", rpc::to_value(upgrade_status())}, {"upgrade.finish", rpc::to_value(finished_upgrade())},
        {"ring.status", rpc::to_value(cluster_status())},    {"ns.loss", rpc::to_value(loss_page())}};
    if (!known.contains(method)) return {503, "text/plain", std::string("starting: ") + kWaitsFor, Reason::Starting};
    return {.body = rpc::write_reply(known.at(method))};
  }

  answers::GroupMembers group_members() const {
    answers::GroupMembers group;
    group.leads = runs_earlier_release;
    group.epoch = 3;
    group.level = kPromisedLevel - 1;
    group.cluster = "ours";
    return group;
  }

  static answers::GroupStatus group_status() {
    answers::GroupStatus status;
    status.role = "leader";
    status.leader = "host:1";
    status.members.emplace_back().address = "host:1";
    status.members.emplace_back().address = "silent:1";
    return status;
  }

  static answers::UpgradeStatus upgrade_status() {
    answers::UpgradeStatus status;
    status.level = kPromisedLevel - 1;
    status.next_level = kPromisedLevel;
    status.may_restart = true;
    status.why_not_finish = kWaitsFor;
    answers::Program& missing = status.programs.emplace_back();
    missing.kind = "dataserver";
    missing.name = "disk:2";
    return status;
  }

  static answers::FinishedUpgrade finished_upgrade() {
    answers::FinishedUpgrade done;
    done.level_before = kPromisedLevel - 1;
    done.level = kPromisedLevel;
    return done;
  }

  static answers::ClusterStatus cluster_status() {
    answers::ClusterStatus status;
    status.slots.emplace_back().address = "disk:2";
    return status;
  }

  static answers::LossPage loss_page() {
    answers::LossPage page;
    page.kinds.push_back({.copies = 2, .write_min = 2, .lost = 0, .read_only = 7, .unaffected = 0});
    return page;
  }

  Outcome run_mend(const std::string& command) {
    CLI::App app;
    Choice choice;
    add_status(app, choice);
    add_upgrade(app, choice);
    app.parse(command);
    const Address address{"host", 1};
    Servers servers(env.loop, env.network, {{address}, "the test"});
    return sim::run(world, choice.run(servers));
  }

  sim::SimWorld world;
  Env& env = world.process("host").env();
  bool runs_earlier_release = false;
  std::map<std::string, std::vector<rpc::Value>> calls;  // the last parameters of each method
  Result<std::unique_ptr<Listener>> listener = env.network.listen(Address{"host", 1}, *this);
};

TEST_CASE("mend asks a leader of an earlier release for nothing, and says what to do", "[mend]") {
  UnconvertedLeader leader;
  leader.runs_earlier_release = true;
  for (const char* command : {"status", "upgrade status", "upgrade finish --force"}) {
    CAPTURE(command);
    const Outcome outcome = leader.run_mend(command);
    CHECK(outcome.exit_code == kExitNoAnswer);
    CHECK_THAT(outcome.complaint, Catch::Contains("before 2.0.0") && Catch::Contains("upgrade all servers first"));
  }
  CHECK(leader.calls.size() == 1);
  CHECK(leader.calls.contains("meta.members"));
}

TEST_CASE("mend status names what the conversion waits for, and gives no other advice", "[mend]") {
  UnconvertedLeader leader;
  const Outcome outcome = leader.run_mend("status");
  CHECK(outcome.exit_code == kExitNoAnswer);
  CHECK_THAT(outcome.complaint, Catch::Contains(kWaitsFor));
  CHECK_THAT(outcome.output, Catch::Contains("mend upgrade status") && !Catch::Contains("start it again"));
}

TEST_CASE("mend upgrade status outwaits a leader that waits for a missing server", "[mend]") {
  UnconvertedLeader leader;
  const Outcome outcome = leader.run_mend("upgrade status");
  CHECK(outcome.exit_code == kExitDone);
  CHECK_THAT(outcome.output, Catch::Contains(kWaitsFor) && Catch::Contains("can still be started"));
}

TEST_CASE("the conversion gives up missing servers only with --yes, after showing the loss", "[mend]") {
  UnconvertedLeader leader;
  const Outcome shown = leader.run_mend("upgrade finish --without-missing");
  CHECK(shown.exit_code == kExitNotWell);
  CHECK_THAT(shown.output, Catch::Contains("The dataserver at disk:2 does not answer") && Catch::Contains("7 files"));
  CHECK_FALSE(leader.calls.contains("upgrade.finish"));

  const Outcome done = leader.run_mend("upgrade finish --without-missing --yes");
  CHECK(done.exit_code == kExitDone);
  const std::vector<rpc::Value> expected{rpc::Value(false), rpc::Value(rpc::Array(1, rpc::Value("disk:2")))};
  CHECK((leader.calls["upgrade.finish"] == expected));
}

}  // namespace mendfs::mend::upgrade_test

#include <catch2/catch.hpp>

#include "mend/base/commands.h"
#include "rpc/xml.h"
#include "tests/sim/world/world.h"

namespace mendfs::mend::scrub_test {

/// The metaserver and its only dataserver. One answer has the keys of all methods that are called.
struct ScrubbedServer : ConnectionHandler {
  int blocks_bad = 0;

  Task<HttpReply> on_request(HttpRequest /*request*/) override { co_return answer(); }
  Task<void> on_stream(std::shared_ptr<FrameStream> /*stream*/) override { co_return; }

  HttpReply answer() const {
    const rpc::Struct slot{{"slot", 0}, {"address", "host:1"}};
    const rpc::Struct all{{"leads", true},
                          {"level", static_cast<int>(level_in_use())},
                          {"slots", rpc::Array{slot}},
                          {"passes", 1},
                          {"blocks_bad", blocks_bad},
                          {"blocks_mended", blocks_bad}};
    return {.body = rpc::write_reply(all)};
  }
};

TEST_CASE("a scrub does not blame the dataserver that has found something", "[mend]") {
  sim::SimWorld world;
  Env& env = world.process("host").env();
  ScrubbedServer server;
  const Address address{"host", 1};
  const auto listener = env.network.listen(address, server);
  REQUIRE(listener.ok());
  Servers servers(env.loop, env.network, {{address}, "the test"});
  const auto output_of = [&](const std::string& command) {
    CLI::App app;
    Choice choice;
    add_scrub(app, choice);
    app.parse(command);
    return sim::run(world, choice.run(servers)).output;
  };
  CHECK_THAT(output_of("scrub --status"), Catch::EndsWith("0 damaged, 0 repaired\n"));
  server.blocks_bad = 1;
  CHECK_THAT(output_of("scrub --status"),
             Catch::Contains("1 damaged, 1 repaired\n") && Catch::Contains("missing on another one: mend events"));
  CHECK_THAT(output_of("scrub --status --json"), Catch::EndsWith("]\n"));
}

}  // namespace mendfs::mend::scrub_test

#include "gateway/s3/service/slow_answer.h"

#include <catch2/catch.hpp>

#include "env/future.h"
#include "gateway/http/xml.h"
#include "gateway/s3/wire/documents.h"
#include "tests/sim/gateway/scripted_client.h"
#include "tests/sim/world/world.h"

namespace mendfs::gateway::s3 {
namespace {

/// Ten seconds, in which the client has to hear a byte a second from the third on: pyarrow gives up otherwise.
Task<Result<Reply>> slow_work(Loop* loop, const std::string* heard, bool fails) {
  co_await sleep_for(*loop, std::chrono::milliseconds(1500));
  for (int second = 2; second < 10; ++second) {
    const std::size_t before = heard->size();
    co_await sleep_for(*loop, std::chrono::seconds(1));
    if (heard->size() == before) co_return fault(kInvalidRequest, "the client has left");
  }
  if (fails) co_return fault(kBadDigest, "wrong");
  co_return Document("Done").add("Code", "None").reply();
}

Task<bool> serve_slow_work(Loop* loop, std::string version, std::string* heard, bool fails) {
  sim::ScriptedClient client(Address(), "PUT /b/k HTTP/" + version + "\r\nHost: a\r\n\r\n", 100, *heard);
  Received received(client);
  Exchange exchange(*loop, client, received);
  (void)co_await exchange.receive();
  (void)co_await answer_slowly(*loop, exchange, "1", slow_work(loop, heard, fails));
  co_return co_await exchange.finish();
}

TEST_CASE("a slow answer keeps its client waiting, and ends as one document", "[s3]") {
  const bool fails = GENERATE(false, true);
  sim::SimWorld world;
  Loop* loop = &world.process("gateway").loop();
  std::string heard;
  CHECK(sim::run(world, serve_slow_work(loop, "1.1", &heard, fails)));
  CHECK((heard.starts_with("HTTP/1.1 200") && heard.ends_with("\r\n0\r\n\r\n")));
  // The same without chunks.
  heard.clear();
  CHECK_FALSE(sim::run(world, serve_slow_work(loop, "1.0", &heard, fails)));
  const Result<XmlElement> root = parse_xml(std::string_view(heard).substr(heard.find("\r\n\r\n") + 4));
  REQUIRE(root.ok());
  CHECK(root->name == (fails ? "Error" : "Done"));
  CHECK(root->children.at(0).text == (fails ? "BadDigest" : "None"));
}

}  // namespace
}  // namespace mendfs::gateway::s3

#include "gateway/s3/service/slow_answer.h"

#include <catch2/catch.hpp>

#include "env/future.h"
#include "gateway/http/xml.h"
#include "gateway/s3/wire/documents.h"
#include "tests/sim/gateway/scripted_client.h"
#include "tests/sim/world/world.h"

namespace mendfs::gateway::s3 {
namespace {

/// Says how much the client had heard by then.
Task<Result<Reply>> work_for_a_minute(Loop* loop, const std::string* heard, bool fails) {
  co_await sleep_for(*loop, std::chrono::seconds(65));
  if (fails) co_return fault(kBadDigest, "wrong");
  co_return Document("Done").add_number("Spaces", heard->size() - heard->find_last_not_of(' ') - 1).reply();
}

Task<bool> serve_slow_work(Loop* loop, std::string* heard, bool fails) {
  sim::ScriptedClient client(Address(), "PUT /b/k HTTP/1.1\r\nHost: a\r\n\r\n", 100, *heard);
  Received received(client);
  Exchange exchange(*loop, client, received);
  (void)co_await exchange.receive();
  (void)co_await answer_slowly(*loop, exchange, "1", work_for_a_minute(loop, heard, fails));
  co_return co_await exchange.finish();
}

TEST_CASE("a slow answer keeps its client waiting, and ends as one document", "[s3]") {
  const bool fails = GENERATE(false, true);
  sim::SimWorld world;
  std::string heard;
  CHECK(sim::run(world, serve_slow_work(&world.process("gateway").loop(), &heard, fails)));
  CHECK(heard.starts_with("HTTP/1.1 200"));
  const Result<XmlElement> root = parse_xml(std::string_view(heard).substr(heard.find("\r\n\r\n") + 4));
  REQUIRE(root.ok());
  CHECK(root->name == (fails ? "Error" : "Done"));
  CHECK(root->children.at(0).text == (fails ? "BadDigest" : "5"));
}

}  // namespace
}  // namespace mendfs::gateway::s3

// MENDFS_FIRST_SEED and MENDFS_SEEDS choose other seeds, or more.
#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <cstdlib>

#include "gateway/http/message.h"
#include "tests/sim/gateway/answers.h"
#include "tests/sim/gateway/sim_gateway.h"

namespace mendfs::sim {
namespace {

constexpr int kConnectionsPerSeed = 250;

std::uint64_t setting(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::stoull(text);
}

}  // namespace

TEST_CASE("Each seed reaches its route, in whatever pieces it comes", "[gateway]") {
  const bool is_byte_by_byte = GENERATE(false, true);
  SimGateway gateway(1);
  for (const Seed& seed : seeds()) {
    Connection connection = seed.connection(is_byte_by_byte && !seed.body.empty());
    connection.piece_size = is_byte_by_byte ? 1 : 0;
    const std::string heard = gateway.talk(Connection::from_input(connection.to_input()));
    INFO(seed.line << "\n" << heard);
    CHECK(heard.starts_with((speaks_http(seed.door) ? "HTTP/1.1 " : "") + seed.answer));
    if (speaks_http(seed.door)) CHECK(flaw_in_answers(connection.bytes, heard).empty());
  }
}

TEST_CASE("Whatever a connection sends, the gateway answers in good form and goes on", "[gateway]") {
  const std::uint64_t first = setting("MENDFS_FIRST_SEED", 1);
  for (std::uint64_t seed = first; seed < first + setting("MENDFS_SEEDS", 20); ++seed) {
    SimGateway gateway(seed);
    gateway.make_files();
    SimRandom random(seed);
    for (int i = 0; i < kConnectionsPerSeed; ++i) {
      const Connection connection = mutant(random);
      INFO("seed " << seed << ", connection " << i << ": " << mendfs::gateway::encode_percent(connection.to_input()));
      REQUIRE(gateway.flaw_with(connection) == "");
    }
  }
}

TEST_CASE("Answers that are not in good form are found", "[gateway]") {
  const std::string get = "GET / HTTP/1.1";
  const std::string ok = "HTTP/1.1 200 OK\r\nDate: x\r\n";
  const std::string json = "Content-Type: application/json\r\n";
  const std::string chunked = ok + "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n";
  CHECK(flaw_in_answers(get, ok + "Content-Length: 1\r\n\r\nx" + chunked + "0\r\n\r\n").empty());
  for (const std::string& heard :
       {std::string("OK"), std::string("HTTP/1.1 204 No Content\r\n\r\n"), ok + "Content-Length: 2\r\n\r\nx",
        ok + "Content-Length: 1\r\n\r\nxx", ok + "\r\nx", chunked, ok + "X: a\nb\r\nContent-Length: 0\r\n\r\n",
        ok + json + "Content-Length: 1\r\n\r\n{", ok + "Content-Type: application/xml\r\nContent-Length: 3\r\n\r\n<a>",
        fmt::format("{}Connection: close\r\nContent-Length: 0\r\n\r\n{}0\r\n\r\n", ok, chunked),
        std::string("HTTP/1.1 400 Bad Request\r\nDate: x\r\nContent-Length: 2\r\n\r\nno"),
        "HTTP/1.1 500 Error\r\nDate: x\r\n" + json + "Content-Length: 13\r\n\r\n{\"error\":\"x\"}"}) {
    INFO(heard);
    CHECK_FALSE(flaw_in_answers(get, heard).empty());
  }
}

}  // namespace mendfs::sim

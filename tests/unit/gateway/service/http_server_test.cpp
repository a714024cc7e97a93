#include <catch2/catch.hpp>
#include <stdexcept>

#include "env/future.h"
#include "gateway/http/paged_text.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"
#include "gateway/site/site.h"
#include "tests/sim/gateway/scripted_client.h"
#include "tests/sim/world/world.h"

namespace mendfs::gateway {
namespace {

/// Has a long first page, and cannot make the second.
class FailingText final : public PagedText {
  Task<Result<Page>> next_page() override {
    if (std::exchange(has_begun_, true)) co_return Error{ErrorCode::Unavailable, "the server is away"};
    Page page;
    page.text = std::string(1 << 20, 'x');
    co_return page;
  }
  bool has_begun_ = false;
};

Answer send_failing_text(Exchange& exchange, Arguments) {
  FailingText text;
  co_return co_await send_json(exchange, text);
}

Answer echo(Exchange& exchange, Arguments) {
  MENDFS_CO_TRY(std::string body, co_await read_text(exchange, 100));
  co_return text_reply("[" + body + "]");
}

Answer throw_later(Loop* loop) {
  co_await sleep_for(*loop, std::chrono::seconds(1));
  throw std::out_of_range("too far");
}

Task<Result<protocol::UserTable>> no_users(std::string) { co_return protocol::UserTable{"0-0", std::nullopt, {}, {}}; }

struct SmallSite {
  SmallSite() {
    REQUIRE(sim::run(world, accounts.load()).ok());
    site.routes().add("PUT", "/echo", &echo);
    site.routes().add("GET", "/fails", &send_failing_text);
    site.routes().add("GET", "/throws", [this](Exchange&, const Arguments&) { return throw_later(&process.loop()); });
  }
  std::string talk(std::string bytes, std::size_t piece_size = 1 << 20) {
    std::string heard;
    ByteHandler& handler = site.server();
    sim::run(world,
             handler.on_stream(std::make_unique<sim::ScriptedClient>(Address(), std::move(bytes), piece_size, heard)));
    return heard;
  }

  sim::SimWorld world;
  sim::SimProcess& process = world.process("gateway");
  sim::SimThreads threads{process.loop()};
  KnownAccounts accounts{process.loop(), &no_users};
  Guard guard{process.loop(), threads, process.random(), accounts, {}};
  client::LoadMeter load;
  Site site{process.loop(), process.log(), guard, load, 0};
};

const std::string kEcho = "PUT /echo HTTP/1.1\r\nHost: localhost\r\n";

}  // namespace

TEST_CASE("A head has at most 16 KiB, in whatever pieces it comes", "[gateway]") {
  SmallSite small;
  const auto head_of_size = [](std::size_t size) {
    std::string head = kEcho;
    while (head.size() + 100 < size) head += "X: 0123456789\r\n";
    return head + "Y: " + std::string(size - head.size() - 7, 'y') + "\r\n\r\n";
  };
  // Those of 15 and 30 bytes end within each field at the same place.
  for (const std::size_t piece_size : {1, 13, 15, 19, 30, 38, 4096, 1 << 20}) {
    INFO(piece_size);
    CHECK(small.talk(head_of_size(16384), piece_size).starts_with("HTTP/1.1 200 "));
    CHECK(small.talk(head_of_size(16385), piece_size).starts_with("HTTP/1.1 431 "));
    CHECK(small.talk(head_of_size(200'000), piece_size).starts_with("HTTP/1.1 431 "));
  }
}

TEST_CASE("A body in chunks may come byte by byte", "[gateway]") {
  SmallSite small;
  const std::string head = "\r\n" + kEcho + "Transfer-Encoding: chunked\r\n\r\n";
  CHECK(small.talk(head + "0\r\n\r\n", 1).ends_with("[]"));
  CHECK(small.talk(head + "1\r\na\r\n2;x=y\r\nbc\r\n0\r\nX: y\r\n\r\n", 1).ends_with("[abc]"));
}

TEST_CASE("A long answer that fails is seen not to be whole", "[gateway]") {
  const std::string heard = SmallSite().talk("GET /fails HTTP/1.1\r\nHost: localhost\r\n\r\n" + kEcho + "\r\n");
  CHECK(heard.substr(0, 200).find("Transfer-Encoding: chunked") != std::string::npos);
  CHECK(heard.ends_with("x\r\n"));
}

TEST_CASE("An exception ends its request alone", "[gateway]") {
  SmallSite small;
  const std::string heard = small.talk("GET /throws HTTP/1.1\r\nHost: localhost\r\n\r\n" + kEcho + "\r\n");
  CHECK(heard.starts_with("HTTP/1.1 500 "));
  CHECK(heard.find("{\"error\":") != std::string::npos);
  CHECK(heard.ends_with("[]"));
  CHECK(small.process.log().contains("too far"));
}

}  // namespace mendfs::gateway

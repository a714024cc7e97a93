#include "gateway/compat/text_port.h"

#include <catch2/catch.hpp>
#include <cstring>
#include <deque>
#include <vector>

#include "env/future.h"
#include "tests/sim/world/world.h"

namespace mendfs::gateway {
namespace {

using namespace std::chrono_literals;

struct Sent {
  Duration at;
  std::string text;
};

/// A client that sends these at their times, and then waits.
class FakeClient final : public ByteStream {
 public:
  FakeClient(Loop& loop, std::deque<Sent> sent, std::vector<std::string>& answers)
      : loop_(loop), sent_(std::move(sent)), answers_(answers) {}
  Task<Result<std::size_t>> read(Buffer room, Time deadline) override {
    if (sent_.empty() || Time(sent_.front().at) > deadline) {
      if (deadline > loop_.now()) co_await sleep_until(loop_, deadline);
      co_return Error{ErrorCode::Interrupted, "nothing came in time"};
    }
    if (Time(sent_.front().at) > loop_.now()) co_await sleep_until(loop_, Time(sent_.front().at));
    std::string& text = sent_.front().text;
    const std::size_t size = std::min(text.size(), room.size());
    std::memcpy(room.writable().data(), text.data(), size);
    text.erase(0, size);
    if (text.empty()) sent_.pop_front();
    co_return size;
  }
  Task<Result<void>> write(Buffer bytes, Duration) override {
    answers_.emplace_back(text_of(bytes.view()));
    co_return Result<void>{};
  }
  void end() override {}
  const Address& peer() const override { return address_; }
  const Address& own() const override { return address_; }
  bool is_guest() override { return false; }

 private:
  Loop& loop_;
  std::deque<Sent> sent_;
  std::vector<std::string>& answers_;
  const Address address_;
};

/// Takes 30 ms to keep a request, as a filesystem does, and says how long it was.
class FakePort final : public TextPort {
 public:
  FakePort(Loop& loop, Logger& log) : TextPort(loop, log), loop_(loop) {}
  std::vector<std::string> kept;

 private:
  Task<std::optional<std::string>> answer(std::string request, Address) override {
    if (request == "?") co_return std::nullopt;
    co_await sleep_for(loop_, 30ms);
    const std::string size = std::to_string(request.size());
    kept.push_back(std::move(request));
    co_return size;
  }
  Loop& loop_;
};

struct Talk {
  std::vector<std::string> answers;
  std::vector<std::string> kept;
};
Talk talk(std::deque<Sent> sent) {
  sim::SimWorld world;
  Loop& loop = world.process("gateway").loop();
  FakePort port(loop, world.process("gateway").log());
  Talk heard;
  Scope scope;
  scope.spawn(
      static_cast<ByteHandler&>(port).on_stream(std::make_unique<FakeClient>(loop, std::move(sent), heard.answers)));
  world.run_for(200s);
  heard.kept = port.kept;
  return heard;
}

}  // namespace

TEST_CASE("A text is cut between characters", "[gateway]") {
  CHECK(cut_text("abc", 3) == "abc");
  CHECK(cut_text("abc", 2) == "ab");
  CHECK(cut_text("a\xc3\xa9", 2) == "a");
  CHECK(cut_text("a\xf0\x9f\x8e\x89z", 4) == "a");
  CHECK(cut_text("a\xf0\x9f\x8e\x89z", 5) == "a\xf0\x9f\x8e\x89");
  CHECK(cut_text("\x80\x80\x80", 2).empty());
}

TEST_CASE("Silence ends a request, and a longer one the connection", "[gateway]") {
  const Talk heard = talk({{0ms, "a"}, {5ms, "b"}, {100ms, "c"}, {200ms, "?"}, {300ms, "d"}});
  CHECK(heard.answers == std::vector<std::string>{"2", "1", "INVALID_REQUEST"});
  CHECK(talk({{0ms, "a"}}).answers == std::vector<std::string>{"1", "TIMEOUT_ERROR"});
}

TEST_CASE("What a busy machine keeps a client from sending at once is a part of its request", "[gateway]") {
  const std::string part(2000, 'x');
  const std::string large(100'000, 'x');
  SECTION("while the request is being answered") {
    const Talk heard = talk({{0ms, part}, {25ms, part}});
    CHECK(heard.answers == std::vector<std::string>{"4000", "TIMEOUT_ERROR"});
    CHECK(heard.kept.back() == part + part);
  }
  SECTION("between the pieces of a large one") {
    const Talk heard = talk({{0ms, large}, {90ms, large}, {180ms, part}, {1s, "a"}});
    CHECK(heard.answers == std::vector<std::string>{"202000", "1", "TIMEOUT_ERROR"});
    CHECK(heard.kept.size() == 2);
  }
}

TEST_CASE("A request that is too long is read to its end, and can be told from one that is not", "[gateway]") {
  const Talk heard = talk({{0ms, std::string(TextPort::kRequestSizeMax, 'x')},
                           {200ms, std::string(TextPort::kRequestSizeMax + 100'000, 'x')},
                           {10s, "a"}});
  CHECK(heard.answers.size() == 4);
  CHECK(heard.answers[0] == std::to_string(TextPort::kRequestSizeMax));
  CHECK(heard.answers[1] == std::to_string(TextPort::kRequestSizeMax + 1));
  CHECK(heard.answers[2] == "1");
}

}  // namespace mendfs::gateway

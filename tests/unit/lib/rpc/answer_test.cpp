#include "rpc/answer.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "rpc/call_counts.h"
#include "rpc/json.h"
#include "rpc/xml.h"

namespace mendfs::rpc::answer_test {

struct Move {
  std::string from;
  std::uint32_t left = 0;

  bool operator==(const Move&) const = default;
  template <class V>
  void fields(V& v) {
    v("from", from);
    v.decimal("left", left);
  }
};

struct Server {
  bool is_up = true;
  std::uint64_t bytes = 0;
  std::int64_t lead = 0;
  double share = 0;
  std::optional<std::string> error;
  std::optional<Move> move;
  std::vector<Move> past;
  std::map<std::string, std::uint64_t> calls;

  bool operator==(const Server&) const = default;
  template <class V>
  void fields(V& v) {
    v("is_up", is_up);
    v("bytes", bytes);
    v("lead", lead);
    v("share", share);
    v("error", error);
    v.flat(move);
    v("past", past);
    v("calls", calls);
  }
};

TEST_CASE("an answer arrives over XML-RPC as it was sent") {
  const Server full{false,          UINT64_MAX,   INT64_MIN,  0.5,
                    "no \xff text", Move{"a", 1}, {{"b", 2}}, {{"read", 1ULL << 40}}};
  for (const Server& sent : {Server{}, full}) {
    const Result<Server> arrived = from_answer<Server>(parse_reply(write_reply(to_value(sent))));
    REQUIRE(arrived.ok());
    CHECK(*arrived == sent);
  }
}

TEST_CASE("an optional member has keys only while it has a value") {
  Server server;
  CHECK(to_json(to_value(server)).dump() == R"({"bytes":0,"calls":{},"is_up":true,"lead":0,"past":[],"share":0.0})");
  server.error = "";
  server.move = Move{"a", 1};
  CHECK(to_json(to_value(server)).dump() ==
        R"({"bytes":0,"calls":{},"error":"","from":"a","is_up":true,"lead":0,"left":"1","past":[],"share":0.0})");
}

TEST_CASE("a member keeps its default if its key is missing or has another type") {
  const Struct odd{{"unknown", 1}, {"bytes", -1},      {"lead", "12x"},
                   {"error", 7},   {"past", Array{3}}, {"calls", Struct{{"read", true}}}};
  CHECK(*from_value<Server>(odd) == Server{});
  CHECK(from_value<Move>(Struct{{"left", "4294967297"}})->left == 0);
  CHECK(from_value<Server>(Struct{{"share", 2}})->share == 2.0);
}

TEST_CASE("an answer of another type is an error, and so is a failed call") {
  CHECK(from_value<Server>("hello").error().code == ErrorCode::Unavailable);
  CHECK(from_value<std::vector<Move>>(Struct{}).error().code == ErrorCode::Unavailable);
  CHECK(from_answer<Server>(Error{ErrorCode::NotFound, "no such method"}).error().code == ErrorCode::NotFound);
}

TEST_CASE("the times of calls arrive as they were counted") {
  CallTable calls;
  calls["read"].add(std::chrono::milliseconds(250), 512);
  const CallTimes read = read_calls(describe_calls(calls))->at("read");
  CHECK(read.counts == calls["read"].counts);
  CHECK(read.seconds == 0.25);
  CHECK(read.bytes == 512);
}

TEST_CASE("a printable answer has no control characters at any depth") {
  const Struct told{{"names", Array{"a\nb", Bytes{"\x1b[2J"}, 10}}};
  const Struct shown{{"names", Array{"a?b", Bytes{"?[2J"}, 10}}};
  CHECK(printable(told) == Value(shown));
}

TEST_CASE("JSON has large integers in the form that the caller chooses") {
  const Array numbers{7, "7", std::int64_t{2147483648}, "2147483648"};
  CHECK(to_json(numbers).dump() == R"([7,"7",2147483648,"2147483648"])");
  CHECK(to_json(numbers, LargeIntegers::AsText).dump() == R"([7,"7","2147483648","2147483648"])");
  CHECK(to_json(numbers, LargeIntegers::AsNumbers).dump() == R"([7,"7",2147483648,2147483648])");
}

}  // namespace mendfs::rpc::answer_test

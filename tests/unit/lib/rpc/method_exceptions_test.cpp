#include <catch2/catch.hpp>

#include "rpc/method_table.h"
#include "tests/unit/lib/env/ends_process.h"

namespace mendfs::rpc {
namespace {

Task<Result<Value>> first_parameter(std::vector<Value> parameters) { co_return parameters.at(0); }

Task<void> keep_answer(const MethodTable* table, Call call, std::string* answer) {
  *answer = co_await table->answer(std::move(call));
}

TEST_CASE("an exception ends a call that only reads, and the process if a change may be half made", "[rpc]") {
  MethodTable table;
  table.add({"block.get", "i:i", "Reads.", first_parameter});
  table.add({"block.put", "i:i", "Writes.", first_parameter});
  const auto ask = [&table](const std::string& method, const std::vector<Value>& parameters) {
    std::string answer;
    Scope().spawn(keep_answer(&table, Call{method, parameters}, &answer));
    return parse_reply(answer);
  };
  CHECK(ask("block.get", {}).code() == ErrorCode::Internal);
  CHECK(ask("block.get", {Value(7)}).value() == Value(7));
  CHECK(ask("block.put", {Value(7)}).value() == Value(7));
  CHECK(ends_process([&] { (void)ask("block.put", {}); }));
  for (const char* name : {"ns.damaged", "ns.loss", "node.check", "node.unmended", "node.known_ring",
                           "checkpoint.daily", "checkpoint.gone", "surfstore.hasblocks", "surfstore.isLeader"}) {
    INFO(name);
    table.add({name, "i:i", "Reads.", first_parameter});
    REQUIRE_FALSE(ends_process([&] { (void)ask(name, {}); }));
    CHECK(ask(name, {}).code() == ErrorCode::Internal);
  }
  table.add({"node.extents", "i:i", "Records cuts, too.", first_parameter});
  CHECK(ends_process([&] { (void)ask("node.extents", {}); }));
}

}  // namespace
}  // namespace mendfs::rpc

#include "metaserver/health/load_table.h"

#include <catch2/catch.hpp>

#include "rpc/members.h"

namespace mendfs::metaserver::load_table_test {

using namespace std::chrono_literals;
using protocol::LoadReport;

LoadReport report_of(Duration period, std::vector<protocol::UserLoad> users) {
  return {.call = {}, .period_ns = static_cast<std::uint64_t>(period.count()), .users = std::move(users)};
}

std::vector<double> figures_in(const rpc::Struct& row) {
  return {rpc::real(row, "read_bytes_per_second"), rpc::real(row, "write_bytes_per_second"),
          rpc::real(row, "calls_per_second"), rpc::real(row, "wait_ms"), rpc::real(row, "waiting")};
}

TEST_CASE("a user's load is that on all mounts, each in its own period", "[load]") {
  const LoadReport slow = report_of(2s, {{{.uid = 7}, {2000, 400, 10, 30'000'000}, {}, 1}, {{.uid = 8}, {}, {}, 0}});
  const LoadReport fast = report_of(1s, {{{.uid = 7}, {90'000, 0, 10, 10'000'000}, {}, 0}});
  const rpc::Struct load = describe_load({{{}, "slow", &slow, 0s}, {{}, "fast", &fast, 0s}}, {});
  const std::vector<rpc::Struct> mounts = rpc::structs(load, "mounts");
  const std::vector<rpc::Struct> users = rpc::structs(load, "users");
  REQUIRE((mounts.size() == 2 && users.size() == 2));
  CHECK(rpc::text(mounts[0], "client") == "fast");
  CHECK(figures_in(mounts[1]) == std::vector<double>{1000, 200, 5, 3, 1});
  CHECK(rpc::number(users[0], "uid") == 7);
  CHECK(figures_in(users[0]) == std::vector<double>{91'000, 200, 15, 2, 1});
  CHECK(figures_in(users[1]) == std::vector<double>{0, 0, 0, 0, 0});
}

TEST_CASE("a mount that does not report has no figures, and is not left out", "[load]") {
  const LoadReport busy = report_of(1s, {{{.uid = 7}, {1000, 0, 1, 0}, {}, 0}});
  std::vector<ClientLoad> clients(kLoadRowsMax + 1, {{}, "busy", &busy, 0s});
  clients.push_back({{}, "stopped", &busy, kLoadSilentAfter + 1s});
  const rpc::Struct load = describe_load(clients, {});
  const rpc::Struct first = rpc::structs(load, "mounts").at(0);
  CHECK((rpc::text(first, "client") == "stopped" && rpc::text(first, "state") == "silent" && !first.contains("total")));
  CHECK(rpc::number(load, "mounts_left_out") == 2);
  CHECK(rpc::number(load, "users_left_out") == 0);
  CHECK(figures_in(rpc::structs(load, "users").at(0))[2] == static_cast<double>(kLoadRowsMax + 1));
  CHECK(rpc::text(rpc::structs(describe_load({{{}, "new", nullptr, 0s}}, {}), "mounts").at(0), "state") == "unknown");
}

TEST_CASE("a dataserver's load is what it has done between two looks", "[load]") {
  const ServerCounts early{{100, 100, 10, 1'000'000}, 10s};
  const ServerCounts late{{2100, 4100, 14, 9'000'000}, 12s};
  const ServerCounts restarted{{0, 60, 2, 2'000'000}, 12s};
  const std::vector<ServerLoad> servers{{.before = early, .now = late, .waiting = 3},
                                        {.before = early, .now = restarted},
                                        {.before = early},
                                        {.now = late}};
  const std::vector<rpc::Struct> rows = rpc::structs(describe_load({}, servers), "dataservers");
  REQUIRE(rows.size() == 4);
  CHECK(figures_in(rows[0]) == std::vector<double>{1000, 2000, 2, 2, 3});
  CHECK(figures_in(rows[1]) == std::vector<double>{0, 30, 1, 1, 0});
  CHECK(rpc::text(rows[2], "state") == "silent");
  CHECK(rpc::text(rows[3], "state") == "unknown");
}

}  // namespace mendfs::metaserver::load_table_test

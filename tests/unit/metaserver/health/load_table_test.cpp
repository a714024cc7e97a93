#include "metaserver/health/load_table.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver::load_table_test {

using namespace std::chrono_literals;
using protocol::LoadReport;

LoadReport report_of(Duration period, std::vector<protocol::UserLoad> users) {
  return {.call = {}, .period_ns = static_cast<std::uint64_t>(period.count()), .users = std::move(users)};
}

std::vector<double> figures_in(const answers::Load& load) {
  const answers::LoadRates row = load.rates.value_or(answers::LoadRates());
  REQUIRE(load.rates.has_value());
  return {row.read_bytes_per_second, row.write_bytes_per_second, row.calls_per_second, row.wait_ms,
          static_cast<double>(row.waiting)};
}

TEST_CASE("a user's load is that on all mounts, each in its own period", "[load]") {
  const LoadReport slow = report_of(2s, {{{.uid = 7}, {2000, 400, 10, 30'000'000}, {}, 1}, {{.uid = 8}, {}, {}, 0}});
  const LoadReport fast = report_of(1s, {{{.uid = 7}, {90'000, 0, 10, 10'000'000}, {}, 0}});
  const answers::LoadStatus load = describe_load({{{}, "slow", &slow, 0s}, {{}, "fast", &fast, 0s}}, {});
  const std::vector<answers::MountLoad>& mounts = load.mounts;
  const std::vector<answers::UserLoad>& users = load.users;
  REQUIRE((mounts.size() == 2 && users.size() == 2));
  CHECK(mounts[0].client == "fast");
  CHECK(figures_in(mounts[1].load) == std::vector<double>{1000, 200, 5, 3, 1});
  CHECK(users[0].uid == 7U);
  CHECK(figures_in(users[0].load) == std::vector<double>{91'000, 200, 15, 2, 1});
  CHECK(figures_in(users[1].load) == std::vector<double>{0, 0, 0, 0, 0});
}

TEST_CASE("a mount that does not report has no figures, and is not left out", "[load]") {
  const LoadReport busy = report_of(1s, {{{.uid = 7}, {1000, 0, 1, 0}, {}, 0}});
  std::vector<ClientLoad> clients(kLoadRowsMax + 1, {{}, "busy", &busy, 0s});
  clients.push_back({{}, "stopped", &busy, kLoadSilentAfter + 1s});
  const answers::LoadStatus load = describe_load(clients, {});
  const answers::MountLoad& first = load.mounts.at(0);
  CHECK((first.client == "stopped" && first.load.state == "silent" && !first.load.rates));
  CHECK(load.mounts_left_out == 2);
  CHECK(load.users_left_out == 0);
  CHECK(figures_in(load.users.at(0).load)[2] == static_cast<double>(kLoadRowsMax + 1));
  CHECK(describe_load({{{}, "new", nullptr, 0s}}, {}).mounts.at(0).load.state == "unknown");
}

TEST_CASE("a dataserver's load is what it has done between two looks", "[load]") {
  const ServerCounts early{{100, 100, 10, 1'000'000}, 10s};
  const ServerCounts late{{2100, 4100, 14, 9'000'000}, 12s};
  const ServerCounts restarted{{0, 60, 2, 2'000'000}, 12s};
  const std::vector<ServerLoad> servers{{.before = early, .now = late, .waiting = 3},
                                        {.before = early, .now = restarted},
                                        {.before = early},
                                        {.now = late}};
  const std::vector<answers::DataserverLoad> rows = describe_load({}, servers).dataservers;
  REQUIRE(rows.size() == 4);
  CHECK(figures_in(rows[0].load) == std::vector<double>{1000, 2000, 2, 2, 3});
  CHECK(figures_in(rows[1].load) == std::vector<double>{0, 30, 1, 1, 0});
  CHECK(rows[2].load.state == "silent");
  CHECK(rows[3].load.state == "unknown");
}

}  // namespace mendfs::metaserver::load_table_test

// Counts what clusters of 4 to 100 dataservers cost, in simulation. Arguments: other numbers of dataservers.
#include <fmt/core.h>

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <vector>

#include "tests/sim/seeds/scale.h"

namespace {

constexpr std::size_t kFilesForEachServer = 12;
constexpr unsigned long kServersMax = 200;

void measure(std::uint32_t server_count) {
  mendfs::sim::Scale scale(server_count);
  const double calls = scale.calls_for_each_file(kFilesForEachServer * server_count);
  const double idle = scale.idle_messages_for_each_server_and_second();
  const mendfs::sim::Scale::Damage damage = scale.damage_by_pairs();
  const double stopped = scale.share_stopped_by_one_server();
  const mendfs::sim::Scale::Moved moved = scale.moved_when_one_joins();
  fmt::print("| {} | {:.1f} | {:.1f} | {:.0f} % | {:.1f} % | {:.2f} %; {:.0f} % | {} of {} KiB |\n", server_count,
             calls, idle, 100 * stopped, 100 * damage.of_pairs, 100 * damage.of_files, 100 * damage.of_files_max,
             moved.bytes >> 10, moved.even_share >> 10);
  (void)std::fflush(stdout);
}

}  // namespace

int main(int argument_count, char** arguments) {
  std::vector<std::uint32_t> counts;
  for (int i = 1; i < argument_count; ++i) {
    char* end = nullptr;
    const unsigned long count = std::strtoul(arguments[i], &end, 10);
    if (*end != '\0' || count < 3 || count > kServersMax) {
      fmt::print(stderr, "usage: simulated_servers [COUNT...], with 3 to {} dataservers each\n", kServersMax);
      return 2;
    }
    counts.push_back(static_cast<std::uint32_t>(count));
  }
  if (counts.empty()) counts = {4, 12, 40, 100};
  fmt::print(
      "| dataservers | calls for a file | idle messages | files that one dead server stops | fatal pairs | "
      "files that a pair damages: mean; most | moved when one joins, of an even share "
      "|\n|---|---|---|---|---|---|---|\n");
  try {
    for (const std::uint32_t count : counts) measure(count);
  } catch (const std::exception& error) {
    fmt::print(stderr, "simulated_servers: {}\n", error.what());
    return 1;
  }
  return 0;
}

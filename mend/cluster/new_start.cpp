#include "mend/cluster/new_start.h"

#include <fmt/core.h>

#include <chrono>
#include <cstdio>
#include <utility>

#include "answers/checkpoints.h"
#include "answers/group.h"
#include "env/future.h"
#include "rpc/answer.h"

namespace mendfs::mend {
namespace {

constexpr auto kServesEvery = std::chrono::milliseconds(200);
constexpr auto kSayEvery = std::chrono::seconds(5);

}  // namespace

Task<std::optional<std::uint64_t>> ask_epoch(Servers* servers) {
  const auto members = rpc::from_answer<answers::GroupMembers>(co_await servers->ask("meta.members"));
  if (!members.ok() || !members->leads) co_return std::nullopt;
  co_return members->epoch;
}

Task<void> await_start(Servers* servers, std::uint64_t epoch_before) {
  std::string said;
  Time next = servers->loop().now() + kSayEvery;
  for (;;) {
    const std::optional<std::uint64_t> epoch = co_await ask_epoch(servers);
    if (epoch && *epoch > epoch_before) co_return;
    if (servers->loop().now() >= next) {
      next = servers->loop().now() + kSayEvery;
      const auto why_not = co_await servers->ask("ring.status");
      const std::string reason = why_not.ok() ? std::string() : why_not.error().message;
      if (reason != std::exchange(said, reason) && !reason.empty()) fmt::print(stderr, "mend: {}\n", reason);
    }
    co_await sleep_for(servers->loop(), kServesEvery);
  }
}

Task<Result<void>> print_gone(Servers* servers) {
  bool is_first = true;
  std::uint64_t next = 0;
  do {
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(std::to_string(next));
    const auto answer = co_await servers->ask("checkpoint.gone", std::move(parameters));
    MENDFS_CO_TRY(const auto page, rpc::printable_answer<answers::GonePage>(answer));
    for (const answers::NamedPath& file : page.files) {
      if (std::exchange(is_first, false)) fmt::print("these files were deleted since, and their data is gone:\n");
      fmt::print("{}\n", file.path);
    }
    next = page.next;
  } while (next != 0);
  if (is_first) fmt::print("all its files have their data\n");
  co_return Result<void>();
}

}  // namespace mendfs::mend

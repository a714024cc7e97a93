#include "mend/cluster/rescue.h"

#include <fmt/core.h>

#include <cstdio>
#include <string>
#include <utility>

#include "answers/group.h"
#include "answers/rescue.h"
#include "env/future.h"
#include "mend/files/folder_text.h"
#include "rpc/answer.h"

namespace mendfs::mend {
namespace {

constexpr auto kRescueAskEvery = std::chrono::milliseconds(200);
constexpr auto kRescueSayEvery = std::chrono::seconds(5);

}  // namespace

Task<Result<void>> begin_restore_from_dataservers(Servers* servers, Address metaserver,
                                                  std::vector<Address> dataservers, std::optional<std::int64_t> until,
                                                  std::string copy) {
  rpc::Array named;
  for (const Address& address : dataservers) named.emplace_back(to_string(address));
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(std::move(named));
  parameters.emplace_back(std::to_string(until.value_or(INT64_MAX)));
  parameters.emplace_back(std::move(copy));
  MENDFS_CO_TRY_VOID(co_await servers->ask_server(std::move(metaserver), "checkpoint.rescue", std::move(parameters)));
  co_return Result<void>();
}

Task<Result<void>> await_restore_from_dataservers(Servers* servers, Address metaserver) {
  bool has_named_copy = false;
  std::string said;
  for (Time next = servers->loop().now() + kRescueSayEvery;;) {
    const Result<rpc::Value> answer = co_await servers->glance_at(metaserver, "checkpoint.rescue_status");
    const auto progress = rpc::printable_answer<answers::RescueProgress>(answer);
    const std::string state = progress.ok() ? progress->state : std::string();
    if (state == "failed") co_return Error{ErrorCode::Refused, progress->news};
    if (state == "none") {
      const auto group =
          rpc::from_answer<answers::GroupMembers>(co_await servers->glance_at(metaserver, "meta.members"));
      if (group.ok() && group->cluster.empty())
        co_return Error{ErrorCode::Refused, "the metaserver has ended the restore: see its log, and try again"};
      if (group.ok() && group->leads) co_return Result<void>();
    }
    if (progress.ok() && progress->time_ns && !std::exchange(has_named_copy, true)) {
      fmt::print("the metaserver starts anew from the rescue copy of {}, whose last change was at {}\n",
                 progress->dataserver.value_or(""), moment_text(*progress->time_ns));
      std::fflush(stdout);
    }
    if (servers->loop().now() >= next) {
      next = servers->loop().now() + kRescueSayEvery;
      const Result<std::string> ready = co_await servers->glance_at_target(metaserver, "/ready");
      const std::string news = state == "fetching" ? progress->news : ready.ok() ? said : ready.error().message;
      if (news != std::exchange(said, news)) fmt::print(stderr, "mend: {}\n", news);
    }
    co_await sleep_for(servers->loop(), kRescueAskEvery);
  }
}

}  // namespace mendfs::mend

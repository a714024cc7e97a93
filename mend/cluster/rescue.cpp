#include "mend/cluster/rescue.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include "answers/dataserver_status.h"
#include "answers/group.h"
#include "answers/rescue.h"
#include "base/text.h"
#include "env/addresses.h"
#include "env/future.h"
#include "mend/files/folder_text.h"
#include "rpc/answer.h"

namespace mendfs::mend {
namespace {

constexpr auto kRescueAskEvery = std::chrono::milliseconds(200);
constexpr auto kRescueSayEvery = std::chrono::seconds(5);

}  // namespace

bool may_have_metadata(const answers::GroupMembers& group, const std::string& filesystem) {
  // After a restart, the filesystem may be only in the log, which is not applied without a leader.
  return group.cluster.empty() ? group.members.size() > 1 : group.cluster == filesystem;
}

std::string describe_unasked(const std::vector<Address>& members) {
  if (members.empty()) return "";
  return fmt::format(
      "These metaservers could not be asked: {}. If one still has its directory, keep that: it may be newer than the "
      "metadata backup.\n",
      as_one_line(to_string(members)));
}

Task<std::vector<Address>> find_unasked_members(Servers* servers, std::vector<Address> dataservers) {
  std::vector<Address> members;
  for (const Address& dataserver : dataservers) {
    const Result<rpc::Value> answer = co_await servers->glance_at(dataserver, "node.identity");
    const auto told = rpc::from_answer<answers::DataserverIdentity>(answer);
    if (!told.ok() || !told->membership) continue;
    const Result<std::vector<Address>> named = parse_addresses(told->membership->metaservers);
    if (!named.ok()) continue;
    for (const Address& member : *named)
      if (!std::ranges::contains(members, member)) members.push_back(member);
  }
  std::vector<Task<Result<rpc::Value>>> questions;
  for (const Address& member : members) questions.push_back(servers->glance_at(member, "meta.members"));
  const std::vector<Result<rpc::Value>> said = co_await all_of(servers->loop(), std::move(questions));
  std::vector<Address> unasked;
  for (std::size_t i = 0; i < members.size(); ++i)
    if (!said[i].ok()) unasked.push_back(members[i]);
  co_return unasked;
}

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
      fmt::print("the metaserver starts anew from the metadata backup on {}, whose last change was at {}\n",
                 progress->dataserver.value_or(""), moment_text(*progress->time_ns));
      std::fflush(stdout);
    }
    if (servers->loop().now() >= next) {
      next = servers->loop().now() + kRescueSayEvery;
      const Result<std::string> ready = co_await servers->glance_at_target(metaserver, "/ready");
      std::string news = ready.ok() ? said : ready.error().message;
      if (progress.ok() && !progress->news.empty()) news = progress->news;
      if (news != std::exchange(said, news)) fmt::print(stderr, "mend: {}\n", news);
    }
    co_await sleep_for(servers->loop(), kRescueAskEvery);
  }
}

}  // namespace mendfs::mend

#include "metaserver/group/group_news.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "answers/group.h"
#include "rpc/answer.h"
#include "rpc/client.h"

namespace mendfs::metaserver {
namespace {

/// An election is over by then.
constexpr std::size_t kLonelyLooks = 3;
constexpr auto kAnswerMax = std::chrono::milliseconds(500);

}  // namespace

Task<void> GroupNews::look() {
  std::string found = co_await news();
  // What does not last for two looks is over before somebody reads it.
  const bool lasts = found == std::exchange(seen_, found);
  if (!lasts || found == said_) co_return;
  said_ = std::move(found);
  if (!said_.empty()) env_.log.info("{}", said_);
}

Task<std::string> GroupNews::news() {
  // Whoever leads, or waits for the founders, says so itself.
  if (member_.replica() == nullptr || member_.standing().leads) co_return std::string();
  // Most such are spares. If no metaserver leads, `mend status` and the mounts name the restore.
  if (!member_.lacked_filesystem().empty())
    co_return std::string(
        "this metaserver is a spare: it has no metadata, and waits until a leader adds it. "
        "\"mend status\" says if anything is to be done");
  const bool has_leader = member_.replica()->configuration().find(member_.standing().leader) != nullptr;
  lonely_looks_ = has_leader ? 0 : lonely_looks_ + 1;
  if (has_leader) other_leader_.clear();
  if (lonely_looks_ > kLonelyLooks) co_await ask_another();
  if (other_leader_.empty()) co_return methods_.who_leads();
  co_return fmt::format(
      "the metaserver at {} leads, and this directory does not belong to its group: it was removed, is a copy, or is "
      "from before a recovery. This metaserver can be stopped. To use it again, move its directory away, start it with "
      "--join, and add it with: mend meta add {}",
      other_leader_, member_.introduce().address);
}

/// Nobody calls a member that was removed, so it has to ask. One of the others at each look.
Task<void> GroupNews::ask_another() {
  const std::vector<raft::Member>& members = member_.replica()->configuration().members;
  const raft::MemberId self = member_.introduce().id;
  if (members.empty()) co_return;
  const raft::Member& other = members[lonely_looks_ % members.size()];
  const Result<Address> address = parse_address(other.address);
  if (other.id == self || !address.ok()) co_return;
  const Result<rpc::Value> answer =
      co_await rpc::call(env_.network, *address, "meta.status", {}, env_.loop.now() + kAnswerMax);
  const auto status = rpc::from_answer<answers::GroupStatus>(answer);
  if (!status.ok() || status->leader.empty()) co_return;
  const bool belongs = std::ranges::count(status->members, to_string(self), &answers::GroupMember::id) > 0;
  other_leader_ = belongs ? std::string() : status->leader;
}

}  // namespace mendfs::metaserver

#include "metaserver/recovery/newer_ring.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

using Answer = Result<protocol::KnownRingReply>;

Task<Answer> ask(Env* env, std::string address, ClusterId cluster) {
  MENDFS_CO_TRY(Address server, parse_address(address));
  protocol::KnownRingRequest request{.cluster = cluster};
  co_return co_await protocol::call_control<protocol::KnownRingRequest>(
      env->network, std::move(server), std::move(request), env->loop.now() + timing::kHeartbeatTimeout);
}

struct Asked {
  std::vector<std::string> named;  // by somebody else
  std::vector<RingAnswer> answers;
  std::map<std::string, Error> failures;  // by address
  bool has(const std::string& address) const {
    return failures.contains(address) || std::any_of(answers.begin(), answers.end(), [&](const RingAnswer& answer) {
             return answer.address == address;
           });
  }
};

std::vector<std::string> not_yet_asked(const RingState& ring, const Asked& asked) {
  std::set<std::string> named(asked.named.begin(), asked.named.end());
  named.insert(ring.cluster.addresses.begin(), ring.cluster.addresses.end());
  for (const RingAnswer& answer : asked.answers)
    named.insert(answer.ring.addresses.begin(), answer.ring.addresses.end());
  std::erase_if(named, [&](const std::string& address) { return address.empty() || asked.has(address); });
  return {named.begin(), named.end()};
}

Task<Asked> ask_all(Env* env, const RingState* ring, std::vector<std::string> named) {
  Asked asked;
  asked.named = std::move(named);
  for (std::vector<std::string> next = not_yet_asked(*ring, asked); !next.empty(); next = not_yet_asked(*ring, asked)) {
    std::vector<Task<Answer>> questions;
    for (const std::string& address : next) questions.push_back(ask(env, address, ring->cluster.cluster));
    std::vector<Answer> answers = co_await all_of(env->loop, std::move(questions));
    for (std::size_t i = 0; i < next.size(); ++i) {
      if (answers[i].ok())
        asked.answers.push_back({next[i], std::move(*answers[i])});
      else
        asked.failures.emplace(next[i], answers[i].error());
    }
  }
  co_return asked;
}

Result<void> check_silent(const NewerRing& newer, const RingState& ring, const Asked& asked, Answers wanted) {
  if (newer.silent.empty() || (wanted == Answers::Half && 2 * newer.silent.size() <= newer.holders.size())) return {};
  if (wanted == Answers::MoreThanHalf && 2 * newer.silent.size() < newer.holders.size()) return {};
  const Slot slot = *newer.silent.begin();
  const std::vector<std::string>& addresses =
      newer.news.addresses.empty() ? ring.cluster.addresses : newer.news.addresses;
  const auto failure = asked.failures.find(addresses[slot]);
  std::string reason = newer.present.empty() ? ": all that answer are empty (are their disks mounted?)" : "";
  if (failure != asked.failures.end()) reason = ": " + failure->second.message;
  return Error{ErrorCode::Unavailable,
               fmt::format("dataserver {} at {} must answer first{}", slot, addresses[slot], reason)};
}

}  // namespace

Task<RingSurvey> survey_ring(Env& env, RingState ring, Answers wanted, std::vector<std::string> named) {
  Asked asked = co_await ask_all(&env, &ring, std::move(named));
  RingSurvey survey;
  survey.newer = find_newer_ring(ring, asked.answers);
  survey.has_enough = check_silent(survey.newer, ring, asked, wanted);
  survey.answers = std::move(asked.answers);
  co_return survey;
}

Task<Result<std::set<Slot>>> take_newer_ring(Env& env, Submitter& submitter, ClusterMap& map, Answers wanted,
                                             std::vector<std::string> named) {
  MENDFS_CO_TRY(const SharedRing known, map.state());
  if (!known) co_return std::set<Slot>();
  RingSurvey survey = co_await survey_ring(env, *known, wanted, std::move(named));
  MENDFS_CO_TRY_VOID(survey.has_enough);
  for (const RingAnswer& answer : survey.answers) MENDFS_CO_TRY_VOID(co_await submitter.raise_level(answer.ring.level));
  NewerRing& newer = survey.newer;
  if (!newer.is_news) co_return std::move(newer.present);
  env.log.warn("the dataservers know better who holds what ranges={} stores={} dataservers={}", newer.news.lists.size(),
               newer.news.stores.size(), newer.holders.size());
  MENDFS_ASSERT(newer.news.addresses.empty() || newer.news.addresses.size() >= known->cluster.addresses.size());
  Command::Body body = std::move(newer.news);
  const Result<Outcome> outcome = co_await submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  co_return std::move(newer.present);
}

}  // namespace mendfs::metaserver

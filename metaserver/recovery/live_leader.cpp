#include "metaserver/recovery/live_leader.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "env/future.h"
#include "metaserver/recovery/newer_ring.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

Task<Result<void>> until_no_leader_is_heard(Env& env, RingState ring, std::string place,
                                            std::vector<std::string> named) {
  // Each dataserver is timed by itself: for a moment after its start it cannot know, and says that it hears a leader.
  std::map<std::string, Time> hears_since;
  for (;;) {
    const RingSurvey survey = co_await survey_ring(env, ring, Answers::Half, named);
    const std::map<std::string, Time> before = std::exchange(hears_since, {});
    for (const RingAnswer& answer : survey.answers) {
      const protocol::Leader& leader = answer.ring.leader;
      if (!answer.ring.hears_leader || leader.start.is_zero() || leader.place == place) continue;
      const Time since = before.contains(answer.address) ? before.at(answer.address) : env.loop.now();
      if (env.loop.now() >= since + timing::kRivalWait)
        co_return Error{
            ErrorCode::Refused,
            fmt::format(
                "the metaserver at {} leads this filesystem, so nothing is restored: use that one, or stop it first",
                leader.address)};
      hears_since[answer.address] = since;
    }
    if (hears_since.empty()) co_return Result<void>();
    co_await sleep_for(env.loop, timing::kLeadAgainAfter);
  }
}

}  // namespace mendfs::metaserver
